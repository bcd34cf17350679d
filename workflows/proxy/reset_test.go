package proxy

import (
	"context"
	"testing"
	"time"

	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/converter"
	"go.temporal.io/sdk/testsuite"

	"example.com/fairlead/temporal/wire"
)

// attemptLimit is the longest that an abandoned attempt can run.
const attemptLimit = wire.CreateAttempt + wire.AttemptSlack + time.Second

// A reset replaces a run that may have a Create in progress. The attempt continues, but no run receives its
// result.
func TestReset(t *testing.T) {
	t.Run("a successful Create does not rule out the original run's attempt", func(t *testing.T) {
		o := newFake()
		o.claim.Run = "before"
		o.instance = &wire.Instance{State: wire.StateRunning, Attempt: 1, Run: "after"}
		state := o.runOnce(t, nil, nil)
		if r := state.Ledger[0]; r.AttemptUntil.IsZero() || !r.AttemptUntil.Equal(r.LostUntil) {
			t.Errorf("the entry is %+v, want one with an attempt to wait for", r)
		}
	})
	t.Run("a failed Create does not rule out the original run's attempt", func(t *testing.T) {
		o := newFake()
		o.claim.Run = "before"
		o.fail = func(name string) error {
			if name == wire.ActivityCreate {
				return failure(wire.FailurePermanent, true)
			}
			return nil
		}
		state := o.runOnce(t, nil, nil)
		if r := state.Ledger[0]; r.AttemptUntil.IsZero() {
			t.Errorf("the entry is %+v, want one with an attempt to wait for", r)
		}
	})
	t.Run("a Create that was due is assumed to be running", func(t *testing.T) {
		w := newProxyWorld().withInstance("", func(r *Record) { r.Fresh, r.AttemptUntil = true, now.Add(24*time.Hour) }).with(func(_ *State, c *wire.Claim) { c.Deleting = true }).published()
		w.state.loseAttempts(now)
		if got := Next(w.state, w.claim, now); got.Kind != Delete || !got.Entry.AttemptUntil.Equal(now.Add(attemptLimit)) {
			t.Errorf("step = %+v, want a Delete that waits for an attempt until %s", got, now.Add(attemptLimit))
		}
	})
	t.Run("a deletion waits for the original run's attempt", func(t *testing.T) {
		o := newFake()
		o.claim.Run = "before"
		var waited time.Duration
		o.runOnce(t, nil, func(env *testsuite.TestWorkflowEnvironment) {
			o.fail = func(name string) error {
				if name == wire.ActivityPublish && !o.claim.Deleting { // reset just before the Create
					o.claim.Run, o.claim.Deleting, o.claim.Inputs = "after", true, "in2"

					return env.SignalWorkflowByID(wire.OperationID(wire.ProxyID(ref), wire.WorkflowProxyCreate, 1), wire.SignalChanged, nil)
				}
				return nil
			}
			env.SetOnActivityStartedListener(func(info *activity.Info, _ context.Context, args converter.EncodedValues) {
				var in wire.InstanceInput
				if info.ActivityType.Name == wire.ActivityAwaitDeletion && args.Get(&in) == nil {
					waited = in.Entry.AttemptUntil.Sub(env.Now())
				}
			})
		})
		if !o.released || waited < attemptLimit-2*time.Second || waited > attemptLimit {
			t.Errorf("released %v, after waiting for an attempt for %s, want %s", o.released, waited, attemptLimit)
		}
	})
}
