package heartbeat

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/testsuite"
	"go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"
)

func TestIdlePollsInItsFirstAttempt(t *testing.T) {
	const soon = time.Millisecond

	for name, tt := range map[string]struct {
		next   time.Duration
		err    error
		others int32
		// want has the attempt of each check. The third check finds a change.
		want []int32
	}{
		"healthy":                        {next: soon, want: []int32{1, 1, 1}},
		"the delay outgrows the timeout": {next: 3 * time.Hour, want: []int32{1}},
		"a retry checks once":            {next: soon, err: errors.New("unavailable"), want: []int32{1, 2}},
		"a full worker retries":          {next: soon, others: maxWaiting, want: []int32{2, 3, 4}},
	} {
		var got []int32

		waiting.Add(tt.others)
		runIdle(t, nil, func(ctx context.Context) error {
			return Idle(ctx, soon, func() (time.Duration, error) {
				got = append(got, activity.GetInfo(ctx).Attempt)

				switch len(got) {
				case 1:
					return tt.next, tt.err
				case 2:
					return tt.next, nil
				}

				return 0, nil
			})
		})
		waiting.Add(-tt.others)

		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: checks ran in attempts %v, want %v", name, got, tt.want)
		}
	}
}

func TestIdleEndsWhenItsWorkerStops(t *testing.T) {
	stop := make(chan struct{})
	close(stop)

	runIdle(t, stop, func(ctx context.Context) error { return Idle(ctx, time.Hour, nil) })
}

func TestIdleEndsWhenItsWorkflowPollsAgain(t *testing.T) {
	runIdle(t, nil, func(ctx context.Context) error {
		return Idle(ctx, time.Millisecond, func() (time.Duration, error) {
			return time.Hour, Idle(ctx, time.Millisecond, func() (time.Duration, error) { return 0, nil })
		})
	})
}

// runIdle runs poll as an activity, which must succeed.
func runIdle(t *testing.T, stop chan struct{}, poll func(context.Context) error) {
	t.Helper()

	env := new(testsuite.WorkflowTestSuite).NewTestWorkflowEnvironment()
	env.SetTestTimeout(time.Minute).SetWorkerOptions(worker.Options{DeadlockDetectionTimeout: time.Minute})
	env.SetWorkerStopChannel(stop)
	env.RegisterActivityWithOptions(poll, activity.RegisterOptions{Name: "poll"})
	env.ExecuteWorkflow(func(ctx workflow.Context) error {
		options := workflow.ActivityOptions{StartToCloseTimeout: 24 * time.Hour, HeartbeatTimeout: 2 * time.Hour}

		return workflow.ExecuteActivity(workflow.WithActivityOptions(ctx, options), "poll").Get(ctx, nil)
	})

	if err := env.GetWorkflowError(); err != nil {
		t.Error(err)
	}
}
