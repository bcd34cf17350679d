package lease_test

import (
	"errors"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease"
)

func TestCooldownsAndSessionsFollowARestoredProxy(t *testing.T) {
	at := func(name, uid, host string) lease.Candidate {
		return lease.Candidate{Key: "ns/" + name, UID: uid, Scheme: "http", Host: host, Port: 3128, MaxLeases: 9, Healthy: true}
	}
	inSession := func(r *lease.Request) { r.Session, r.Target = "cart", "shop.test" }
	forBanner := func(r *lease.Request) { r.Target = "banner.test" }
	for name, lose := range map[string]func(*fixture){
		"deleted":                  func(w *fixture) { w.Remove("old") },
		"journal, at once":         func(w *fixture) { w.crash(0); w.sync() },
		"journal, after the grace": func(w *fixture) { w.crash(0); w.sync(); w.advance(time.Minute); w.list() },
	} {
		t.Run(name, func(t *testing.T) {
			w := newFixture(t, at("a", "old", "10.0.0.1"))
			w.release(w.acquire(inSession).ID)
			w.reportBan(w.acquire(forBanner))
			lose(w)
			w.Put(at("a", "new", ""))
			w.Put(at("a", "new", "10.0.0.1"))
			w.Put(at("b", "other", "10.0.0.2"))
			g := w.grant(inSession)
			w.assertEqual("the session's proxy and move", []string{"new", ""}, []string{g.Leases[0].Proxy.UID, g.Moved})

			w.Remove("other")
			w.restart(0)
			w.assertEqual("proxies in cooldown", 1, w.refused(forBanner).InCooldown)
			w.advance(lease.DefaultBan)
			w.assertEqual("a trial follows", true, w.acquire(forBanner).Trial)
		})
	}
	t.Run("another address", func(t *testing.T) {
		w := newFixture(t, at("a", "old", "10.0.0.1"))
		w.reportBan(w.acquire(forBanner))
		w.Remove("old")
		w.Put(at("a", "new", "10.0.0.9"))
		w.assertEqual("a trial", false, w.acquire(forBanner).Trial)
	})
}

func TestLeasesAreRenewedAndReleasedBeforeTheFleetIsKnown(t *testing.T) {
	w := newFixture(t, lease.Candidate{Key: "ns/a", UID: "a", Host: "10.0.0.1", MaxLeases: 2, Healthy: true})
	held, released := w.acquire(), w.acquire()
	w.crash(time.Hour)
	renewal, err := w.renew(held, time.Hour)
	w.must(err)
	w.assertEqual("healthy", true, renewal.Healthy)
	w.release(released.ID)
	if _, err := w.Acquire(t.Context(), request()); !errors.Is(err, lease.ErrFleetUnknown) {
		t.Errorf("acquire: %v, want ErrFleetUnknown", err)
	}
	w.restart(0)
	w.advance(59 * time.Minute)
	if all := w.list(); len(all) != 1 || all[0].ID != held.ID {
		t.Errorf("leases are %+v, want only %s", all, held.ID)
	}
}
