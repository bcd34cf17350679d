package workflows_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
)

func TestLongWaitNeitherRetriesNorTimesOut(t *testing.T) {
	var heartbeats []time.Duration

	env := environment()
	env.RegisterActivityWithOptions(func(ctx context.Context, _ string) (wire.StillWaiting, error) {
		heartbeats = append(heartbeats, activity.GetInfo(ctx).HeartbeatTimeout)

		return wire.StillWaiting{For: "a lease", After: 10 * time.Minute}, nil
	}, activity.RegisterOptions{Name: "wait"})

	env.ExecuteWorkflow(func(ctx workflow.Context) error {
		const limit = 28 * time.Minute

		began := workflow.Now(ctx)
		ctx = workflow.WithActivityOptions(ctx, workflow.ActivityOptions{ScheduleToCloseTimeout: limit, HeartbeatTimeout: time.Minute})
		err := loop.Poll[bool](ctx, "wait", "", began).Get(ctx, nil)

		if took := workflow.Now(ctx).Sub(began); !temporal.IsCanceledError(err) || took != limit {
			t.Errorf("the wait ended after %s with %v, want a cancellation after %s", took, err, limit)
		}

		return nil
	})

	if want := []time.Duration{time.Minute, time.Minute, 6 * time.Minute}; !slices.Equal(heartbeats, want) {
		t.Errorf("heartbeat timeouts = %v, want %v", heartbeats, want)
	}
}
