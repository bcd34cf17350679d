package lease_test

import (
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease"
)

func TestQuota(t *testing.T) {
	three := quota(lease.Quota{Leases: 3})
	leases := lease.QuotaError{What: "leases", Limit: 3}
	t.Run("bounds the leases of one client", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		w.acquire(byClient("other"))
		held := w.grant(three, count(2, 0)).Leases
		w.assertEqual("refusal", leases, *refusal[*lease.QuotaError](w, three, count(2, 0)))
		w.acquire(three)
		w.assertEqual("refusal", leases, *refusal[*lease.QuotaError](w, three))
		w.acquire(byClient("other"), three)
		w.release(held[0].ID)
		w.acquire(three)
		w.restart(0)
		w.assertEqual("refusal", leases, *refusal[*lease.QuotaError](w, three))
		w.advance(time.Minute)
		w.grant(three, count(3, 0))
	})
	t.Run("gives a batch as many as it allows, if that is enough", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		w.acquire(three)
		w.assertEqual("refusal", leases, *refusal[*lease.QuotaError](w, three, count(4, 3)))
		w.assertEqual("granted", 2, len(w.grant(three, count(4, 1)).Leases))
	})
	t.Run("counts what its waiting requests ask for", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(1)))
		w.acquire(three)
		batch := w.wait(three, count(2, 0))
		w.assertEqual("refusal", leases, *refusal[*lease.QuotaError](w, three))
		batch.cancel()
		batch.awaitResult()
		w.wait(three)
	})
	t.Run("bounds the waiting requests", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(1)))
		two := quota(lease.Quota{Waiting: 2})
		l := w.acquire(two)
		first := w.wait(two)
		w.wait(two, target("shop"))
		got := refusal[*lease.QuotaError](w, two, waiting(time.Minute))
		w.assertEqual("refusal", lease.QuotaError{What: "waiting requests", Limit: 2}, *got)
		w.refused(two) // the quota applies only to requests that wait
		other := w.wait(two, byClient("other"))
		other.cancel()
		other.awaitResult()
		w.release(l.ID)
		first.granted()
		w.wait(two)
	})
}
