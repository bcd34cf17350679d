package addon

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/testsuite"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

// A panic fails the workflow task, not the workflow.
func TestRunBelowTheOldestVersionWaitsForItsRestart(t *testing.T) {
	const want = "the worker restarts such a run from the object's status"

	for _, name := range append(wire.AddonOperations(), wire.WorkflowAddon) {
		o := newFake()
		env := environment()
		o.register(env)

		if in := (Input{Addon: ref, Version: Oldest - 1}); name == wire.WorkflowAddon {
			env.ExecuteWorkflow(Workflow, in)
		} else {
			env.ExecuteWorkflow(name, operation.Handover[handover]{Run: handover{Input: in}})
		}

		panicked, ok := errors.AsType[*temporal.PanicError](env.GetWorkflowError())
		if !ok || !strings.Contains(panicked.Error(), want) || len(o.calls) > 0 {
			t.Errorf("%s ended with %v after the activities %q, want none and a panic with %q", name, env.GetWorkflowError(), o.calls, want)
		}
	}
}

func TestRunWithAHeldPlanUpgradesAtItsNextReconcile(t *testing.T) {
	o := newFake()
	o.holds = wire.AddonHolds{Addon: ref, Follow: wire.AddonHold{Reason: "Follow"}}

	next := o.runInput(t, Input{Addon: ref, Version: Oldest}, func(env *testsuite.TestWorkflowEnvironment) {
		env.OnGetVersion(fmt.Sprintf("plan-%d-1", Oldest+1), workflow.DefaultVersion, 1).Return(workflow.DefaultVersion)
		env.RegisterDelayedCallback(func() { env.SignalWorkflow(wire.SignalSync, wire.SyncInput{Who: "ann"}) }, time.Second)
	})
	if o.live != "v1" || next.State.Version != Version {
		t.Errorf("%q was synced with version %d, want v1 and %d", o.live, next.State.Version, Version)
	}
}
