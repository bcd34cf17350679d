package lease_test

import (
	"errors"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease"
)

func TestExpiry(t *testing.T) {
	w := newFixture(t, candidate("a", maxLeases(1)))
	l := w.acquire()
	w.advance(time.Minute - time.Nanosecond)
	w.refused()
	w.advance(time.Nanosecond)
	counts, err := w.Counts(t.Context())
	w.must(err)
	w.assertEqual("counts", map[string]int{}, counts)
	w.assertEqual("list", []lease.Lease{}, w.list())
	if _, err := w.renew(l, 0); !errors.Is(err, lease.ErrExpired) {
		t.Errorf("renew: %v", err)
	}
	w.acquire() // the slot is free
	t.Run("an expired lease cannot be renewed", func(t *testing.T) {
		if _, err := w.renew(l, time.Hour); !errors.Is(err, lease.ErrExpired) {
			t.Errorf("renew: %v", err)
		}
		w.assertEqual("active", []string{"lease-2"}, idsOf(w.list()))
		w.release(l.ID)
		w.refused()
	})
	t.Run("an expired lease is unknown after ten minutes", func(t *testing.T) {
		l := w.list()[0]
		w.advance(11*time.Minute - time.Nanosecond)
		if _, err := w.renew(l, 0); !errors.Is(err, lease.ErrExpired) {
			t.Errorf("renew: %v", err)
		}
		w.advance(time.Nanosecond)
		if _, err := w.renew(l, 0); !errors.Is(err, lease.ErrUnknown) {
			t.Errorf("renew: %v", err)
		}
	})
}

func TestRenew(t *testing.T) {
	w := newFixture(t, candidate("a"))
	l := w.acquire()
	steps := []struct{ after, ttl, lasts, wantTTL time.Duration }{
		{50 * time.Second, 0, time.Minute, time.Minute},
		{50 * time.Second, 2 * time.Minute, 2 * time.Minute, 2 * time.Minute},
		{50 * time.Second, 0, 2 * time.Minute, 2 * time.Minute},
		{10 * time.Second, time.Second, 110 * time.Second, 2 * time.Minute}, // a renewal never shortens the lease
		{10 * time.Second, 0, 2 * time.Minute, 2 * time.Minute},
		{90 * time.Second, time.Minute, time.Minute, time.Minute},
	}
	for _, s := range steps {
		w.advance(s.after)
		got, err := w.renew(l, s.ttl)
		w.must(err)
		want := lease.Renewal{Lease: l, Healthy: true}
		want.Lease.ExpiresAt, want.Lease.TTL = w.clock.Now().Add(s.lasts), s.wantTTL
		w.assertEqual("renewal by "+s.ttl.String(), want, got)
	}
	t.Run("an unhealthy proxy keeps its leases and says so", func(t *testing.T) {
		w.Put(candidate("a", unhealthy))
		got, err := w.renew(l, time.Minute)
		if err != nil || got.Healthy || got.Draining {
			t.Errorf("renewal %+v, %v", got, err)
		}
		w.Put(candidate("a", draining))
		got, err = w.renew(l, time.Minute)
		if err != nil || !got.Healthy || !got.Draining {
			t.Errorf("renewal %+v, %v", got, err)
		}
	})
	t.Run("another client's or an unknown lease cannot be renewed", func(t *testing.T) {
		if _, err := w.Renew(t.Context(), l.ID, func(c string) bool { return c != "crawler" }, 0); !errors.Is(err, lease.ErrUnknown) {
			t.Errorf("renew: %v", err)
		}
		if _, err := w.Renew(t.Context(), "no-such-lease", anyClient, 0); !errors.Is(err, lease.ErrUnknown) {
			t.Errorf("renew: %v", err)
		}
	})
}

func TestRelease(t *testing.T) {
	w := newFixture(t, candidate("a", maxLeases(1)))
	l := w.acquire()
	w.must(w.Release(t.Context(), l.ID, func(c string) bool { return c != "crawler" }))
	w.refused() // another client's release has no effect
	for range 3 {
		w.release(l.ID)
	}
	w.release("no-such-lease")
	if _, err := w.renew(l, 0); !errors.Is(err, lease.ErrUnknown) {
		t.Errorf("renew after release: %v", err)
	}
	w.acquire()
	w.refused() // three releases freed only one slot
}

func TestList(t *testing.T) {
	w := newFixture(t, candidate("a"))
	w.assertEqual("none", []lease.Lease{}, w.list())
	first := w.acquire()
	w.advance(time.Second)
	second := w.acquire(target("shop"), byClient("other"))
	w.assertEqual("list", []lease.Lease{first, second}, w.list())
	others, err := w.List(t.Context(), func(client string) bool { return client == "other" })
	w.must(err)
	w.assertEqual("another's list", []lease.Lease{second}, others)
	w.release(first.ID)
	w.assertEqual("list", []lease.Lease{second}, w.list())
}
