package probe_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"example.com/fairlead/internal/proxies/probe"
)

func TestInconclusiveProbeOfANewProxyIsExplained(t *testing.T) {
	for _, v := range []probe.Verdict{probe.Blocked, probe.TargetDown, probe.ExitUnknown, probe.Auth} {
		f := &fleet{targets: []probe.Target{target("a")}, results: map[string]probe.Result{"a": {Verdict: v, Message: "why"}}}
		run(t, f, func(t *testing.T) {
			after(10 * time.Second)
			want(t, f, "once", v)
			if got := f.reported[0]; !got.Inconclusive || got.Message != "why" {
				t.Errorf("got %+v", got)
			}
		})
	}
}

func TestWarningOfAPreviousLeaderIsCleared(t *testing.T) {
	a := target("a", published(true))
	a.Published.Verdict = probe.TargetDown
	f := &fleet{targets: []probe.Target{a}, results: map[string]probe.Result{"a": good}}
	run(t, f, func(t *testing.T) {
		after(time.Minute)
		want(t, f, "the target is back", probe.Healthy)
	})
}

func TestRequestedProbeConfirmsAFailureQuickly(t *testing.T) {
	f := &fleet{targets: []probe.Target{target("a", published(true))}, results: map[string]probe.Result{"a": dead}}
	run(t, f, func(t *testing.T) {
		f.set(func() { f.targets[0].Requested = "now" })
		after(3 * time.Second)
		want(t, f, "three probes, a second apart", probe.Dead)
		after(20 * time.Second)
		if n := f.probed("a"); n != 3 {
			t.Errorf("%d probes, want 3", n)
		}
	})
}

func TestSilentProxiesAndHungReportsDelayNoVerdict(t *testing.T) {
	f := &fleet{}
	for i := range 100 {
		f.targets = append(f.targets, target(fmt.Sprint(i), published(true)))
	}
	synctest.Test(t, func(t *testing.T) {
		engine := probe.New(probe.Options{
			Targets: f.Targets, Workers: 100, Jitter: func() float64 { return 0.999 },
			Report: func(ctx context.Context, _ probe.Transition) error { <-ctx.Done(); return ctx.Err() },
			Probe: func(ctx context.Context, _ probe.Target) probe.Result {
				select {
				case <-time.After(probe.DefaultTimeout):
				case <-ctx.Done():
				}
				return dead
			},
		})
		go engine.Run(t.Context())
		after(probe.DefaultFailureThreshold * probe.DefaultInterval)
		for _, target := range f.targets {
			if got, ok := engine.Latest(target); !ok || got.Healthy {
				t.Fatalf("%s is not unhealthy after interval × threshold: %+v", target, got)
			}
		}
	})
}

func TestBootingInstanceIsNotDeadDuringItsGracePeriod(t *testing.T) {
	f := &fleet{results: map[string]probe.Result{"a": dead}}
	run(t, f, func(t *testing.T) {
		f.set(func() {
			f.targets = []probe.Target{target("a", func(t *probe.Target) { t.GraceUntil = time.Now().Add(5 * time.Minute) })}
		})
		after(5*time.Minute + 59*time.Second)
		want(t, f, "failures count only after the grace period")
		after(3 * time.Second)
		want(t, f, "three have counted", probe.Dead)
	})
}

func TestDeferredTargetIsReportedOnceItsWorkflowRuns(t *testing.T) {
	a := target("a", func(t *probe.Target) { t.Bulk, t.Deferred = true, true })
	f := &fleet{targets: []probe.Target{a}, results: map[string]probe.Result{"a": good}}
	run(t, f, func(t *testing.T) {
		after(61 * time.Second)
		want(t, f, "a report would start the workflow")
		f.set(func() { f.targets[0].Deferred = false })
		after(time.Second)
		want(t, f, "without waiting for the next probe", probe.Healthy)
	})
}
