package lease_test

import (
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/reservation"
)

func TestEachTargetRotatesThroughAllProxies(t *testing.T) {
	w := newFixture(t, candidate("a"), candidate("b"), candidate("c"))
	got := map[string]string{}
	for range 4 {
		for _, host := range []string{"x", "y", "z"} {
			g := w.grant(target(host), func(r *lease.Request) { r.Strategy = lease.StrategyRotate })
			got[host] += proxyNames(g)[0]
			w.release(g.Leases[0].ID)
		}
	}
	w.assertEqual("proxies by target", map[string]string{"x": "abca", "y": "bcab", "z": "cabc"}, got)
}

func TestSessionMovesPerTargetAcrossRestarts(t *testing.T) {
	w := newFixture(t, candidate("a", maxLeases(9)), candidate("b", maxLeases(9)))
	w.reportBan(w.acquire(session("s"), target("shop")))
	moved := w.grant(session("s"), target("shop"))
	w.assertEqual("the move", []string{"b", lease.MovedCooldown, "s"}, append(proxyNames(moved), moved.Moved, moved.Leases[0].Session))
	w.must(w.Clear(t.Context(), "uid-a", nil))
	w.restart(0)
	for host, want := range map[string]string{"shop": "b", "other": "a", "": "a"} {
		g := w.grant(session("s"), target(host))
		w.assertEqual("target "+host, []string{want, ""}, append(proxyNames(g), g.Moved))
	}
	w.assertEqual("inconsistencies", []string(nil), w.Inconsistencies())
}

func TestBansOnARotatingProxyAdvanceTheExitOnce(t *testing.T) {
	w := newFixture(t, candidate("a", maxLeases(9), func(c *lease.Candidate) { c.Rotating = true }))
	first, second := w.acquire(session("s"), target("shop")), w.acquire(session("s"), target("shop"))
	w.reportBan(first)
	w.reportBan(second)
	w.reportBan(w.acquire(target("shop")))
	w.restart(0)
	w.assertEqual("exits", []int{1, 0}, []int{w.acquire(session("s"), target("shop")).Exit, w.acquire(session("s"), target("other")).Exit})
	w.assertEqual("cooldowns", []lease.Cooldown(nil), w.facts("a").Cooldowns)
	w.assertEqual("inconsistencies", []string(nil), w.Inconsistencies())
}

func TestRequestWithoutWaitReclaimsAReservation(t *testing.T) {
	w := newFixture(t, candidate("a", maxLeases(1)))
	held := w.acquire(ttl(time.Hour), func(r *lease.Request) { r.Reservation = true })
	w.restart(0)
	_, err := w.SyncReservations(t.Context(), held.Client, reservation.Sync{Renew: []string{held.ID}})
	w.must(err)
	granted := make(chan error)
	go func() {
		_, err := w.Acquire(t.Context(), request(byClient("direct")))
		granted <- err
	}()
	eventually.Until(t, "the feed reports the demand", func() bool {
		update, err := w.Feed(t.Context(), reservation.Poll{})
		return err == nil && update.Wanted["uid-a"] == 1
	})
	_, err = w.SyncReservations(t.Context(), held.Client, reservation.Sync{Release: []string{held.ID}})
	w.must(err)
	w.must(<-granted)
}
