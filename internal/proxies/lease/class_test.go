package lease_test

import (
	"fmt"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease"
)

func numbered(n int) func(*lease.Request) {
	return func(r *lease.Request) { r.Selector = map[string]string{"number": fmt.Sprint(n)} }
}

// startMany queues n requests, each with a different selector that matches nothing.
func (w *fixture) startMany(n int) (last *call) {
	w.t.Helper()
	for i := range n {
		last = w.start(numbered(i), waiting(time.Minute))
	}
	eventually.Until(w.t, "all wait", func() bool {
		_, waiting := w.Totals()
		return waiting == n
	})
	return last
}

func TestManySelectors(t *testing.T) {
	t.Run("a request stays queued among many selectors and cooldowns", func(t *testing.T) {
		var fleet []lease.Candidate
		for n := range 140 {
			fleet = append(fleet, candidate(fmt.Sprint("p", n), maxLeases(1)))
		}
		w := newFixture(t, fleet...)
		w.startMany(260)
		for _, c := range fleet {
			_, err := w.StartCooldown(t.Context(), c.UID, "shop", time.Hour, "ann")
			w.must(err)
		}
		single := w.wait(inRegion("eu"), target("shop"))
		batch := w.wait(inRegion("eu"), target("shop"), count(2, 0))
		w.assertEqual("inconsistencies", []string(nil), w.Inconsistencies())
		shop := "shop"
		for _, c := range fleet[:3] {
			w.must(w.Clear(t.Context(), c.UID, &shop))
		}
		single.granted()
		w.assertEqual("granted", 2, len(batch.granted().Leases))
		for uid, n := range w.Loads() {
			if n > 1 {
				t.Errorf("%s has %d leases of 1", uid, n)
			}
		}
	})
	t.Run("at most 1,024 may have waiters", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(1)))
		last := w.startMany(1024)
		want := lease.QuotaError{What: "selectors with waiting requests", Limit: 1024, Shared: true}
		w.assertEqual("refusal", want, *refusal[*lease.QuotaError](w, numbered(1024), waiting(time.Minute)))
		w.refused(numbered(1024)) // the limit applies only to requests that wait
		w.wait(numbered(1000))
		held := w.acquire(session("s"), ttl(time.Hour))
		bound := w.wait(session("s"))
		w.Put(candidate("a", unhealthy)) // the session must move, but no further class may have waiters
		bound.awaitResult()
		if got := (*lease.QuotaError)(nil); !asError(bound.err, &got) || !got.Shared {
			t.Errorf("a session that had to move: %v", bound.err)
		}
		w.release(held.ID)
		w.assertEqual("inconsistencies", []string(nil), w.Inconsistencies())
		last.cancel()
		last.awaitResult()
		w.wait(numbered(1024))
	})
}

func TestAttributesChange(t *testing.T) {
	attributes := func(region, kind string) func(*lease.Candidate) {
		return func(c *lease.Candidate) { c.Attributes = map[string]string{"region": region, "kind": kind} }
	}
	ofKind := func(kind string) func(*lease.Request) {
		return func(r *lease.Request) { r.Selector = map[string]string{"kind": kind} }
	}
	t.Run("a waiting session request that no longer matches is refused and blocks no other", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(1), attributes("eu", "home")))
		held := w.acquire(session("s"), ttl(time.Hour))
		first, second := w.wait(session("s"), inRegion("eu")), w.wait(session("s"), ofKind("home"))
		w.Put(candidate("a", maxLeases(1), attributes("us", "home")))
		first.awaitResult()
		none := (*lease.NoMatchError)(nil)
		if !asError(first.err, &none) {
			t.Fatalf("error %v", first.err)
		}
		w.assertEqual("refusal", lease.NoMatchError{SessionProxy: "crawl/a"}, *none)
		second.assertWaiting()
		w.release(held.ID)
		second.granted()
	})
	t.Run("a batch releases a slot that no longer matches", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(1)))
		batch := w.wait(inRegion("eu"), count(2, 0))
		w.Put(candidate("a", maxLeases(1), region("us")))
		w.Put(candidate("b", maxLeases(1)))
		batch.assertWaiting()
		w.acquire(inRegion("us"))
		w.Put(candidate("c", maxLeases(1)))
		w.assertEqual("granted", []string{"b", "c"}, proxyNames(batch.granted()))
	})
}
