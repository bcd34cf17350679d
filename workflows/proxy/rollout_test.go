package proxy

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.temporal.io/sdk/testsuite"

	"example.com/fairlead/temporal/wire"
)

// rolloutScenarios cover replacement turns, full zones and unresponsive instances.
var rolloutScenarios = map[string]func(p *player){
	"awaits-its-turn": func(p *player) {
		p.claim.Prepare, p.claim.Rolling, p.busy, p.retains = true, true, true, true
		p.start(nil)
		p.makeReady()
		p.change(func(o *fake) { o.claim.Replace, o.claim.ReplaceBy, o.claim.Inputs = "1 slow", "ci", "in2" })
		p.awaitStatus(wire.PhaseReady, wire.ReasonReplacementPending)
		p.change(func(o *fake) { o.busy = false })
		p.makeReady()
	},
	"upgraded-while-idle": func(p *player) {
		w := newProxyWorld().withInstance(wire.StateRunning, func(r *Record) { r.Provider = p.Name }).healthy(true)
		w.claim.Provider = p.Name
		w.state.Version = Oldest
		p.claim.Stored, p.claim.Rolling, p.busy = w.published().state.Stored, true, true
		p.Start(wire.WorkflowProxy, Input{Proxy: p.ref(), Version: Oldest, State: &w.state})
		p.change(func(o *fake) { o.claim.Hash, o.claim.Inputs = "v1:bb", "in2" })
		p.awaitStatus(wire.PhaseReady, wire.ReasonReplacementPending)
		p.change(func(o *fake) { o.claim.Hash, o.claim.Inputs = "v1:aa", "in3" })
		p.awaitStatus(wire.PhaseReady, wire.ReasonCreated)
	},
	"stockout": func(p *player) {
		p.claim.Places, p.claim.Prepare = []string{"a", "b"}, true
		failActivities(map[string]error{wire.ActivityCreate: stockout})(p.fake)
		p.start(nil)
		p.until("both zones were tried", func(o *fake) bool {
			return len(o.inputs[wire.ActivityCreate]) == 2 && o.claim.Stored.Phase == wire.PhaseWaiting
		})
		p.change(func(o *fake) { o.fail, o.claim.Inputs = nil, "in2" })
		p.makeReady()
	},
	"unresponsive": func(p *player) {
		p.claim.UnhealthyAfter, p.claim.Rolling = time.Second, true
		p.start(nil)
		p.makeReady()
		p.signalHealth(false)
		p.makeReady()
	},
}

var stockout = failure(wire.FailureInsertPrefix+wire.FailureQuota, true)

func TestRewordingDoesNotBreakReplay(t *testing.T) {
	original := maps.Clone(wording)
	defer func() { wording = original }()
	for id := range wording {
		wording[id] = "reworded; " + wording[id]
	}
	recordings.ReplayAll(t)
}

func TestLastingStockoutCostsTwelveInsertsPerZoneAndHour(t *testing.T) {
	for _, want := range []map[string]int{{"a": 12}, {"a": 12, "b": 12, "c": 12}} {
		o, got := newFake(), map[string]int{}
		o.claim.Places, o.claim.Prepare = slices.Sorted(maps.Keys(want)), true
		failActivities(map[string]error{wire.ActivityCreate: stockout})(o)
		o.runOnce(t, nil, func(env *testsuite.TestWorkflowEnvironment) {
			env.RegisterDelayedCallback(func() { env.SignalWorkflow(wire.SignalChanged, nil) }, 7*time.Minute)
			env.RegisterDelayedCallback(func() {
				operations := map[[2]int64]bool{}
				for _, in := range o.inputs[wire.ActivityCreate] {
					got[in.Entry.Place]++
					operations[[2]int64{in.Entry.Incarnation, in.Entry.InsertNumber}] = true
				}
				if len(operations) != 12*len(want) || o.claim.Stored.Phase != wire.PhaseWaiting {
					t.Errorf("%d distinct operations in phase %s", len(operations), o.claim.Stored.Phase)
				}
				o.fail = nil
			}, time.Hour-time.Second)
		})
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("inserts (-want +got):\n%s", diff)
		}
		if o.claim.Stored.Host == "" || len(o.claim.Stored.Ledger) != 1 {
			t.Errorf("status after the stockout: %+v", o.claim.Stored)
		}
	}
}

func TestUnhealthyAfter(t *testing.T) {
	for _, tt := range []struct {
		verdict string
		limit   time.Duration
		losses  int
	}{{"dead", 10 * time.Minute, 1}, {"dead", 0, 0}, {"auth", 10 * time.Minute, 0}, {"target-down", 10 * time.Minute, 0}} {
		o := newFake()
		o.claim.UnhealthyAfter, o.claim.Rolling = tt.limit, true
		state := o.runOnce(t, o.runOnce(t, nil, nil), func(env *testsuite.TestWorkflowEnvironment) {
			env.RegisterDelayedCallback(func() { env.SignalWorkflow(wire.SignalHealth, wire.Health{Incarnation: 1, Verdict: tt.verdict}) }, time.Minute)
			env.RegisterDelayedCallback(func() {
				if o.claim.Stored.Phase != wire.PhaseUnhealthy {
					t.Errorf("phase before the limit is %s", o.claim.Stored.Phase)
				}
			}, 10*time.Minute)
		})
		if deletes := len(o.inputs[wire.ActivityDelete]); deletes != tt.losses || len(state.Recreations) != tt.losses || o.instance == nil {
			t.Errorf("%+v: %d deletes, state %+v", tt, deletes, state)
		}
	}
}

func TestDeletionDuringReplacementPurgesRetainedResources(t *testing.T) {
	o := newFake()
	o.retains = true
	state := o.runOnce(t, nil, nil)
	o.instance.State = wire.StateStopped
	o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
		state.Recreations = slices.Repeat([]time.Time{env.Now()}, maxRecreations) // Use up the creation budget, to delay the replacement.
		env.RegisterDelayedCallback(func() { env.SignalWorkflow(wire.SignalObserved, nil) }, time.Minute)
		env.RegisterDelayedCallback(func() {
			o.claim.Deleting = true
			env.SignalWorkflow(wire.SignalChanged, nil)
		}, 2*time.Minute)
	})
	var retained []bool
	for _, in := range o.inputs[wire.ActivityDelete] {
		retained = append(retained, in.Retain)
	}
	if !slices.Equal(retained, []bool{true, false}) || !o.released || slices.Contains(o.calls, wire.ActivityCreate) {
		t.Errorf("deletes retained %v; calls: %v", retained, o.calls)
	}
}
