package lease_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease"
)

func TestAcquire(t *testing.T) {
	t.Run("fewest active leases go before latency, latency before name", func(t *testing.T) {
		w := newFixture(t, candidate("c", latency(5)), candidate("b", latency(50)), candidate("a", latency(50)))
		var got []string
		for range 7 {
			got = append(got, proxyNames(w.grant())...)
		}
		w.assertEqual("order", []string{"c", "a", "b", "c", "a", "b", "c"}, got)
	})
	t.Run("a lease that ended makes its proxy the one with the fewest", func(t *testing.T) {
		w := newFixture(t, candidate("a"), candidate("b"), candidate("c"))
		w.acquire()
		b := w.acquire()
		w.acquire()
		w.release(b.ID)
		w.assertEqual("next", []string{"b"}, proxyNames(w.grant()))
	})
	t.Run("a lease has its client, proxy and expiry", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		want := lease.Lease{
			ID: "lease-1", Client: "crawler", Target: "shop", Session: "s", Exclusive: true, Proxy: candidate("a"),
			TTL: time.Minute, GrantedAt: start, ExpiresAt: start.Add(time.Minute),
		}
		g := w.grant(target("shop"), session("s"), exclusive)
		w.assertEqual("grant", lease.Grant{Leases: []lease.Lease{want}}, g)
		w.assertEqual("list", []lease.Lease{want}, w.list())
		counts, err := w.Counts(t.Context())
		w.must(err)
		w.assertEqual("counts", map[string]int{"uid-a": 1}, counts)
	})
	t.Run("a selector matches all of its attributes", func(t *testing.T) {
		w := newFixture(t, candidate("a"), candidate("b", region("us")))
		w.assertEqual("us", []string{"b"}, proxyNames(w.grant(inRegion("us"))))
		for _, selector := range []map[string]string{{"region": "asia"}, {"region": "us", "kind": ""}, {"": "us"}} {
			none := w.refused(func(r *lease.Request) { r.Selector = selector })
			w.assertEqual("refusal", lease.NoMatchError{}, none)
		}
	})
	t.Run("no proxy exceeds MaxLeases", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(1)), candidate("b", maxLeases(2)), candidate("none", maxLeases(0)))
		var got []string
		for range 3 {
			got = append(got, proxyNames(w.grant())...)
		}
		w.assertEqual("granted", []string{"a", "b", "b"}, got)
		w.assertEqual("refusal", lease.NoMatchError{Considered: 3, AtCapacity: 3, RetryAfter: time.Second}, w.refused())
	})
	t.Run("an exclusive lease shares its proxy with no other", func(t *testing.T) {
		w := newFixture(t, candidate("a"), candidate("b"))
		w.acquire() // on a
		w.assertEqual("exclusive", []string{"b"}, proxyNames(w.grant(exclusive)))
		w.refused(exclusive)
		for range 9 {
			w.assertEqual("shared", []string{"a"}, proxyNames(w.grant()))
		}
		w.assertEqual("refusal", lease.NoMatchError{Considered: 2, AtCapacity: 2, RetryAfter: time.Second}, w.refused())
		w.release("lease-2")
		w.assertEqual("shared again", []string{"b"}, proxyNames(w.grant()))
	})
	t.Run("a canceled request takes no slot", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(1)))
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := w.Acquire(ctx, request()); !errors.Is(err, context.Canceled) {
			t.Errorf("error %v", err)
		}
		w.acquire()
	})
	t.Run("nothing is granted before the fleet is known", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		l := w.acquire()
		w.crash(0)
		w.refusedWith(lease.ErrUnavailable)
		if _, err := w.renew(l, 0); err != nil {
			t.Errorf("renew: %v", err)
		}
		if _, err := w.List(t.Context(), anyClient); !errors.Is(err, lease.ErrUnavailable) {
			t.Errorf("list: %v", err)
		}
		w.Put(candidate("a"))
		w.refusedWith(lease.ErrUnavailable)
		w.Sync(w.fleet)
		w.acquire()
	})
}

func TestRefusal(t *testing.T) {
	t.Run("counts every matching proxy once", func(t *testing.T) {
		w := newFixture(t,
			candidate("full", maxLeases(1)), candidate("resting"), candidate("sick", unhealthy, draining, maxLeases(0)),
			candidate("leaving", draining), candidate("aside"), candidate("elsewhere", region("us")))
		w.SetAside([]string{"uid-aside", "uid-sick", "uid-leaving", "uid-unknown"}, time.Hour)
		for _, l := range w.grant(target("shop"), inRegion("eu"), count(2, 0)).Leases {
			w.reportBan(l)
		}
		want := lease.NoMatchError{
			Considered: 5, AtCapacity: 1, InCooldown: 1, Unhealthy: 1, Draining: 1, Unusable: 1, RetryAfter: time.Second,
		}
		w.assertEqual("refusal", want, w.refused(target("shop"), inRegion("eu")))
	})
	t.Run("reports when the first matching cooldown ends", func(t *testing.T) {
		w := newFixture(t, candidate("a"), candidate("b"), candidate("c", region("us")))
		for _, l := range w.grant(target("shop"), count(3, 0)).Leases {
			after := map[string]time.Duration{"crawl/a": 40 * time.Second, "crawl/b": 25 * time.Second, "crawl/c": time.Second}
			w.report(l, lease.Report{Result: lease.ResultRateLimited, RetryAfter: after[l.Proxy.Key]})
		}
		w.advance(500 * time.Millisecond)
		want := lease.NoMatchError{Considered: 2, InCooldown: 2, RetryAfter: 24500 * time.Millisecond}
		w.assertEqual("refusal", want, w.refused(target("shop"), inRegion("eu")))
		w.Put(candidate("b", unhealthy))
		want = lease.NoMatchError{Considered: 2, InCooldown: 1, Unhealthy: 1, RetryAfter: 39500 * time.Millisecond}
		w.assertEqual("refusal without the unhealthy one", want, w.refused(target("shop"), inRegion("eu")))
	})
	t.Run("suggests a longer delay if all proxies are unhealthy", func(t *testing.T) {
		w := newFixture(t, candidate("a", unhealthy))
		w.assertEqual("refusal", lease.NoMatchError{Considered: 1, Unhealthy: 1, RetryAfter: 5 * time.Second}, w.refused())
	})
	t.Run("of an empty fleet considers nothing", func(t *testing.T) {
		w := newFixture(t)
		w.assertEqual("refusal", lease.NoMatchError{}, w.refused())
	})
}

func TestSetAside(t *testing.T) {
	w := newFixture(t, candidate("a"), candidate("b"))
	w.SetAside([]string{"uid-a"}, time.Minute)
	for range 10 {
		w.assertEqual("granted", []string{"b"}, proxyNames(w.grant(ttl(time.Hour))))
	}
	waiter := w.wait(ttl(time.Hour))
	w.advance(50 * time.Second)
	waiter.assertWaiting()
	w.SetAside([]string{"uid-a"}, 5*time.Second)
	w.advance(5 * time.Second)
	w.assertEqual("granted", []string{"a"}, proxyNames(waiter.granted()))
}

// More than maxSkips proxies are in cooldown, so the pick uses a per-target class.
func TestAcquireWithManyProxiesInCooldown(t *testing.T) {
	var fleet []lease.Candidate
	for n := range 200 {
		fleet = append(fleet, candidate(string(rune('a'+n/26))+string(rune('a'+n%26)), latency(int64(n))))
	}
	w := newFixture(t, fleet...)
	for _, l := range w.grant(target("shop"), count(190, 0)).Leases {
		w.reportBan(l)
		w.release(l.ID)
	}
	w.assertEqual("the first without a cooldown", fleet[190].Key, w.acquire(target("shop")).Proxy.Key)
	w.assertEqual("the first for another target", fleet[0].Key, w.acquire(target("other")).Proxy.Key)
	w.assertEqual("the next without a cooldown", fleet[191].Key, w.acquire(target("shop"), exclusive).Proxy.Key)
}

// More than maxScan proxies are in cooldown, so the refusal counts them with a per-target class.
func TestRefusalWithManyProxiesInCooldown(t *testing.T) {
	var fleet []lease.Candidate
	for n := range 2100 {
		fleet = append(fleet, candidate(fmt.Sprint(n)))
	}
	w := newFixture(t, fleet...)
	for _, l := range w.grant(target("shop"), count(2100, 0)).Leases {
		w.report(l, lease.Report{Result: lease.ResultRateLimited})
	}
	w.assertEqual("refusal", lease.NoMatchError{Considered: 2100, InCooldown: 2100, RetryAfter: 30 * time.Second}, w.refused(target("shop")))
	w.acquire(target("other"))
}
