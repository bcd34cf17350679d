package workflows_test

import (
	"cmp"
	"errors"
	"strings"
	"testing"
	"time"

	"go.temporal.io/sdk/interceptor"
	"go.temporal.io/sdk/testsuite"
	"go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/workflows/internal/operation"
)

type handover = operation.Handover[string]

func environment(interceptors ...interceptor.WorkerInterceptor) *testsuite.TestWorkflowEnvironment {
	env := new(testsuite.WorkflowTestSuite).NewTestWorkflowEnvironment()

	return env.SetTestTimeout(time.Minute).SetWorkerOptions(worker.Options{DeadlockDetectionTimeout: time.Minute, Interceptors: interceptors})
}

// runChild runs an operation that ends with result after an hour.
func runChild(t *testing.T, env *testsuite.TestWorkflowEnvironment, result error) (child *operation.Child[string, string], out *handover) {
	t.Helper()

	child = &operation.Child[string, string]{ID: "op", Listen: func(workflow.Selector) {}, Show: func(operation.Progress) {}}

	env.RegisterWorkflowWithOptions(func(ctx workflow.Context, in handover) (handover, error) {
		return in, cmp.Or(workflow.Sleep(ctx, time.Hour), result)
	}, workflow.RegisterOptions{Name: "Op"})
	env.ExecuteWorkflow(func(ctx workflow.Context) error {
		out = child.Execute(ctx, handover{Record: operation.Record{Type: "Op"}})

		return nil
	})

	if err := env.GetWorkflowError(); err != nil {
		t.Fatal(err)
	}

	return child, out
}

func TestUnknownFailureOfAnOperationIsNotATermination(t *testing.T) {
	child, _ := runChild(t, environment(), errors.New("bad input"))

	if want := "workflow op failed: bad input"; !child.Failed || child.Interrupted != want {
		t.Errorf("failed = %t with %q, want %q", child.Failed, child.Interrupted, want)
	}
}

func TestFailureToStartAnOperationIsReported(t *testing.T) {
	child, _ := runChild(t, environment(&unstartable{}), nil)

	if want := "workflow op could not be started: "; !child.Failed || !strings.HasPrefix(child.Interrupted, want) {
		t.Errorf("failed = %t with %q, want %q and the cause", child.Failed, child.Interrupted, want)
	}
}

func TestOperationOutlastsALongHistoryOfItsParent(t *testing.T) {
	for events, want := range map[int]bool{5_000: true, 40_000: false} {
		env := environment()
		env.SetContinueAsNewSuggested(true)
		env.SetCurrentHistoryLength(events)

		if _, out := runChild(t, env, nil); (out != nil) != want {
			t.Errorf("after %d events: completed = %t, want %t", events, out != nil, want)
		}
	}
}

// unstartable gives each child an input that cannot be encoded.
type unstartable struct {
	interceptor.WorkerInterceptorBase
}

type unstartableInbound struct {
	interceptor.WorkflowInboundInterceptor
}

type unstartableOutbound struct {
	interceptor.WorkflowOutboundInterceptor
}

func (*unstartable) InterceptWorkflow(_ workflow.Context, next interceptor.WorkflowInboundInterceptor) interceptor.WorkflowInboundInterceptor {
	return unstartableInbound{next}
}

func (u unstartableInbound) Init(next interceptor.WorkflowOutboundInterceptor) error {
	return u.WorkflowInboundInterceptor.Init(unstartableOutbound{next})
}

func (u unstartableOutbound) ExecuteChildWorkflow(ctx workflow.Context, name string, _ ...any) workflow.ChildWorkflowFuture {
	return u.WorkflowOutboundInterceptor.ExecuteChildWorkflow(ctx, name, make(chan int))
}
