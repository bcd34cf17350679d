//go:build soak

package lease_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease"
)

// The number of a client's ended leases that still accept reports is limited.
func TestSoakEndedLeases(t *testing.T) {
	w := newFixture(t, candidate("a", maxLeases(1_000_000)))
	other := w.acquire(byClient("other"), ttl(100*time.Millisecond))
	var early []lease.Lease
	for n := range 10 {
		early = append(early, w.acquire(ttl(time.Duration(n+1)*100*time.Millisecond)))
	}
	for range 999 {
		w.grant(count(100, 0), ttl(10*time.Second))
	}
	w.grant(count(92, 0), ttl(10*time.Second))
	wantRenewError := func(l lease.Lease, want error) {
		t.Helper()
		if _, err := w.renew(l, 0); !errors.Is(err, want) {
			t.Errorf("renew of %s: %v, want %v", l.ID, err, want)
		}
	}
	w.advance(2 * time.Second)
	wantRenewError(early[0], lease.ErrExpired)
	w.restart(0)
	w.advance(10 * time.Second)
	wantRenewError(early[0], lease.ErrUnknown)
	wantRenewError(early[1], lease.ErrUnknown)
	wantRenewError(early[2], lease.ErrExpired)
	wantRenewError(other, lease.ErrExpired)
	w.assertEqual("inconsistencies", []string(nil), w.Inconsistencies())
	w.assertEqual("kept", 100_001, len(w.journal.recordsOf('l')))
}

// The number of leases stored under one client's idempotency keys is limited.
func TestSoakTooManyKeys(t *testing.T) {
	w := newFixture(t, candidate("a", maxLeases(1_000_000)))
	for n := range 999 {
		w.grant(keyed(fmt.Sprint(n), "body"), count(100, 0))
	}
	w.acquire(keyed("single", "body"))
	w.refusedWith(lease.ErrTooManyKeys, keyed("too many", "body"), count(100, 1))
	w.grant(keyed("others", "body"), count(99, 0))
	w.refusedWith(lease.ErrTooManyKeys, keyed("one more", "body"))
	w.assertEqual("a known one", true, w.grant(keyed("7", "body"), count(100, 0)).Repeated)
	w.grant(keyed("one more", "body"), byClient("other"))
	w.grant()
	w.restart(0)
	w.refusedWith(lease.ErrTooManyKeys, keyed("one more", "body"))
	w.assertEqual("inconsistencies", []string(nil), w.Inconsistencies())
}
