package lease_test

import (
	"fmt"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease"
)

// The number of cooldowns that reports can create on one proxy is limited.
func TestCooldownLimitPerProxy(t *testing.T) {
	coolDown := func(w *fixture, n int) {
		w.t.Helper()
		_, err := w.StartCooldown(w.t.Context(), "uid-a", fmt.Sprint("host", n), time.Duration(n)*time.Minute, "ann")
		w.must(err)
	}
	t.Run("beyond 1,000 the earliest to end is evicted, and active bans last", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(2000)))
		w.reportBan(w.acquire(target("tried"), ttl(time.Hour)))
		w.advance(lease.DefaultBan) // the ban now awaits its trial for up to a day
		w.reportBan(w.acquire(target("shop"), ttl(time.Hour)))
		for n := 1; n <= 1100; n++ {
			coolDown(w, n)
		}
		w.assertEqual("cooldowns", 1000, len(w.facts("a").Cooldowns))
		w.assertEqual("kept", 1000, len(w.journal.recordsOf('c')))
		w.refused(target("shop"))
		w.acquire(target("host101"))
		w.acquire(target("host102"))
		w.refused(target("host103"))
		w.assertEqual("trial", true, w.acquire(target("tried")).Trial)
		w.assertEqual("inconsistencies", []string(nil), w.Inconsistencies())
	})
	t.Run("a new ban is recorded even at the limit", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(2000)))
		for n := range 16 * 64 {
			w.advance(100 * time.Millisecond)
			if n%64 == 0 {
				w.acquire(ttl(time.Hour))
			}
			l := lease.Lease{ID: fmt.Sprintf("lease-%d", n/64+1)}
			w.report(l, lease.Report{Result: lease.ResultBanned, Target: fmt.Sprint("host", n)})
		}
		w.assertEqual("cooldowns", 1000, len(w.facts("a").Cooldowns))
		w.acquire(target("host0"))
		w.refused(target("host1023"))
		w.assertEqual("inconsistencies", []string(nil), w.Inconsistencies())
	})
	t.Run("a request waiting for an evicted cooldown is served", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		for n := 1; n <= 1000; n++ {
			coolDown(w, n)
		}
		c := w.wait(target("host1"))
		coolDown(w, 1001)
		c.granted()
	})
}
