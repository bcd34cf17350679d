package worker

import (
	"context"
	"errors"
	"testing"

	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/interceptor"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/testsuite"
	sdkworker "go.temporal.io/sdk/worker"

	"example.com/fairlead/temporal/conn"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

// testWorker registers its activities in a test environment.
type testWorker struct {
	sdkworker.Worker

	env *testsuite.TestActivityEnvironment
}

func (w testWorker) RegisterActivityWithOptions(fn any, options activity.RegisterOptions) {
	w.env.RegisterActivityWithOptions(fn, options)
}

// A caller that passes no second argument would take StillWaiting for a step that has succeeded.
func TestAWaitThatItsCallerCannotResumeIsHandedOverByARetry(t *testing.T) {
	t.Parallel()

	stopped := make(chan struct{})
	close(stopped)

	env := new(testsuite.WorkflowTestSuite).NewTestActivityEnvironment()
	env.SetWorkerOptions(sdkworker.Options{Interceptors: []interceptor.WorkerInterceptor{conn.Failures(classify)}})
	env.SetWorkerStopChannel(stopped)

	registerStep(testWorker{env: env}, wire.ActivityAddonHook, func(ctx context.Context, _ wire.AddonHookInput) (wire.AddonHookResult, error) {
		_, done := outcome.BeginWait(ctx, "hook")
		defer done()

		<-ctx.Done()

		return wire.AddonHookResult{}, nil
	}, func(r wire.AddonHookResult) string { return r.Failed })

	_, err := env.ExecuteActivity(wire.ActivityAddonHook, wire.AddonHookInput{})
	if failure, ok := errors.AsType[*temporal.ApplicationError](err); !ok || failure.Type() != wire.FailureNotYet || failure.NonRetryable() {
		t.Errorf("error = %v, want a retryable %s", err, wire.FailureNotYet)
	}
}
