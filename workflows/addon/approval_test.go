package addon

import (
	"strings"
	"testing"
	"time"

	"go.temporal.io/sdk/testsuite"

	"example.com/fairlead/temporal/wire"
)

func TestSyncRequestApprovesPlanShownOnArrival(t *testing.T) {
	requestDuringNewPlan := func(t *testing.T, request func(env *testsuite.TestWorkflowEnvironment)) *fake {
		t.Helper()
		o := newFake()
		o.claim.ManualSync = true
		state := o.runOnce(t, nil, nil)
		o.content = "v2"
		var env *testsuite.TestWorkflowEnvironment
		o.fail = func(name string) error {
			if name == published {
				o.fail = nil
				request(env)
			}
			return nil
		}
		o.runOnce(t, state, func(e *testsuite.TestWorkflowEnvironment) { env = e; wake(e) })
		o.expectPhase(t, wire.AddonOutOfSync)
		if o.live != "" {
			t.Errorf("%s was applied without review", o.live)
		}
		return o
	}
	t.Run("a signal while another plan is published", func(t *testing.T) {
		o := requestDuringNewPlan(t, func(env *testsuite.TestWorkflowEnvironment) {
			env.SignalWorkflow(wire.SignalSync, wire.SyncInput{Who: "ann"})
		})
		if want := "plan-v1-over--0"; o.claim.Approve != want {
			t.Errorf("approved is %q, want %q", o.claim.Approve, want)
		}
	})
	t.Run("a signal before any plan is published", func(t *testing.T) {
		o := newFake()
		o.claim.ManualSync = true
		var env *testsuite.TestWorkflowEnvironment
		o.fail = func(name string) error {
			if name == previewed {
				o.fail = nil
				env.SignalWorkflow(wire.SignalSync, wire.SyncInput{Who: "ann"})
			}
			return nil
		}
		o.runOnce(t, nil, func(e *testsuite.TestWorkflowEnvironment) { env = e })
		o.expectPhase(t, wire.AddonOutOfSync)
		if o.claim.Approve != "" || o.live != "" {
			t.Errorf("approved %q, applied %q", o.claim.Approve, o.live)
		}
	})
}

// approved returns a fake whose first sync was just approved.
func approved(t *testing.T) (*fake, *State) {
	t.Helper()
	o := newFake()
	o.claim.ManualSync = true
	state := o.runOnce(t, nil, nil)
	o.approve(o.claim.Stored.PlanHash, "ann")
	return o, state
}

func TestTheInventoryOfAnApprovedSyncIsPublishedBeforeAnythingIsWritten(t *testing.T) {
	o, state := approved(t)
	o.apply = func(wire.AddonApplyInput) *wire.AddonApplied {
		if got, want := o.claim.Stored.Sets, (wire.AddonSets{Plan: "stored-plan-v1-over--0", Render: "render-v1", Inventory: "before-v1"}); got != want {
			t.Errorf("the object has %+v while objects are written, want %+v", got, want)
		}
		return nil
	}
	o.runOnce(t, state, wake)
	o.expectPhase(t, wire.AddonSynced)
}

func TestLostApprovedPlanIsRecomputed(t *testing.T) {
	o, state := approved(t)
	o.fail = func(name string) error {
		if name == applied+wire.PartAll && o.lost == "" {
			o.lost = o.claim.Stored.Sets.Plan // lose the plan during the apply
		}
		return nil
	}
	o.runOnce(t, state, wake)
	o.expectPhase(t, wire.AddonSynced)
	if last := o.history[len(o.history)-1]; last.Approver.Name != "ann" {
		t.Errorf("last history entry = %+v", last)
	}
}

func TestRetryOfAManualSyncStopsAtThePlan(t *testing.T) {
	o := newFake()
	o.claim.ManualSync = true
	o.fail = unplannable("")
	state := o.runOnce(t, nil, nil)
	o.fail = nil

	o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
		env.RegisterDelayedCallback(func() { env.SignalWorkflow(wire.SignalSync, nil) }, time.Second)
	})
	o.expectPhase(t, wire.AddonOutOfSync)

	if o.requested != wire.NoPlan {
		t.Errorf("the request names plan %q, want %q", o.requested, wire.NoPlan)
	}
}

func TestUpdateThatObjectsIsRejected(t *testing.T) {
	o := newFake()
	o.claim.ManualSync = true

	var rejection error

	o.runOnce(t, o.runOnce(t, nil, nil), func(env *testsuite.TestWorkflowEnvironment) {
		wake(env)
		env.RegisterDelayedCallback(func() {
			env.UpdateWorkflow(wire.UpdateSync, "1", &testsuite.TestUpdateCallback{OnReject: func(err error) { rejection = err }}, map[string]bool{"dryRun": true})
		}, time.Millisecond)
	})
	o.expectPhase(t, wire.AddonOutOfSync)

	if want := "a dry run applies nothing"; rejection == nil || !strings.Contains(rejection.Error(), want) {
		t.Errorf("rejection = %v, want %q", rejection, want)
	}
}

func TestARefreshDuringAnAttemptIsNoRetry(t *testing.T) {
	var env *testsuite.TestWorkflowEnvironment

	o := newFake()
	o.hooks = jobs
	o.hook = func(wire.AddonHookInput) wire.AddonHookResult { return wire.AddonHookResult{Failed: "no"} }
	o.fail = func(name string) error {
		if name == previewed {
			o.fail = nil
			o.claim.Inputs = "refreshed"
			env.SignalWorkflow(wire.SignalChanged, nil)
		}

		return nil
	}

	o.runOnce(t, nil, func(e *testsuite.TestWorkflowEnvironment) { env = e })
	o.expectPhase(t, wire.AddonError)

	if len(o.ran) != 1 {
		t.Errorf("the hook's runs are %v, want one", o.ran)
	}
}
