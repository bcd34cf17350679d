package conn_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"go.temporal.io/sdk/interceptor"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/testsuite"
	sdkworker "go.temporal.io/sdk/worker"

	"example.com/fairlead/temporal/conn"
	"example.com/fairlead/temporal/wire"
)

// canceler cancels each activity's context, as the SDK does on worker shutdown or cancellation, and records the
// activity's error.
type canceler struct {
	interceptor.WorkerInterceptorBase
	cause error
	err   error
}

func (e *canceler) InterceptActivity(_ context.Context, next interceptor.ActivityInboundInterceptor) interceptor.ActivityInboundInterceptor {
	return &canceledActivity{interceptor.ActivityInboundInterceptorBase{Next: next}, e}
}

type canceledActivity struct {
	interceptor.ActivityInboundInterceptorBase
	canceler *canceler
}

func (a *canceledActivity) ExecuteActivity(ctx context.Context, in *interceptor.ExecuteActivityInput) (any, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	cancel(a.canceler.cause)
	result, err := a.Next.ExecuteActivity(ctx, in)
	a.canceler.err = err
	return result, err
}

// Only a requested cancellation leaves the error unclassified, and so unredacted. That is safe because Temporal
// does not store the error text of a cancelled activity.
func TestErrorClassificationOfCanceledActivity(t *testing.T) {
	cutOff := func(ctx context.Context) error {
		<-ctx.Done()
		return fmt.Errorf("GET https://bob:canary@host/%s: %w", strings.Repeat("x", 3_000), ctx.Err())
	}
	tests := map[string]struct {
		cause      error
		activity   func(context.Context) error
		classified bool
	}{
		"the worker stops":                 {cause: errors.New("worker is shutting down"), activity: cutOff, classified: true},
		"the context ends without a cause": {activity: cutOff, classified: true},
		"cancellation was requested":       {cause: temporal.NewCanceledError(), activity: cutOff},
		"CanceledError after a request":    {cause: temporal.NewCanceledError(), activity: func(context.Context) error { return temporal.NewCanceledError() }},
		"CanceledError without a request":  {cause: errors.New("worker is shutting down"), activity: func(context.Context) error { return temporal.NewCanceledError() }, classified: true},
		"another error after a request":    {cause: temporal.NewCanceledError(), activity: func(context.Context) error { return errors.New("https://bob:canary@host") }, classified: true},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			outer := &canceler{cause: tt.cause}
			classify := func(error) conn.Class { return conn.Class{Type: wire.FailureTransient} }
			var suite testsuite.WorkflowTestSuite
			env := suite.NewTestActivityEnvironment()
			env.SetWorkerOptions(sdkworker.Options{Interceptors: []interceptor.WorkerInterceptor{outer, conn.Failures(classify)}})
			env.RegisterActivity(tt.activity)
			if _, err := env.ExecuteActivity(tt.activity); err == nil {
				t.Fatal("the activity succeeded, want an error")
			}
			var app *temporal.ApplicationError
			if got := errors.As(outer.err, &app); got != tt.classified {
				t.Fatalf("classified: %v, as %T", got, outer.err)
			}
			if !tt.classified {
				return
			}
			if text := app.Message(); app.Type() != wire.FailureTransient || strings.Contains(text, "canary") || len(text) > 2100 {
				t.Errorf("type %s, %d bytes: %.80s", app.Type(), len(text), text)
			}
		})
	}
}
