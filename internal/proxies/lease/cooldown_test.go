package lease_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease"
)

// assertCooldown fails the test unless the only proxy of w is unavailable for a target for exactly d.
func assertCooldown(w *fixture, d time.Duration, name string) {
	w.t.Helper()
	w.advance(d - time.Nanosecond)
	w.refused(target(name))
	w.advance(time.Nanosecond)
	w.release(w.acquire(target(name)).ID)
}

func TestRateLimit(t *testing.T) {
	limited := func(retry time.Duration) lease.Report {
		return lease.Report{Result: lease.ResultRateLimited, RetryAfter: retry}
	}
	t.Run("lasts 30 seconds, or as long as the target says", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		l := w.acquire(target("shop"), ttl(time.Hour))
		w.report(l, limited(0))
		want := []lease.Cooldown{{Target: "shop", Result: lease.ResultRateLimited, Until: start.Add(30 * time.Second)}}
		w.assertEqual("cooldowns", want, w.facts("a").Cooldowns)
		assertCooldown(w, 30*time.Second, "shop")
		w.report(l, limited(7*time.Second))
		assertCooldown(w, 7*time.Second, "shop")
		w.assertEqual("cooldowns", 0, len(w.facts("a").Cooldowns))
	})
	t.Run("that is shorter does not end a longer one", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		l := w.acquire(target("shop"))
		w.report(l, limited(50*time.Second))
		w.report(l, limited(time.Second))
		assertCooldown(w, 50*time.Second, "shop")
	})
	t.Run("needs no trial", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		w.report(w.acquire(target("shop")), limited(0))
		w.advance(30 * time.Second)
		for _, l := range w.grant(target("shop"), count(2, 0)).Leases {
			w.assertEqual("trial", false, l.Trial)
		}
	})
	t.Run("of a banned proxy keeps its strikes", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		l := w.acquire(target("shop"))
		w.reportBan(l)
		w.report(l, limited(time.Hour))
		want := []lease.Cooldown{{Target: "shop", Result: lease.ResultBanned, Until: start.Add(time.Hour), Strikes: 1}}
		w.assertEqual("cooldowns", want, w.facts("a").Cooldowns)
	})
}

func TestBan(t *testing.T) {
	t.Run("lasts ten minutes, twice as long each time, a day at most", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		want := 10 * time.Minute
		for strike := 1; strike <= 10; strike++ {
			l := w.acquire(target("shop"))
			w.reportBan(l)
			w.release(l.ID)
			w.assertEqual("strikes", strike, w.facts("a").Cooldowns[0].Strikes)
			assertCooldown(w, want, "shop")
			want = min(2*want, 24*time.Hour)
		}
	})
	t.Run("has a jitter of up to 20 percent", func(t *testing.T) {
		for jitter, want := range map[float64]time.Duration{-1: 4 * time.Minute, 0.5: 5*time.Minute + 30*time.Second} {
			w := newFixtureWith(t, lease.Options{Jitter: func() float64 { return jitter }, Ban: 5 * time.Minute}, candidate("a"))
			w.reportBan(w.acquire(target("shop")))
			assertCooldown(w, want, "shop")
		}
	})
	t.Run("is not extended by reports from earlier leases", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		early := w.grant(target("shop"), count(3, 0), ttl(time.Hour)).Leases
		for _, l := range early[:2] {
			w.reportBan(l)
			w.advance(time.Minute)
		}
		assertCooldown(w, 8*time.Minute, "shop")
		w.reportBan(early[2]) // a late report from before the ban
		w.release(w.acquire(target("shop")).ID)
		w.assertEqual("strikes", 1, w.facts("a").Cooldowns[0].Strikes)
	})
	t.Run("follows a rate limit at once", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		l := w.acquire(target("shop"))
		w.report(l, lease.Report{Result: lease.ResultRateLimited, RetryAfter: 2 * time.Second})
		w.reportBan(l)
		assertCooldown(w, 10*time.Minute, "shop")
	})
}

func TestReport(t *testing.T) {
	tests := []struct {
		name                string
		leaseTarget, report string
		result              lease.Result
		blocked, allowed    string
	}{
		{"the report's target goes first", "shop", "api", lease.ResultBanned, "api", "shop"},
		{"then the lease's", "shop", "", lease.ResultRateLimited, "shop", ""},
		{"then the pool of leases without target", "", "", lease.ResultBanned, "", "shop"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := newFixture(t, candidate("a"))
			w.report(w.acquire(target(tt.leaseTarget)), lease.Report{Result: tt.result, Target: tt.report})
			w.acquire(target(tt.allowed))
			w.refused(target(tt.blocked))
		})
	}
	t.Run("ok starts no cooldown", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		w.report(w.acquire(), lease.Report{Result: lease.ResultOK})
		w.acquire()
	})
	t.Run("a late one counts for ten minutes", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		l := w.acquire(target("shop"))
		w.advance(11*time.Minute - time.Nanosecond)
		w.reportBan(l)
		w.refused(target("shop"))
		w.advance(time.Nanosecond)
		if err := w.Report(t.Context(), l.ID, anyClient, lease.Report{Result: lease.ResultOK}); !errors.Is(err, lease.ErrUnknown) {
			t.Errorf("report: %v", err)
		}
	})
	t.Run("another client's report is rejected", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		l := w.acquire()
		err := w.Report(t.Context(), l.ID, func(c string) bool { return c != "crawler" }, lease.Report{Result: lease.ResultBanned})
		if !errors.Is(err, lease.ErrUnknown) {
			t.Errorf("report: %v", err)
		}
		w.acquire()
	})
	t.Run("a lease may report failures for 64 targets", func(t *testing.T) {
		w := newFixture(t, candidate("a"))
		l := w.acquire()
		for n := range 64 {
			w.report(l, lease.Report{Result: lease.ResultBanned, Target: fmt.Sprint(n)})
		}
		w.restart(0)
		bad := lease.Report{Result: lease.ResultRateLimited, Target: "64"}
		if err := w.Report(t.Context(), l.ID, anyClient, bad); !errors.Is(err, lease.ErrTooManyTargets) {
			t.Errorf("report on another one: %v", err)
		}
		w.acquire(target("64"))
		w.report(l, lease.Report{Result: lease.ResultRateLimited, Target: "63"})
		w.report(l, lease.Report{Result: lease.ResultOK, Target: "64"})
	})
}

func TestManualCooldowns(t *testing.T) {
	w := newFixture(t, candidate("a"))
	got, err := w.StartCooldown(t.Context(), "uid-a", "shop", time.Hour, "ann")
	w.must(err)
	want := lease.Cooldown{Target: "shop", Result: lease.ResultRateLimited, Until: start.Add(time.Hour), SetBy: "ann"}
	w.assertEqual("cooldown", want, got)
	_, err = w.StartCooldown(t.Context(), "uid-a", "", 2*time.Hour, "ann")
	w.must(err)
	w.restart(0)
	w.assertEqual("cooldowns", []lease.Cooldown{want, {Result: lease.ResultRateLimited, Until: start.Add(2 * time.Hour), SetBy: "ann"}}, w.facts("a").Cooldowns)
	shop, other := "shop", "other"
	w.must(w.Clear(t.Context(), "uid-a", &other))
	w.refused(target("shop"))
	c := w.wait(target("shop"))
	w.must(w.Clear(t.Context(), "uid-a", &shop))
	c.granted()
	w.refused()
	w.must(w.Clear(t.Context(), "uid-a", nil))
	w.acquire()
	w.restart(0)
	w.assertEqual("cooldowns", 0, len(w.facts("a").Cooldowns))
}

func TestACooldownNamesWhoSetItsEnd(t *testing.T) {
	w := newFixture(t, candidate("a", exitIP(bannedIP)))
	l := w.acquire(target("shop"))
	byAnn, err := w.StartCooldown(t.Context(), "uid-a", "shop", time.Hour, "ann")
	w.must(err)

	running, err := w.StartCooldown(t.Context(), "uid-a", "shop", time.Minute, "bob")
	w.assertEqual("refused", true, errors.Is(err, lease.ErrLongerCooldown))
	w.assertEqual("running cooldown", byAnn, running)

	w.report(l, lease.Report{Result: lease.ResultRateLimited, RetryAfter: time.Minute})
	w.wantCooldowns("a", byAnn)

	// The next proxy at the address inherits the name with the cooldown.
	w.Put(candidate("b", exitIP(bannedIP)))
	w.wantCooldowns("b", byAnn)

	w.report(l, lease.Report{Result: lease.ResultRateLimited, RetryAfter: 2 * time.Hour})
	w.wantCooldowns("a", lease.Cooldown{Target: "shop", Result: lease.ResultRateLimited, Until: start.Add(2 * time.Hour)})
}
