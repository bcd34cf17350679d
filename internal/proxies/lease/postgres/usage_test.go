//go:build verify

package postgres_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/deploy/local/postgres/postgrestest"
	"example.com/fairlead/internal/proxies/lease"
)

func TestNextLeaderLoadsUsageApartFromLeases(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	first := mustLead(t, dsn)
	mustCommit(t, first, put("key-1", "lease"))
	// There are more records than one page holds.
	want, changes := map[string]string{}, []lease.Change{put("gone", "1")}
	for i := range 10_001 {
		key := fmt.Sprint("key-", i)
		want[key], changes = "usage", append(changes, put(key, "usage"))
	}
	for _, group := range [][]lease.Change{changes, {deletion("gone")}} {
		if err := first.CommitUsage(t.Context(), group); err != nil {
			t.Fatal(err)
		}
	}
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	next, got := mustLead(t, dsn), map[string]string{}
	if first.CommitUsage(t.Context(), []lease.Change{put("late", "1")}) == nil {
		t.Error("the former leader wrote usage")
	}

	err := next.LoadUsage(t.Context(), func(c lease.Change) error {
		got[c.Key] += string(c.Value)
		return nil
	})
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("usage (-want +got): %v\n%s", err, diff)
	}
	if diff := cmp.Diff(map[string]string{"1 key-1": "lease"}, stored(t, next)); diff != "" {
		t.Errorf("leases (-want +got):\n%s", diff)
	}
}
