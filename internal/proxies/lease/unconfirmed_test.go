package lease_test

import (
	"errors"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease"
)

// The test opens an engine with a stale view of the fleet.
func TestStaleFleetView(t *testing.T) {
	older, newer := candidate("a", version(1)), candidate("a", version(2), host("10.0.0.2"))
	// newEngine leases the newer version of proxy "a", bans it for the target "shop", and simulates a crash.
	newEngine := func(t *testing.T) (*fixture, lease.Lease) {
		w := newFixture(t, older)
		w.Put(newer)
		l := w.acquire(target("shop"))
		w.reportBan(l)
		w.list()
		w.crash(0)
		return w, l
	}
	assertRetained := func(w *fixture, l lease.Lease) {
		w.t.Helper()
		w.assertEqual("list", []string{l.ID}, idsOf(w.list()))
		renewal, err := w.renew(l, time.Minute)
		w.must(err)
		w.assertEqual("healthy", false, renewal.Healthy)
		w.assertEqual("refusal", lease.NoMatchError{Considered: 1, Unhealthy: 1, RetryAfter: 5 * time.Second}, w.refused())
		w.assertEqual("cooldowns", 1, len(w.facts("a").Cooldowns))
		w.assertEqual("inconsistencies", []string(nil), w.Inconsistencies())
	}
	for name, view := range map[string][]lease.Candidate{"the former address": {older}, "no such proxy": {}} {
		t.Run(name+" ends no lease, and gets no new one", func(t *testing.T) {
			w, l := newEngine(t)
			w.sync(view...)
			assertRetained(w, l)
			w.advance(30*time.Second - 1)
			w.sync(view...)
			assertRetained(w, l)
			w.crash(0)
			w.sync(view...)
			assertRetained(w, l)
			w.Put(newer)
			w.advance(30 * time.Second)
			w.assertEqual("list", []string{l.ID}, idsOf(w.list()))
			w.assertEqual("granted", "10.0.0.2", w.acquire().Proxy.Host)
			w.refused(target("shop"))
		})
		t.Run(name+" is accepted after the grace period", func(t *testing.T) {
			w, l := newEngine(t)
			w.sync(view...)
			w.advance(30 * time.Second)
			if _, err := w.renew(l, 0); !errors.Is(err, lease.ErrProxyGone) {
				t.Errorf("renew: %v", err)
			}
			if len(view) > 0 {
				w.assertEqual("granted", "10.0.0.1", w.acquire(target("shop")).Proxy.Host)
			}
			w.assertEqual("inconsistencies", []string(nil), w.Inconsistencies())
		})
		t.Run(name+" does not delay an explicit removal", func(t *testing.T) {
			w, l := newEngine(t)
			w.sync(view...)
			w.Remove("uid-a")
			if _, err := w.renew(l, 0); !errors.Is(err, lease.ErrProxyGone) {
				t.Errorf("renew: %v", err)
			}
			w.assertEqual("inconsistencies", []string(nil), w.Inconsistencies())
		})
	}
	t.Run("is ignored if a newer version is known", func(t *testing.T) {
		w := newFixture(t, newer)
		l := w.acquire()
		w.Put(older)
		w.sync(older)
		w.assertEqual("list", []string{l.ID}, idsOf(w.list()))
		w.assertEqual("granted", "10.0.0.2", w.acquire().Proxy.Host)
		w.Put(candidate("a", host("10.0.0.3"))) // version 0 is never considered stale
		w.assertEqual("list", []lease.Lease{}, w.list())
	})
}

// A proxy has no address while its instance is being replaced.
func TestNoAddress(t *testing.T) {
	newReplaced := func(t *testing.T) *fixture {
		w := newFixture(t, candidate("a", banLimit(2, time.Hour)))
		l := w.acquire(target("shop"))
		w.reportBan(l)
		w.Put(candidate("a", banLimit(2, time.Hour), host(""), func(c *lease.Candidate) { c.Port = 0 }))
		if _, err := w.renew(l, 0); !errors.Is(err, lease.ErrProxyGone) {
			t.Errorf("renew: %v", err)
		}
		w.assertEqual("refusal", lease.NoMatchError{Considered: 1, Unhealthy: 1, RetryAfter: 5 * time.Second}, w.refused())
		return w
	}
	for name, restart := range map[string]bool{"": false, ", also after a restart": true} {
		t.Run("the same address is as banned as before"+name, func(t *testing.T) {
			w := newReplaced(t)
			if restart {
				w.restart(0)
			}
			w.Put(candidate("a", banLimit(2, time.Hour)))
			w.refused(target("shop"))
			w.acquire()
			w.assertEqual("bans", 1, w.facts("a").Bans)
		})
		t.Run("another address is not"+name, func(t *testing.T) {
			w := newReplaced(t)
			if restart {
				w.restart(0)
			}
			w.Put(candidate("a", banLimit(2, time.Hour), host("10.0.0.2")))
			w.acquire(target("shop"))
			w.assertEqual("bans", 0, w.facts("a").Bans)
		})
	}
}

func TestALostNamespaceRetainsItsJournal(t *testing.T) {
	lost := []string{"crawl"}
	w := newFixtureWith(t, lease.Options{LostNamespaces: func() []string { return lost }}, candidate("a"))
	l := w.acquire(target("shop"))
	w.reportBan(l)
	w.list()
	w.crash(0)
	w.sync()

	for range 3 {
		_, err := w.renew(l, time.Minute)
		w.must(err)
		w.advance(30 * time.Second)
	}

	w.refused()
	w.assertEqual("cooldowns", 1, len(w.facts("a").Cooldowns))

	_, err := w.renew(l, time.Minute)
	w.must(err)
	w.WithLock(func() { lost = nil })
	w.advance(30 * time.Second)
	w.assertEqual("leases once the proxy is known to be gone", 0, len(w.list()))
}
