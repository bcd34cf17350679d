package worker

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"go.temporal.io/sdk/interceptor"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/testsuite"
	sdkworker "go.temporal.io/sdk/worker"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/temporal/conn"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

// wrappers wrap an error in different ways. Most add a secret to its message.
var wrappers = []func(error) error{
	func(err error) error { return fmt.Errorf("dial https://bob:c4nary@10.0.0.1: %w", err) },
	func(err error) error { return fmt.Errorf("Authorization: Bearer c4nary0123456789: %w", err) },
	func(err error) error { return errors.Join(errors.New("proxy http://c4nary@h"), err) },
	func(err error) error { return errors.Join(err, errors.New("Proxy-Authorization: Basic YzRuYXJ5OnB3")) },
	func(err error) error { return &customWrapper{err} },
	func(err error) error { return fmt.Errorf("%w: %w", err, context.DeadlineExceeded) },
}

type customWrapper struct{ err error }

func (a *customWrapper) Error() string { return "around " + a.err.Error() }
func (a *customWrapper) Unwrap() error { return a.err }

// TestFailures checks that the failure for a wrapped error has the type, retryability and delay of its class,
// and contains no secret.
func TestFailures(t *testing.T) {
	classes := []struct {
		err       error
		kind      string
		retryable bool
		after     time.Duration
	}{
		{provider.ErrNotFound, wire.FailureNotFound, false, 0},
		{provider.ErrTransient, wire.FailureTransient, true, 0},
		{provider.ErrQuotaExceeded, wire.FailureQuota, true, 5 * time.Minute},
		{provider.ErrPermanent, wire.FailurePermanent, false, 0},
		{provider.ErrBusy, wire.FailureBusy, true, 2 * time.Second},
		{errors.Join(provider.ErrInsertFailed, provider.ErrQuotaExceeded), "InsertQuotaExceeded", false, 5 * time.Minute},
		{provider.ErrInsertFailed, "InsertTransient", false, 0},
		{outcome.ErrSuperseded, wire.FailureSuperseded, false, 0},
		{&outcome.NotYet{After: 7 * time.Second, What: "x"}, wire.FailureNotYet, true, 7 * time.Second},
		{&outcome.Failing{Err: errors.New("x")}, wire.FailureTransient, false, 0},
		{errors.New("of no class"), wire.FailureTransient, true, 0},
	}
	const seed = 1
	rng := rand.New(rand.NewPCG(seed, 0)) // #nosec G404 -- a test
	for range 200 {
		class := classes[rng.IntN(len(classes))]
		err := class.err
		for range rng.IntN(30) {
			err = wrappers[rng.IntN(len(wrappers))](err)
		}
		failed := activityFailure(t, err)
		var app *temporal.ApplicationError
		if !errors.As(failed, &app) {
			t.Fatalf("seed %d: %v became %v", seed, err, failed)
		}
		if app.Type() != class.kind || app.NonRetryable() == class.retryable || app.NextRetryDelay() != class.after {
			t.Fatalf("seed %d: %v became type %s, non-retryable %v, delay %s; want %+v", seed, err, app.Type(), app.NonRetryable(), app.NextRetryDelay(), class)
		}
		if text := app.Message(); strings.Contains(text, "c4nary") || strings.Contains(text, "YzRuYXJ5") || len(text) > 4096 {
			t.Fatalf("seed %d: the message is %q", seed, text)
		}
	}
}

// activityFailure returns the Temporal failure of an activity that returns err.
func activityFailure(t *testing.T, err error) error {
	t.Helper()
	var suite testsuite.WorkflowTestSuite
	env := suite.NewTestActivityEnvironment()
	env.SetWorkerOptions(sdkworker.Options{Interceptors: []interceptor.WorkerInterceptor{conn.Failures(classify)}})
	activity := func(context.Context) error { return err }
	env.RegisterActivity(activity)
	_, failed := env.ExecuteActivity(activity)
	if failed == nil {
		t.Fatalf("the activity did not fail with %v", err)
	}
	return failed
}
