//go:build verify

package postgres_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	clocktesting "k8s.io/utils/clock/testing"

	"example.com/fairlead/deploy/local/postgres/postgrestest"
	"example.com/fairlead/internal/proxies/lease"
)

func TestBanOfAnAddressAndItsLiftingSurviveFailovers(t *testing.T) {
	t.Parallel()
	ctx, dsn, start := t.Context(), postgrestest.Database(t), time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	// lead starts a leader whose only proxy is new, and has the same exit address as the earlier ones.
	lead := func(name string, want ...lease.Cooldown) *lease.Engine {
		t.Helper()
		e, err := lease.Open(ctx, mustLead(t, dsn), lease.Options{Clock: clocktesting.NewFakeClock(start), Jitter: func() float64 { return 0 }})
		must(err)
		e.Sync([]lease.Candidate{{Key: "crawl/" + name, UID: name, Host: name, Port: 3128, MaxLeases: 1, Healthy: true, ExitIP: "203.0.113.7"}})
		facts, err := e.Facts(ctx, name)
		must(err)
		if diff := cmp.Diff(want, facts.Cooldowns); diff != "" {
			t.Errorf("cooldowns of %s (-want +got):\n%s", name, diff)
		}
		return e
	}
	e := lead("a")
	_, err := e.ResumeBan(ctx, "a", "shop", time.Hour, 2)
	must(err)
	e.Remove("a")
	_, err = e.AddressBans(ctx) // Wait for the commit.
	must(err)
	must(e.Close())

	e = lead("b", lease.Cooldown{Target: "shop", Result: lease.ResultBanned, Until: start.Add(time.Hour), Strikes: 2})
	_, err = e.Clear(ctx, "b", nil)
	must(err)
	must(e.Close())
	must(lead("c").Close())
}
