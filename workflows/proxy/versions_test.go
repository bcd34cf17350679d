package proxy

import (
	"errors"
	"strings"
	"testing"

	"go.temporal.io/sdk/temporal"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

// A panic fails the workflow task, not the workflow.
func TestRunBelowTheOldestVersionWaitsForItsRestart(t *testing.T) {
	const want = "the worker restarts such a run from the object's status"

	for _, name := range append(wire.ProxyOperations(), wire.WorkflowProxy) {
		o := newFake()
		env := environment()
		o.register(env)

		if in := (Input{Proxy: ref, Version: Oldest - 1}); name == wire.WorkflowProxy {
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
