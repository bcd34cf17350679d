package proxy

import (
	"slices"
	"testing"
	"time"

	"go.temporal.io/sdk/testsuite"

	"example.com/fairlead/temporal/wire"
)

// withBrokenPlace returns a fake in which every call to the place "broken" fails.
func withBrokenPlace(class string, places ...string) *fake {
	o := newFake()
	o.claim.Places, o.claim.Prepare = places, true
	o.fail = func(name string) error {
		if in := o.inputs[name]; len(in) > 0 && in[len(in)-1].Entry.Place == "broken" {
			return failure(class, true)
		}
		return nil
	}
	return o
}

// signalOnce sends a signal, and cancels a run that is still busy an hour later.
func signalOnce(signal string) func(*testsuite.TestWorkflowEnvironment) {
	return func(env *testsuite.TestWorkflowEnvironment) {
		env.RegisterDelayedCallback(func() { env.SignalWorkflow(signal, nil) }, time.Minute)
		env.RegisterDelayedCallback(env.CancelWorkflow, time.Hour)
	}
}

func (o *fake) expectRunningIn(t *testing.T, place string) {
	t.Helper()
	if s := o.claim.Stored; s.Host == "" || len(s.Ledger) != 1 || s.Ledger[0].Place != place {
		t.Errorf("status = %+v, want one instance in %s", s, place)
	}
}

func TestMistypedPlaceCanBeCorrected(t *testing.T) {
	o := withBrokenPlace(wire.FailurePermanent, "broken")
	state := o.runOnce(t, nil, nil)
	o.claim.Places, o.claim.Inputs = []string{"good"}, "in2"
	o.runOnce(t, state, signalOnce(wire.SignalChanged))
	o.expectRunningIn(t, "good")
}

func TestUnreachablePlaceIsSkipped(t *testing.T) {
	o := withBrokenPlace(wire.FailureTransient, "broken", "good")
	o.runOnce(t, nil, signalOnce(wire.SignalChanged))
	o.expectRunningIn(t, "good")
}

func TestOnlyAnUnusedEntryIsRemovedWithoutTheProvider(t *testing.T) {
	for name, tt := range map[string]struct {
		failing                         string
		replaced, otherWriter, expected bool
	}{
		"unused":              {failing: wire.ActivityPrepare},
		"create was sent":     {failing: wire.ActivityCreate, expected: true},
		"inherited resources": {failing: wire.ActivityPrepare, replaced: true, expected: true},
		"another writer":      {failing: wire.ActivityPrepare, otherWriter: true, expected: true},
	} {
		o := newFake()
		o.claim.Prepare, o.retains = true, true
		var state *State
		if tt.replaced {
			state = o.runOnce(t, nil, nil)
			o.claim.Hash, o.claim.Inputs = "v1:bb", "in2"
		}
		failActivities(map[string]error{tt.failing: failure(wire.FailurePermanent, true)})(o)
		state = o.runOnce(t, state, signalOnce(wire.SignalChanged))
		if tt.otherWriter {
			o.claim.Stored.Sequence++
		}
		o.claim.Deleting = true
		o.runOnce(t, state, signalOnce(wire.SignalChanged))
		if !o.released || slices.Contains(o.calls, wire.ActivityDelete) != tt.expected {
			t.Errorf("%s: calls = %v, want a Delete: %t", name, o.calls, tt.expected)
		}
	}
}

// Changed provider settings may name a new base image, which cannot be uploaded within Create's time limit of
// one minute.
func TestRestartPreparesAgainAfterASettingsChange(t *testing.T) {
	o := newFake()
	o.claim.Prepare = true
	state := o.runOnce(t, nil, nil)
	o.instance.State, o.claim.ProviderConfig = wire.StateHalted, "new image"
	o.fail = func(name string) error {
		if name == wire.ActivityCreate {
			o.instance.State = wire.StateRunning
		}
		return nil
	}
	o.runOnce(t, state, signalOnce(wire.SignalObserved))
	if !slices.Contains(o.calls, wire.ActivityPrepare) {
		t.Errorf("calls = %v", o.calls)
	}
}

func TestUnhealthyAfterWaitsForAnUnreachableHost(t *testing.T) {
	w := newProxyWorld().withInstance(wire.StateRunning).healthy(false).published().with(func(s *State, c *wire.Claim) {
		c.UnhealthyAfter, c.Rolling = time.Minute, true
		s.DeadSince = now.Add(-time.Hour)
		s.Recheck = true
		s.LastFailure = &CallFailure{Type: wire.FailureTransient}
	}).published()
	if next := Next(w.state, w.claim, now); next.Kind != Get {
		t.Errorf("next step = %s, want Get", next.Kind)
	}
}
