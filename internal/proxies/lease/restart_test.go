package lease_test

import (
	"errors"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease"
)

func TestRestart(t *testing.T) {
	w := newFixture(t, candidate("a", maxLeases(2)), candidate("b"), candidate("c", maxLeases(2)))
	first := w.acquire(session("s"), target("shop"), keyed("k", "body"))
	alone := w.acquire(exclusive, byClient("other"))
	ended := w.acquire(ttl(time.Second), target("late"))
	w.advance(time.Second)
	w.report(first, lease.Report{Result: lease.ResultBanned, Target: "api"})
	before := w.list()
	w.restart(0)
	for i := range before { // only the client-visible fields are journaled
		p := &before[i].Proxy
		*p = lease.Candidate{Key: p.Key, UID: p.UID, Version: p.Version, Scheme: p.Scheme, Host: p.Host, Port: p.Port, Attributes: p.Attributes}
	}
	w.assertEqual("list", before, w.list())
	if _, err := w.renew(ended, 0); !errors.Is(err, lease.ErrExpired) {
		t.Errorf("renew of one that ended: %v", err)
	}
	w.reportBan(ended) // a late report
	w.assertEqual("session", []string{"a"}, proxyNames(w.grant(session("s"))))
	for range 2 { // a is full, and b is leased exclusively
		w.assertEqual("granted", []string{"c"}, proxyNames(w.grant()))
	}
	w.assertEqual("refusal", lease.NoMatchError{Considered: 3, AtCapacity: 3, RetryAfter: time.Second}, w.refused())
	w.release(alone.ID)
	w.acquire(byClient("other"), exclusive)
	w.assertEqual("inconsistencies", []string(nil), w.Inconsistencies())
}

// Leases and cooldowns must expire, and not early, despite wall-clock jumps and repeated crashes.
func TestEngineTime(t *testing.T) {
	for name, step := range map[string]time.Duration{"forward": time.Hour, "back": -time.Hour} {
		t.Run("a clock that steps "+name+" neither hastens nor prevents expiry", func(t *testing.T) {
			w := newFixture(t, candidate("a", maxLeases(2)))
			l := w.acquire(target("shop"))
			w.reportBan(w.acquire(target("other")))
			w.advance(20 * time.Second)
			w.list()
			w.restart(step)
			left := w.list()[0].ExpiresAt.Sub(w.clock.Now())
			if left < 40*time.Second || left > 46*time.Second {
				t.Errorf("%s are left of a lease of a minute after 20 s", left)
			}
			w.advance(39 * time.Second)
			w.assertEqual("list", []string{l.ID, "lease-2"}, idsOf(w.list()))
			w.advance(7 * time.Second)
			w.assertEqual("list", []lease.Lease{}, w.list())
			w.advance(lease.DefaultBan - 70*time.Second)
			w.refused(target("other"))
			w.advance(10 * time.Second)
			w.acquire(target("other"))
		})
	}
	t.Run("a crash loop neither hastens nor prevents expiry", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		l := w.acquire(ttl(10 * time.Second))
		runs := 0
		for ; runs < 100; runs++ {
			w.restart(time.Minute) // the downtime exceeds the uptime
			for range 10 {
				w.advance(100 * time.Millisecond)
				eventually.Until(t, "the alarm timer is set", func() bool { return w.clock.HasWaiters() })
				w.list()
			}
			if len(w.list()) == 0 {
				break
			}
		}
		if runs < 9 || runs > 20 {
			t.Errorf("a lease of 10 s lasted for %d runs of 1 s", runs)
		}
		if _, err := w.renew(l, 0); !errors.Is(err, lease.ErrExpired) {
			t.Errorf("renew: %v", err)
		}
	})
	t.Run("time stands still until the fleet is known", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		l := w.acquire()
		w.crash(0)
		w.advance(time.Hour)
		w.Sync(w.fleet)
		w.assertEqual("list", []string{l.ID}, idsOf(w.list()))
		w.advance(time.Minute)
		w.assertEqual("list", []lease.Lease{}, w.list())
	})
	t.Run("an idle engine journals its time every five seconds", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		w.acquire(ttl(time.Hour))
		for range 600 {
			w.advance(time.Second)
			w.list()
		}
		w.restart(0)
		if left := w.list()[0].ExpiresAt.Sub(w.clock.Now()); left < 50*time.Minute || left > 50*time.Minute+5*time.Second {
			t.Errorf("%s are left of an hour after 10 minutes", left)
		}
	})
}
