package lease_test

import (
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease"
)

// banAndWaitForTrial bans the only proxy of w for the target "shop", and advances the clock past the cooldown.
func banAndWaitForTrial(w *fixture) {
	w.t.Helper()
	l := w.acquire(target("shop"))
	w.reportBan(l)
	w.release(l.ID)
	w.advance(lease.DefaultBan)
}

func TestTrial(t *testing.T) {
	newTrial := func(t *testing.T) *fixture {
		w := newFixture(t, candidate("a"))
		banAndWaitForTrial(w)
		return w
	}
	t.Run("a single lease tests whether a ban is lifted", func(t *testing.T) {
		w := newTrial(t)
		if l := w.acquire(target("shop")); !l.Trial {
			t.Error("the first lease after a ban is not a trial")
		}
		w.assertEqual("refusal", lease.NoMatchError{Considered: 1, InCooldown: 1, RetryAfter: 5 * time.Second}, w.refused(target("shop")))
		if l := w.acquire(target("other")); l.Trial {
			t.Error("a lease for another target is a trial")
		}
		w.assertEqual("trial", true, w.facts("a").Cooldowns[0].Trial)
	})
	t.Run("ok of the trial clears the ban", func(t *testing.T) {
		w := newTrial(t)
		w.report(w.acquire(target("shop")), lease.Report{Result: lease.ResultOK})
		w.assertEqual("cooldowns", 0, len(w.facts("a").Cooldowns))
		if w.acquire(target("shop")).Trial {
			t.Error("a lease is a trial without a ban")
		}
		w.reportBan(w.acquire(target("shop")))
		w.assertEqual("strikes", 1, w.facts("a").Cooldowns[0].Strikes)
	})
	t.Run("ok of any other lease clears nothing", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		before, other := w.acquire(target("shop"), ttl(time.Hour)), w.acquire(target("other"), ttl(time.Hour))
		banAndWaitForTrial(w)
		w.report(before, lease.Report{Result: lease.ResultOK})
		w.report(other, lease.Report{Result: lease.ResultOK, Target: "shop"})
		trial := w.acquire(target("shop"))
		w.report(trial, lease.Report{Result: lease.ResultOK, Target: "other"})
		w.report(before, lease.Report{Result: lease.ResultOK})
		w.refused(target("shop"))
	})
	t.Run("a trial without a report is followed by another", func(t *testing.T) {
		w := newTrial(t)
		w.release(w.acquire(target("shop")).ID)
		silent := w.acquire(target("shop"))
		w.advance(time.Minute)
		if next := w.acquire(target("shop")); !silent.Trial || !next.Trial {
			t.Errorf("trials: %v, then %v", silent.Trial, next.Trial)
		}
		t.Run("and may still report ok", func(t *testing.T) {
			w.report(silent, lease.Report{Result: lease.ResultOK})
			w.acquire(target("shop"))
			w.acquire(target("shop"))
		})
	})
	t.Run("ok after a later ban clears nothing", func(t *testing.T) {
		w := newTrial(t)
		trial := w.acquire(target("shop"))
		w.reportBan(trial)
		w.report(trial, lease.Report{Result: lease.ResultOK})
		w.refused(target("shop"))
		w.assertEqual("strikes", 2, w.facts("a").Cooldowns[0].Strikes)
	})
	limited := func(w *fixture, l lease.Lease) {
		w.report(l, lease.Report{Result: lease.ResultRateLimited, Target: "shop", RetryAfter: time.Minute})
	}
	t.Run("a rate limit during the trial allows no second trial", func(t *testing.T) {
		w := newTrial(t)
		other, trial := w.acquire(ttl(time.Hour)), w.acquire(target("shop"), ttl(time.Hour))
		limited(w, other)
		w.advance(time.Minute)
		w.refused(target("shop"))
		w.report(trial, lease.Report{Result: lease.ResultOK})
		w.assertEqual("trial", false, w.acquire(target("shop")).Trial)
	})
	t.Run("a ban reported by another lease ends the trial", func(t *testing.T) {
		w := newTrial(t)
		other, trial := w.acquire(ttl(time.Hour)), w.acquire(target("shop"), ttl(time.Hour))
		w.report(other, lease.Report{Result: lease.ResultBanned, Target: "shop"})
		w.report(trial, lease.Report{Result: lease.ResultOK})
		w.refused(target("shop"))
		w.advance(2 * lease.DefaultBan)
		w.assertEqual("trial", true, w.acquire(target("shop")).Trial)
	})
	t.Run("ok during a rate limit clears the ban, and leaves the limit", func(t *testing.T) {
		w := newTrial(t)
		trial := w.acquire(target("shop"), ttl(time.Hour))
		limited(w, trial)
		w.report(trial, lease.Report{Result: lease.ResultOK})
		want := []lease.Cooldown{{Target: "shop", Result: lease.ResultRateLimited, Until: w.clock.Now().Add(time.Minute)}}
		w.assertEqual("cooldowns", want, w.facts("a").Cooldowns)
		w.restart(0)
		w.refused(target("shop"))
		w.advance(time.Minute)
		w.assertEqual("trial", false, w.acquire(target("shop")).Trial)
	})
	t.Run("a request waiting for the end of a ban gets the trial", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		w.reportBan(w.acquire(target("shop")))
		w.advance(lease.DefaultBan - time.Second)
		first, second := w.wait(target("shop")), w.wait(target("shop"))
		w.advance(time.Second)
		l := first.granted().Leases[0]
		second.assertWaiting()
		w.report(l, lease.Report{Result: lease.ResultOK})
		second.granted()
	})
	t.Run("a batch gets one trial of a proxy, not many", func(t *testing.T) {
		w := newTrial(t)
		g := w.grant(target("shop"), count(3, 1))
		w.assertEqual("granted", []string{"a"}, proxyNames(g))
		w.refused(target("shop"))
	})
	t.Run("a slot that a batch reserves counts as the trial", func(t *testing.T) {
		w := newTrial(t)
		batch := w.wait(target("shop"), count(2, 0))
		w.refused(target("shop"))
		w.acquire(target("other"))
		w.Put(candidate("b", host("10.0.0.2")))
		for _, l := range batch.granted().Leases {
			w.assertEqual("trial of "+l.Proxy.Key, l.Proxy.Key == "crawl/a", l.Trial)
		}
	})
	t.Run("a batch that gives up lets another one try", func(t *testing.T) {
		w := newTrial(t)
		batch := w.wait(target("shop"), count(2, 0))
		batch.cancel()
		batch.awaitResult()
		w.acquire(target("shop"))
	})
	t.Run("a trial survives a restart", func(t *testing.T) {
		w := newTrial(t)
		trial := w.acquire(target("shop"))
		w.restart(0)
		w.refused(target("shop"))
		w.report(trial, lease.Report{Result: lease.ResultOK})
		w.acquire(target("shop"))
	})
	t.Run("strikes expire after a day without a trial", func(t *testing.T) {
		w := newTrial(t)
		w.advance(24*time.Hour - time.Nanosecond)
		w.assertEqual("strikes", 1, w.facts("a").Cooldowns[0].Strikes)
		w.advance(time.Nanosecond)
		w.assertEqual("cooldowns", 0, len(w.facts("a").Cooldowns))
	})
}

func TestEarlyTrial(t *testing.T) {
	early := func(r *lease.Request) {
		r.Target = "shop"
		r.Only = "uid-a"
		r.Reservation = true
		r.EarlyTrial = true
	}
	newBan := func(t *testing.T) *fixture {
		w := newFixture(t, candidate("a"))
		l := w.acquire(target("shop"))
		w.reportBan(l)
		w.release(l.ID)
		w.advance(time.Second)

		return w
	}

	t.Run("a pass lifts the ban", func(t *testing.T) {
		w := newBan(t)
		trial := w.acquire(early)
		w.assertEqual("trial", true, trial.Trial)
		w.refused(early)
		w.refused(target("shop"))

		w.report(trial, lease.Report{Result: lease.ResultOK})
		w.assertEqual("cooldowns", 0, len(w.facts("a").Cooldowns))
		w.assertEqual("the next lease is a trial", false, w.acquire(target("shop")).Trial)
	})
	t.Run("a failure leaves the deadline and the strikes", func(t *testing.T) {
		w := newBan(t)
		before := w.facts("a").Cooldowns

		// A gateway reports nothing of an early trial that is refused.
		w.release(w.acquire(early).ID)
		w.assertEqual("cooldowns", before, w.facts("a").Cooldowns)
		w.refused(target("shop"))

		w.advance(lease.DefaultBan)
		w.assertEqual("the lease after the deadline is a trial", true, w.acquire(target("shop")).Trial)
	})
	t.Run("a rate limit is not tried early", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		w.report(w.acquire(target("shop")), lease.Report{Result: lease.ResultRateLimited, RetryAfter: time.Minute})
		w.refused(early)
	})
	t.Run("the ban holds if the trial is not granted", func(t *testing.T) {
		w := newBan(t)
		w.Put(candidate("a", unhealthy))
		w.refused(early)
		w.Put(candidate("a"))
		w.refused(target("shop"))
	})
}
