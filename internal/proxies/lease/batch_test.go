package lease_test

import (
	"fmt"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease"
)

func TestBatch(t *testing.T) {
	t.Run("selects proxies in the same order as single requests", func(t *testing.T) {
		w := newFixture(t, candidate("a"), candidate("b"), candidate("c", latency(99)))
		w.assertEqual("granted", []string{"a", "b", "c", "a", "b"}, proxyNames(w.grant(count(5, 0))))
	})
	t.Run("gets nothing if it cannot get all", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(2)), candidate("b", maxLeases(1)))
		want := lease.NoMatchError{Considered: 2, AtCapacity: 2, RetryAfter: time.Second}
		w.assertEqual("refusal", want, w.refused(count(4, 0)))
		w.assertEqual("list", []lease.Lease{}, w.list())
		w.grant(count(3, 0))
	})
	t.Run("gets fewer leases if they reach AtLeast", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(2)), candidate("b", maxLeases(1)))
		w.assertEqual("granted", []string{"a", "b", "a"}, proxyNames(w.grant(count(100, 3))))
		w.refused(count(2, 1))
	})
	t.Run("of exclusive leases gets proxies of their own", func(t *testing.T) {
		w := newFixture(t, candidate("a"), candidate("b"), candidate("c"))
		w.acquire()
		w.refused(count(3, 0), exclusive)
		w.assertEqual("granted", []string{"b", "c"}, proxyNames(w.grant(count(2, 0), exclusive)))
		w.assertEqual("the rest", []string{"a"}, proxyNames(w.grant()))
	})
}

func TestBatchWaits(t *testing.T) {
	// full returns a fixture with n slots, all of them leased.
	full := func(t *testing.T, n int) (*fixture, []lease.Lease) {
		w := newFixture(t, candidate("a", maxLeases(n)))
		return w, w.grant(count(n, 0), ttl(time.Hour), byClient("first")).Leases
	}
	t.Run("and reserves freed slots until it has enough", func(t *testing.T) {
		w, held := full(t, 3)
		c := w.wait(count(3, 2))
		w.release(held[0].ID)
		w.refused() // the freed slot is reserved
		c.assertWaiting()
		w.advance(time.Second)
		w.release(held[1].ID)
		g := c.granted()
		w.assertEqual("granted", []string{"a", "a"}, proxyNames(g))
		w.assertEqual("waited", time.Second, g.Waited)
	})
	t.Run("its slots go to others when it times out", func(t *testing.T) {
		w, held := full(t, 2)
		batch, single := w.wait(count(2, 0), waiting(10*time.Second)), w.wait()
		w.release(held[0].ID)
		single.assertWaiting()
		w.advance(10 * time.Second)
		single.granted()
		batch.awaitResult()
		var none *lease.NoMatchError
		if !asError(batch.err, &none) {
			t.Errorf("error %v", batch.err)
		}
	})
	t.Run("its slots go to others when it is canceled", func(t *testing.T) {
		w, held := full(t, 2)
		batch, single := w.wait(count(2, 0)), w.wait()
		w.release(held[0].ID)
		batch.cancel()
		batch.awaitResult()
		single.granted()
	})
	t.Run("only one batch per selector reserves slots", func(t *testing.T) {
		w, held := full(t, 4)
		first, second := w.wait(count(2, 0), byClient("a")), w.wait(count(2, 0), byClient("b"))
		w.release(held[0].ID, held[1].ID)
		w.assertEqual("granted", 2, len(first.granted().Leases))
		second.assertWaiting()
		w.release(held[2].ID, held[3].ID)
		second.granted()
	})
	t.Run("in priority order with single requests", func(t *testing.T) {
		w, held := full(t, 3)
		batch := w.wait(count(2, 0))
		w.release(held[0].ID)
		urgent := w.wait(priority(5), byClient("urgent"))
		w.release(held[1].ID)
		urgent.granted()
		w.release(held[2].ID)
		batch.granted()
	})
	t.Run("a batch overtakes one that cannot use the slots", func(t *testing.T) {
		w, held := full(t, 2)
		blocked := w.wait(count(2, 0), target("shop"))
		_, err := w.StartCooldown(t.Context(), "uid-a", "shop", time.Hour, "ann")
		w.must(err)
		large, small := w.wait(count(3, 0), byClient("b")), w.wait(count(2, 0), byClient("b"))
		w.release(held[0].ID)
		small.assertWaiting()
		w.release(held[1].ID)
		small.granted()
		large.assertWaiting()
		blocked.assertWaiting()
	})
	t.Run("its slots skip a next batch that cannot use them", func(t *testing.T) {
		w, held := full(t, 1)
		first := w.wait(count(2, 0))
		blocked := w.wait(count(2, 0), target("shop"))
		_, err := w.StartCooldown(t.Context(), "uid-a", "shop", time.Hour, "ann")
		w.must(err)
		last := w.wait(count(2, 1))
		w.release(held[0].ID)
		last.assertWaiting()
		first.cancel()
		first.awaitResult()
		w.assertEqual("granted", []string{"a"}, proxyNames(last.granted()))
		blocked.assertWaiting()
	})
	t.Run("a slot on an unavailable proxy is released", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(1)), candidate("b", maxLeases(1)), candidate("c", unhealthy))
		held := w.grant(count(2, 0), ttl(time.Hour)).Leases
		batch := w.wait(count(2, 0))
		w.release(held[0].ID)
		w.Put(candidate("a", maxLeases(1), draining))
		w.release(held[1].ID)
		batch.assertWaiting()
		w.Put(candidate("c"))
		w.assertEqual("granted", []string{"b", "c"}, proxyNames(batch.granted()))
	})
	t.Run("a slot on a proxy that no longer matches is released", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(2)), candidate("b", maxLeases(1), latency(99)))
		w.acquire(inRegion("eu"))
		batch := w.wait(count(2, 0), exclusive, inRegion("eu")) // reserves b
		w.Put(candidate("b", maxLeases(1), region("us")))
		w.Put(candidate("c", maxLeases(1)))
		batch.assertWaiting()
		w.Put(candidate("d", maxLeases(1)))
		w.assertEqual("granted", []string{"c", "d"}, proxyNames(batch.granted()))
	})
	t.Run("slots are released when MaxLeases is lowered", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(1)), candidate("b", maxLeases(3), latency(99)))
		held := w.acquire(ttl(time.Hour))
		batch := w.wait(count(4, 0)) // reserves all of b
		w.Put(candidate("b", maxLeases(1), latency(99)))
		w.Put(candidate("a", maxLeases(2)))
		w.release(held.ID)
		batch.assertWaiting()
		w.assertEqual("loads", map[string]int{"uid-a": 2, "uid-b": 1}, w.Loads())
		w.Put(candidate("c", maxLeases(1)))
		w.assertEqual("granted", []string{"b", "a", "a", "c"}, proxyNames(batch.granted()))
	})
	t.Run("a slot on a proxy in cooldown is released to other targets", func(t *testing.T) {
		w, held := full(t, 2)
		batch, other := w.wait(count(2, 0), target("shop")), w.wait(target("other"))
		w.release(held[0].ID)
		other.assertWaiting()
		w.report(held[1], lease.Report{Result: lease.ResultRateLimited, Target: "shop"})
		other.granted()
		batch.assertWaiting()
	})
}

// A class with waiters survives while more than maxClasses other selectors are used.
func TestClassWithWaitersIsNotEvicted(t *testing.T) {
	w := newFixture(t, candidate("a", maxLeases(1)))
	l := w.acquire(inRegion("eu"), ttl(time.Hour))
	c := w.wait(inRegion("eu"))
	for n := range 600 {
		w.refused(inRegion(fmt.Sprint(n)))
	}
	w.release(l.ID)
	c.granted()
	w.assertEqual("inconsistencies", []string(nil), w.Inconsistencies())
}
