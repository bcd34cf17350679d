package lease_test

import (
	"strings"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease"
)

func TestSession(t *testing.T) {
	newSession := func(t *testing.T) (*fixture, lease.Lease) {
		w := newFixture(t, candidate("a", maxLeases(2)), candidate("b", latency(50), maxLeases(2)))
		return w, w.acquire(session("s"), target("shop"))
	}
	t.Run("comes back to its proxy, though others have fewer leases", func(t *testing.T) {
		w, l := newSession(t)
		g := w.grant(session("s"))
		w.assertEqual("granted", []string{"a"}, proxyNames(g))
		w.assertEqual("moved", "", g.Moved)
		w.release(l.ID)
		w.assertEqual("granted", []string{"a"}, proxyNames(w.grant(session("s"))))
		w.assertEqual("another client's", []string{"b"}, proxyNames(w.grant(session("s"), byClient("other"))))
	})
	t.Run("is forgotten when it was idle for long enough", func(t *testing.T) {
		w := newFixture(t, candidate("a"), candidate("b", latency(50)))
		w.acquire(session("s"))
		w.advance(time.Minute + 30*time.Minute - time.Nanosecond) // the lease has expired, and the session expires in 1 ns
		w.acquire(ttl(time.Hour))
		w.assertEqual("just in time", []string{"a"}, proxyNames(w.grant(session("s"), ttl(time.Hour))))
		w.advance(40 * time.Minute)
		w.assertEqual("it is not idle while it has a lease", []string{"a"}, proxyNames(w.grant(session("s"))))
		w.advance(20*time.Minute + 30*time.Minute)
		w.acquire(ttl(time.Hour))
		w.assertEqual("after that", []string{"b"}, proxyNames(w.grant(session("s"))))
	})
	t.Run("waits for its proxy when that is full, and else is refused", func(t *testing.T) {
		w, l := newSession(t)
		w.acquire(session("s"), ttl(time.Hour))
		want := lease.NoMatchError{Considered: 1, AtCapacity: 1, RetryAfter: time.Second, SessionProxy: "crawl/a"}
		w.assertEqual("refusal", want, w.refused(session("s")))
		c := w.wait(session("s"))
		w.Put(candidate("c"))
		c.assertWaiting()
		w.release(l.ID)
		g := c.granted()
		w.assertEqual("granted", []string{"a"}, proxyNames(g))
		w.assertEqual("moved", "", g.Moved)
	})
	t.Run("is refused if its proxy does not match the selector", func(t *testing.T) {
		w, _ := newSession(t)
		w.Put(candidate("us", region("us")))
		w.assertEqual("refusal", lease.NoMatchError{SessionProxy: "crawl/a"}, w.refused(session("s"), inRegion("us")))
	})
	t.Run("gets one lease", func(t *testing.T) {
		w, _ := newSession(t)
		w.assertEqual("granted", []string{"a"}, proxyNames(w.grant(session("s"), count(3, 0))))
	})

	gone := map[string]struct {
		how   func(w *fixture, l lease.Lease)
		moved string
	}{
		"unhealthy": {func(w *fixture, _ lease.Lease) { w.Put(candidate("a", unhealthy)) }, lease.MovedUnhealthy},
		"draining":  {func(w *fixture, _ lease.Lease) { w.Put(candidate("a", draining)) }, lease.MovedDraining},
		"deleted":   {func(w *fixture, _ lease.Lease) { w.Remove("uid-a") }, lease.MovedGone},
		"elsewhere": {func(w *fixture, _ lease.Lease) { w.Put(candidate("a", host("10.0.0.9"))) }, lease.MovedGone},
		"set aside": {func(w *fixture, _ lease.Lease) { w.SetAside([]string{"uid-a"}, time.Hour) }, lease.MovedUnhealthy},
		"banned":    {func(w *fixture, l lease.Lease) { w.reportBan(l) }, lease.MovedCooldown},
		"limited": {func(w *fixture, l lease.Lease) {
			w.report(l, lease.Report{Result: lease.ResultRateLimited})
		}, lease.MovedCooldown},
	}
	for name, tt := range gone {
		t.Run("moves when its proxy is "+name, func(t *testing.T) {
			w, l := newSession(t)
			tt.how(w, l)
			w.Put(candidate("0", maxLeases(0))) // sorts first, but has no capacity
			g := w.grant(session("s"), target("shop"), inRegion("eu"))
			w.assertEqual("moved", tt.moved, g.Moved)
			if name != "elsewhere" {
				w.assertEqual("granted", []string{"b"}, proxyNames(g))
			}
			w.restart(0)
			again := w.grant(session("s"), target("shop"))
			w.assertEqual("the next one", proxyNames(g), proxyNames(again))
			w.assertEqual("the next one moved", "", again.Moved)
		})
		t.Run("that waits moves when its proxy is "+name, func(t *testing.T) {
			w, l := newSession(t)
			w.acquire(session("s"), ttl(time.Hour), target("shop"))
			c := w.wait(session("s"), target("shop"))
			tt.how(w, l)
			g := c.granted()
			w.assertEqual("moved", tt.moved, g.Moved)
		})
	}
	t.Run("that has to move waits, and reports the reason", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(1)), candidate("b", latency(50), maxLeases(1)))
		w.acquire(session("s"), ttl(time.Hour))
		other := w.acquire(ttl(time.Hour))
		c := w.wait(session("s"))
		w.Put(candidate("a", unhealthy))
		c.assertWaiting()
		w.release(other.ID)
		g := c.granted()
		w.assertEqual("granted", []string{"b"}, proxyNames(g))
		w.assertEqual("moved", lease.MovedUnhealthy, g.Moved)
	})
	t.Run("that had to move comes back when its proxy does", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(1)), candidate("b", latency(50), maxLeases(1)))
		mine := w.acquire(session("s"), ttl(time.Hour))
		other := w.acquire(ttl(time.Hour))
		c := w.wait(session("s"))
		w.Put(candidate("a", unhealthy))
		w.Put(candidate("a", maxLeases(1)))
		w.release(other.ID)
		c.assertWaiting()
		w.release(mine.ID)
		g := c.granted()
		w.assertEqual("granted", []string{"a"}, proxyNames(g))
		w.assertEqual("moved", "", g.Moved)
	})
	t.Run("is shared by two waiting first requests", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(1)), candidate("b", latency(50), maxLeases(1)))
		a, b := w.acquire(ttl(time.Hour)), w.acquire(ttl(time.Hour))
		first, second := w.wait(session("s")), w.wait(session("s"))
		w.release(b.ID)
		w.assertEqual("first", []string{"b"}, proxyNames(first.granted()))
		w.release(a.ID)
		second.assertWaiting()
		w.release(first.grant.Leases[0].ID)
		w.assertEqual("second", []string{"b"}, proxyNames(second.granted()))
	})
}

func TestARefusalNamesTheProxyOfTheSession(t *testing.T) {
	for _, tt := range []struct {
		name string
		err  lease.NoMatchError
		want string
	}{
		{"that the selector excludes", lease.NoMatchError{SessionProxy: "crawl/a"}, "crawl/a, which does not match the selector"},
		{"that is full", lease.NoMatchError{SessionProxy: "crawl/a", Considered: 1, AtCapacity: 1}, "crawl/a, which is at capacity"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := tt.err.Error(); !strings.Contains(got, tt.want) {
				t.Errorf("%q does not say %q", got, tt.want)
			}
		})
	}
}
