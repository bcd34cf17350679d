package proxy

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/testsuite"

	"example.com/fairlead/temporal/wire"
)

// startupScenarios cover new instances that do not become Ready.
var startupScenarios = map[string]func(p *player){
	"never-healthy": func(p *player) {
		p.claim.UnhealthyAfter, p.claim.PoolUnproven = time.Second, true
		p.start(nil)
		p.awaitStatus(wire.PhaseProvisioning, wire.ReasonCreated)
		p.signalHealth(false)
		p.awaitStatus(wire.PhaseUnhealthy, wire.ReasonNeverHealthy)
		p.signalHealth(true)
		p.awaitStatus(wire.PhaseReady, wire.ReasonCreated)
	},
	"no-address": func(p *player) {
		w := newProxyWorld().withInstance(wire.StateProvisioning, func(r *Record) { r.Provider, r.BootingSince = p.Name, now })
		p.instance = &wire.Instance{State: wire.StateRunning, Host: "127.64.0.1", Port: 3128}
		failActivities(map[string]error{wire.ActivityAwaitInstance: failure(wire.FailureNotYet, false)})(p.fake)
		p.Start(wire.WorkflowProxy, Input{Proxy: p.ref(), Version: Version, State: &w.state, Dirty: true})
		p.awaitStatus(wire.PhaseWaiting, wire.ReasonNoAddress)
		p.change(failActivities(nil))
		p.makeReady()
	},
}

func TestReplacementStopsWhenNoInstancePassesAProbe(t *testing.T) {
	for name, tt := range map[string]struct {
		poolUnproven, passedOnce bool
		instances                int
	}{
		"a single proxy gets a second instance":            {instances: 2},
		"a pool without a healthy member replaces nothing": {poolUnproven: true, instances: 1},
		"an instance that worked does not count":           {passedOnce: true, instances: 3},
	} {
		o := newFake()
		o.claim.UnhealthyAfter, o.claim.PoolUnproven = 10*time.Minute, tt.poolUnproven
		report := func(state *State, h wire.Health) *State {
			h.Incarnation = newest(o.claim.Stored.Ledger).Incarnation
			return o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
				env.RegisterDelayedCallback(func() { env.SignalWorkflow(wire.SignalHealth, h) }, time.Minute)
			})
		}
		state := o.runOnce(t, nil, nil)
		if tt.passedOnce {
			state = report(state, wire.Health{Healthy: true, Verdict: "healthy"})
		}
		for range 4 {
			state = report(state, wire.Health{Verdict: "dead"})
		}
		o.runOnce(t, nil, nil) // A new workflow, as after a termination, must not resume replacing instances.
		ready := condition(o.claim.Stored.Conditions, wire.ConditionReady)
		if got := len(o.inputs[wire.ActivityCreate]); got != tt.instances || ready.Reason != wire.ReasonNeverHealthy {
			t.Errorf("%s: %d instances and %+v, want %d and NeverHealthy", name, got, ready, tt.instances)
		}
	}
}

func TestInstanceWithoutAnAddressHasADeadline(t *testing.T) {
	for unhealthyAfter, instances := range map[time.Duration]int{0: 1, time.Minute: 2} {
		o := newFake()
		o.claim.UnhealthyAfter, o.booting = unhealthyAfter, true
		o.runOnce(t, nil, func(env *testsuite.TestWorkflowEnvironment) {
			o.fail = func(activity string) error {
				if waits := o.inputs[wire.ActivityAwaitInstance]; activity == wire.ActivityAwaitInstance && o.booting {
					if until := waits[len(waits)-1].Until; until.IsZero() || env.Now().Before(until) {
						return temporal.NewApplicationErrorWithOptions("not yet", wire.FailureNotYet, temporal.ApplicationErrorOptions{NextRetryDelay: 5 * time.Minute})
					}
				}
				return nil
			}
			env.RegisterDelayedCallback(func() {
				if o.claim.Stored.Phase != wire.PhaseProvisioning || len(o.inputs[wire.ActivityDelete]) > 0 {
					t.Errorf("before the deadline: %+v", o.claim.Stored)
				}
			}, 9*time.Minute)
			env.RegisterDelayedCallback(func() {
				ready := condition(o.claim.Stored.Conditions, wire.ConditionReady)
				if got := len(o.inputs[wire.ActivityCreate]); got != instances || ready.Message != "the instance got no address within 10m0s: waiting for DHCP" {
					t.Errorf("%d instances and %+v, want %d and NoAddress", got, ready, instances)
				}
				o.booting, o.instance = false, &wire.Instance{State: wire.StateRunning, Host: "127.64.0.1"}
			}, 42*time.Minute)
		})
		if o.claim.Stored.Host == "" {
			t.Errorf("a late address was not published: %+v", o.claim.Stored)
		}
	}
}

func TestBannedAddressIsNotRetained(t *testing.T) {
	for request, retain := range map[string]bool{"1 slow": true, "bans/1/127.64.0.1 banned": false} {
		w := newProxyWorld().withInstance(wire.StateRunning).with(func(_ *State, c *wire.Claim) { c.Replace = request }).published()
		if got := Next(w.state, w.claim, now); got.Kind != Delete || got.Retain != retain {
			t.Errorf("%s: %s with Retain %v, want Delete with %v", request, got.Kind, got.Retain, retain)
		}
	}
}

func TestBannedAddressIsHeldAwayFromTheReplacement(t *testing.T) {
	w := newProxyWorld().withInstance(wire.StateRunning).with(func(_ *State, c *wire.Claim) {
		c.Replace, c.HoldsAddress = "bans/1/127.64.0.1 banned", true
	}).published()
	if got := Next(w.state, w.claim, now); got.Kind != Delete || !got.Retain {
		t.Errorf("%s with Retain %v, want Delete with true", got.Kind, got.Retain)
	}
}

func TestCreateIsSettledOnlyForTheWorkflowThatSentIt(t *testing.T) {
	for _, terminated := range []bool{false, true} {
		o := newFake()
		state := o.runOnce(t, nil, nil)
		if o.claim.Deleting = true; terminated {
			state = nil
		}
		o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
			env.RegisterDelayedCallback(func() { env.SignalWorkflow(wire.SignalChanged, nil) }, time.Minute)
		})
		var got []bool
		for _, in := range slices.Concat(o.inputs[wire.ActivityCreate], o.inputs[wire.ActivityDelete], o.inputs[wire.ActivityAwaitDeletion]) {
			got = append(got, in.Settled)
		}
		if diff := cmp.Diff([]bool{true, !terminated, !terminated}, got); diff != "" {
			t.Errorf("terminated=%v: %s", terminated, diff)
		}
	}
}
