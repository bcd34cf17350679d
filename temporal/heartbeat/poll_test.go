package heartbeat

import (
	"context"
	"errors"
	"testing"
	"time"

	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/testsuite"
	"go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

func TestHealthyWaitNeedsNoRetry(t *testing.T) {
	for name, tt := range map[string]struct {
		options  workflow.ActivityOptions
		attempts int32
	}{
		"with heartbeats":            {workflow.ActivityOptions{StartToCloseTimeout: time.Hour, HeartbeatTimeout: time.Minute}, 1},
		"as release 0.7.0 schedules": {workflow.ActivityOptions{StartToCloseTimeout: time.Hour}, 3},
		"close to the deadline":      {workflow.ActivityOptions{StartToCloseTimeout: checkTimeout, HeartbeatTimeout: time.Minute}, 3},
	} {
		var checks, attempts int32

		check := func(ctx context.Context) error {
			attempts = activity.GetInfo(ctx).Attempt
			checks++

			if checks < 3 {
				return &outcome.NotYet{After: time.Millisecond}
			}

			return nil
		}

		env := new(testsuite.WorkflowTestSuite).NewTestWorkflowEnvironment()
		env.SetTestTimeout(time.Minute).SetWorkerOptions(worker.Options{DeadlockDetectionTimeout: time.Minute})
		env.RegisterActivityWithOptions(func(ctx context.Context) error { return Poll(ctx, time.Time{}, check) }, activity.RegisterOptions{Name: "wait"})
		env.ExecuteWorkflow(func(ctx workflow.Context) error {
			return workflow.ExecuteActivity(workflow.WithActivityOptions(ctx, tt.options), "wait").Get(ctx, nil)
		})

		if err := env.GetWorkflowError(); err != nil || attempts != tt.attempts {
			t.Errorf("%s: %d attempts (%v), want %d", name, attempts, err, tt.attempts)
		}
	}
}

func TestLongWaitReturnsToItsWorkflow(t *testing.T) {
	var got error

	env := new(testsuite.WorkflowTestSuite).NewTestActivityEnvironment()
	env.RegisterActivityWithOptions(func(ctx context.Context) error {
		got = Poll(ctx, time.Now().Add(-time.Hour), func(context.Context) error { return &outcome.NotYet{After: time.Second, What: "a lease"} })

		return nil
	}, activity.RegisterOptions{Name: "wait"})

	if _, err := env.ExecuteActivity("wait"); err != nil {
		t.Fatal(err)
	}

	want := wire.StillWaiting{For: "a lease", After: slowest}
	if waiting, ok := errors.AsType[*wire.StillWaiting](got); !ok || *waiting != want {
		t.Errorf("error = %#v, want %+v", got, want)
	}
}
