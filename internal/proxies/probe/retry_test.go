package probe_test

import (
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/probe"
)

func daily(t *probe.Target) { t.Check.Interval = day }

func TestRarelyProbedProxyReturnsSoonAfterAShortOutage(t *testing.T) {
	for successes, within := range map[int]time.Duration{1: 20 * time.Second, 3: 80 * time.Second} {
		a := target("a", published(true), daily)
		a.Check.SuccessThreshold = successes
		f := &fleet{targets: []probe.Target{a}, results: map[string]probe.Result{"a": dead}}

		run(t, f, func(t *testing.T) {
			f.set(func() { f.targets[0].Requested = "now" })
			after(15 * time.Second)
			want(t, f, "during the outage", probe.Dead)

			f.set(func() {
				f.results["a"] = good
				f.targets[0].Published.Healthy = false
			})
			after(within)
			want(t, f, "after the outage", probe.Healthy)

			f.set(func() { f.targets[0].Published.Healthy = true })
			probes := f.probed("a")
			after(time.Hour)

			if n := f.probed("a") - probes; n != 0 {
				t.Errorf("%d probes in the hour after the recovery, want 0", n)
			}
		})
	}
}

func TestRarelyProbedProxyThatStaysUnusableIsRetriedWithABackoff(t *testing.T) {
	for name, tt := range map[string]struct {
		target probe.Target
		result probe.Result
		want   int
	}{
		"unhealthy before a restart": {target("a", published(false), daily), dead, 12},
		"new, and inconclusive":      {target("a", daily), probe.Result{Verdict: probe.TargetDown}, 16},
	} {
		f := &fleet{targets: []probe.Target{tt.target}, results: map[string]probe.Result{"a": tt.result}}

		run(t, f, func(t *testing.T) {
			after(2 * time.Hour)

			if n := f.probed("a"); n != tt.want {
				t.Errorf("%s: %d probes in 2 hours, want %d", name, n, tt.want)
			}
		})
	}
}

func TestRetriesComeWhenTheStatusSays(t *testing.T) {
	f := &fleet{targets: []probe.Target{target("a", published(false), daily)}, results: map[string]probe.Result{"a": dead}}

	run(t, f, func(t *testing.T) {
		since := time.Now().Add(-100 * time.Second)
		f.set(func() { f.targets[0].Published.Since = since })

		// A start probes the proxy once more.
		after(time.Minute)

		for range 7 {
			probes := f.probed("a")

			after(time.Until(probe.NextRetry(since, time.Now(), day)) - time.Second)
			early := f.probed("a") - probes

			after(2 * time.Second)

			if n := f.probed("a") - probes; early != 0 || n != 1 {
				t.Errorf("%s after the failure: %d probes, of which %d were early, want one on time", time.Since(since), n, early)
			}
		}
	})
}
