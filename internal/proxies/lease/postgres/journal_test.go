//go:build verify

package postgres_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	clocktesting "k8s.io/utils/clock/testing"

	"example.com/fairlead/deploy/local/postgres/postgrestest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/lease/postgres"
)

func TestNextLeaderLoadsAllCommits(t *testing.T) {
	t.Parallel()
	long, odd := strings.Repeat("k", 1024), "\x00'\xff\"\n"
	tests := []struct {
		name   string
		groups [][]lease.Change
		want   map[string]string
	}{
		{"nothing", nil, map[string]string{}},
		{"an empty group", [][]lease.Change{{}}, map[string]string{}},
		{"one record", [][]lease.Change{{put("a", "1")}}, map[string]string{"1 a": "1"}},
		{"an empty value is there", [][]lease.Change{{put("a", "")}}, map[string]string{"1 a": ""}},
		{"any bytes", [][]lease.Change{{put(odd, odd)}, {put(long, long)}}, map[string]string{"1 " + odd: odd, "1 " + long: long}},
		{"the later group wins", [][]lease.Change{{put("a", "1"), put("b", "1")}, {put("a", "2"), deletion("b")}}, map[string]string{"1 a": "2"}},
		{"the later change of a group wins", [][]lease.Change{{put("a", "1"), deletion("a"), put("b", "1"), put("a", "3"), put("c", "1"), deletion("c")}}, map[string]string{"1 a": "3", "1 b": "1"}},
		{"a deleted key is set again", [][]lease.Change{{put("a", "1")}, {deletion("a")}, {put("a", "2")}}, map[string]string{"1 a": "2"}},
		{"a missing key is deleted", [][]lease.Change{{deletion("a")}}, map[string]string{}},
		{"kinds have separate keys", [][]lease.Change{{{Kind: 0, Key: "a", Value: []byte("0")}, {Kind: 255, Key: "a", Value: []byte("255")}}, {{Kind: 0, Key: "a"}}}, map[string]string{"255 a": "255"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			dsn := postgrestest.Database(t)
			j := mustLead(t, dsn)
			for _, group := range tt.groups {
				mustCommit(t, j, group...)
			}
			if err := j.Close(); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tt.want, stored(t, mustLead(t, dsn))); diff != "" {
				t.Errorf("stored (-want +got):\n%s", diff)
			}
		})
	}
}

func TestLoadReadsEveryPage(t *testing.T) {
	t.Parallel()
	j := mustLead(t, postgrestest.Database(t))
	const count = 25_000
	var group []lease.Change
	for i := range count {
		group = append(group, lease.Change{Kind: lease.Kind(i % 3), Key: fmt.Sprint(i), Value: []byte("v")})
	}
	mustCommit(t, j, group...)
	if got := len(stored(t, j)); got != count {
		t.Errorf("%d of %d records were loaded", got, count)
	}
}

func TestLoadStopsOnACallbackError(t *testing.T) {
	t.Parallel()
	j := mustLead(t, postgrestest.Database(t))
	mustCommit(t, j, put("a", "1"), put("b", "1"))
	enough, calls := errors.New("enough"), 0
	err := j.Load(t.Context(), func(lease.Change) error { calls++; return enough })
	if !errors.Is(err, enough) || calls != 1 {
		t.Errorf("after %d calls load gave %v", calls, err)
	}
}

func TestClosedJournalCannotCommit(t *testing.T) {
	t.Parallel()
	j := mustLead(t, postgrestest.Database(t))
	for range 2 {
		if err := j.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if err := j.Commit(t.Context(), []lease.Change{put("a", "1")}); !errors.Is(err, postgres.ErrClosed) {
		t.Errorf("commit gave %v", err)
	}
	if err := j.Held(); !errors.Is(err, postgres.ErrClosed) {
		t.Errorf("held gave %v", err)
	}
}

func TestIdleLeaderStaysLeader(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	clock := clocktesting.NewFakeClock(time.Now())
	j := idleLeader(t, dsn, clock)
	admin := adminConn(t, dsn)
	expires := func() (at time.Time) {
		t.Helper()
		if err := admin.QueryRow(t.Context(), "SELECT expires_at FROM fairlead_leases.leader WHERE epoch = 1").Scan(&at); err != nil {
			t.Fatal(err)
		}
		return at
	}
	for range 6 { // three leader leases in total
		before := expires()
		clock.Step(longLease / 2)
		eventually.Until(t, "the leader lease is renewed", func() bool { return clock.HasWaiters() && expires().After(before) })
		if err := j.Held(); err != nil {
			t.Fatal(err)
		}
	}
	mustCommit(t, j, put("a", "1"))
}

// idleLeader returns the journal of a new leader once it is waiting on clock for its next renewal.
func idleLeader(t *testing.T, dsn string, clock *clocktesting.FakeClock) lease.Journal {
	t.Helper()
	j := mustLeadPlace(t, newPlace(t, longLease, postgres.Options{DSN: dsn, Clock: clock}))
	eventually.Until(t, "the leader idles", clock.HasWaiters)
	return j
}

func TestHeldFailsWhenRenewalsBlock(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	j := mustLeadPlace(t, newPlace(t, shortLease, postgres.Options{DSN: dsn}))
	admin := adminConn(t, dsn)
	tx, err := admin.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	execute(t, admin, "LOCK TABLE fairlead_leases.leader IN ACCESS EXCLUSIVE MODE")
	began := time.Now()
	eventually.Until(t, "Held fails", func() bool { return j.Held() != nil })
	t.Logf("it said so after %s: %v", time.Since(began), j.Held())
	if err := tx.Rollback(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := j.Commit(t.Context(), []lease.Change{put("b", "1")}); err == nil {
		t.Error("a failed journal commits again")
	}
}

func TestLeaderLeaseCountsFromWhenTheRenewalWasSent(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	clock := clocktesting.NewFakeClock(time.Now())
	j := idleLeader(t, dsn, clock)
	admin := adminConn(t, dsn)
	execute(t, admin, "BEGIN")
	execute(t, admin, "SELECT FROM fairlead_leases.leader FOR UPDATE")
	clock.Step(longLease * 9 / 10) // a renewal is now blocked on the row lock
	if err := j.Held(); err != nil {
		t.Error(err)
	}
	clock.Step(longLease / 20)
	if err := j.Held(); !errors.Is(err, postgres.ErrDeposed) {
		t.Errorf("after 19 s without a response Held returned %v", err)
	}
	execute(t, admin, "ROLLBACK")
	eventually.Until(t, "the renewal counts from when it was sent", func() bool { return j.Held() == nil })
}

func TestCommitTimeoutFailsTheJournal(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	j := mustLeadPlace(t, newPlace(t, shortLease, postgres.Options{DSN: dsn}))
	admin := adminConn(t, dsn)
	execute(t, admin, "BEGIN")
	execute(t, admin, "SELECT FROM fairlead_leases.leader FOR UPDATE")
	if err := j.Commit(t.Context(), []lease.Change{put("a", "1")}); err == nil {
		t.Error("a commit went through a lock")
	}
	execute(t, admin, "COMMIT")
	if err := j.Held(); err == nil {
		t.Error("a journal that failed is held")
	}
	if err := j.Close(); err != nil {
		t.Error(err)
	}
	if diff := cmp.Diff(map[string]string{}, stored(t, mustLead(t, dsn))); diff != "" {
		t.Errorf("stored (-want +got):\n%s", diff)
	}
}
