package lease_test

import (
	"context"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease"
)

func TestKey(t *testing.T) {
	k := keyed("k", "body")
	newWithKey := func(t *testing.T) (*fixture, lease.Grant) {
		w := newFixture(t, candidate("a"), candidate("b"))
		return w, w.grant(k, count(2, 0))
	}
	t.Run("that is repeated gets the same leases while they are active, and is refused for ten minutes after", func(t *testing.T) {
		w, g := newWithKey(t)
		want := g
		want.Repeated = true
		w.assertEqual("at once", want, w.grant(k))
		w.assertEqual("leases", 2, len(w.list()))
		w.restart(0)
		w.assertEqual("after a restart", idsOf(g.Leases), idsOf(w.grant(k).Leases))
		w.release(g.Leases[0].ID)
		w.refusedWith(lease.ErrKeyEnded, k)
		w.advance(time.Minute)
		w.assertEqual("the other one expired", []lease.Lease{}, w.list())
		w.restart(0)
		w.advance(10*time.Minute - time.Nanosecond)
		w.refusedWith(lease.ErrKeyEnded, k)
		w.advance(time.Nanosecond)
		w.assertEqual("later", false, w.grant(k).Repeated)
	})
	t.Run("says after a restart that its proxy leaks", func(t *testing.T) {
		leaking := candidate("a")
		leaking.RevealsClient = true

		w := newFixture(t, leaking)
		w.grant(k)
		w.restart(0)
		w.assertEqual("RevealsClient", true, w.grant(k).Leases[0].Proxy.RevealsClient)
	})
	t.Run("lives as long as a lease that is renewed", func(t *testing.T) {
		w, g := newWithKey(t)
		for range 20 {
			w.advance(50 * time.Second)
			if _, err := w.renew(g.Leases[1], 0); err != nil {
				t.Fatal(err)
			}
		}

		w.advance(59 * time.Second)
		w.refusedWith(lease.ErrKeyEnded, k)
	})
	t.Run("replays the reason that the session moved", func(t *testing.T) {
		w := newFixture(t, candidate("a"), candidate("b"))
		w.acquire(session("s"))
		w.Put(candidate("a", unhealthy))
		w.grant(session("s"), k)
		w.restart(0)
		w.assertEqual("moved", lease.MovedUnhealthy, w.grant(session("s"), k).Moved)
	})
	t.Run("of another request is refused", func(t *testing.T) {
		w, _ := newWithKey(t)
		w.refusedWith(lease.ErrKeyReused, keyed("k", "another body"))
		w.restart(0)
		w.refusedWith(lease.ErrKeyReused, keyed("k", "another body"))
	})
	t.Run("is scoped to one client", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		for _, who := range []func(*lease.Request){
			func(r *lease.Request) { r.Client, r.Key, r.Session = "a", "b c", "b c" },
			func(r *lease.Request) { r.Client, r.Key, r.Session = "a b", "c", "c" },
		} {
			w.assertEqual("repeated", false, w.grant(who).Repeated)
			w.restart(0)
			w.assertEqual("repeated", true, w.grant(who).Repeated)
		}
		w.advance(time.Minute)
		w.assertEqual("stored keys", 2, len(w.journal.recordsOf('k')))
		w.assertEqual("stored sessions", 2, len(w.journal.recordsOf('s')))
	})
	t.Run("is not remembered for a refusal", func(t *testing.T) {
		w := newFixture(t, candidate("a", unhealthy))
		w.refused(k)
		w.refused(keyed("k", "another body"))
		c := w.wait(k)
		c.cancel()
		c.awaitResult()
		w.Put(candidate("a"))
		w.assertEqual("repeated", false, w.grant(keyed("k", "another body")).Repeated)
	})
	t.Run("is in use while its request waits", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(1)))
		l := w.acquire()
		c := w.wait(k)
		w.refusedWith(lease.ErrKeyInUse, k)
		w.refusedWith(lease.ErrKeyReused, keyed("k", "another body"))
		w.release(l.ID)
		g := c.granted()
		w.assertEqual("ids", idsOf(g.Leases), idsOf(w.grant(k).Leases))
	})
	t.Run("is replayed regardless of quota and budget", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		w.SetBudgets([]lease.Budget{{Target: "shop", PerProxyPerMinute: 1}})
		edit := []func(*lease.Request){k, target("shop"), quota(lease.Quota{Leases: 1})}
		w.grant(edit...)
		w.assertEqual("repeated", true, w.grant(edit...).Repeated)
	})
}

func TestKeyOfAnEndedLeaseIsRefused(t *testing.T) {
	for name, end := range map[string]func(*fixture, lease.Lease){
		"released": func(w *fixture, l lease.Lease) { w.release(l.ID) },
		"expired":  func(w *fixture, l lease.Lease) { w.advance(l.TTL) },
		"expired early": func(w *fixture, l lease.Lease) {
			_, err := w.Expire(t.Context(), l.ID, anyClient)
			w.must(err)
		},
		"its proxy gone": func(w *fixture, l lease.Lease) { w.Remove(l.Proxy.UID) },
		"revoked": func(w *fixture, _ lease.Lease) {
			_, err := w.Revoke(t.Context(), func(string, string) bool { return false })
			w.must(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			k := keyed("k", "body")
			w := newFixture(t, candidate("a"), candidate("b"))
			l := w.acquire(k)

			w.restart(0)
			end(w, l)
			w.refusedWith(lease.ErrKeyEnded, k)

			w.restart(0)
			w.refusedWith(lease.ErrKeyEnded, k)
		})
	}
}

func TestKeyOfACanceledRequest(t *testing.T) {
	k := keyed("k", "body")
	t.Run("is free again", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(1)))
		unblock := w.journal.block(t)
		canceled := w.start(k)
		eventually.Until(t, "it is granted", func() bool { n, _ := w.Totals(); return n == 1 })
		canceled.cancel()
		unblock()
		canceled.refused(context.Canceled)
		w.assertEqual("repeated", false, w.grant(k).Repeated)
	})
	t.Run("keeps its grant if a retry has received it", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(1)))
		unblock := w.journal.block(t)
		canceled := w.start(k)
		eventually.Until(t, "it is granted", func() bool { n, _ := w.Totals(); return n == 1 })
		again := w.start(k)
		eventually.Until(t, "it is repeated", func() bool { return w.Replayed("crawler", "k") })
		canceled.cancel()
		unblock()
		canceled.refused(context.Canceled)
		l := again.granted().Leases[0]
		w.assertEqual("list", []string{l.ID}, idsOf(w.list()))
	})
	t.Run("leaves the grant intact if the retry is canceled", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		l := w.acquire(k)
		unblock := w.journal.block(t)
		other := w.start()
		eventually.Until(t, "a commit is pending", func() bool { n, _ := w.Totals(); return n == 2 })
		canceled := w.start(k)
		eventually.Until(t, "it is repeated", func() bool { return w.Replayed("crawler", "k") })
		canceled.cancel()
		unblock()
		canceled.refused(context.Canceled)
		other.granted()
		_, err := w.renew(l, 0)
		w.must(err)
	})
}
