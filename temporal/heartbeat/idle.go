package heartbeat

import (
	"cmp"
	"context"
	"sync"
	"time"

	"go.temporal.io/sdk/activity"

	"example.com/fairlead/temporal/outcome"
)

// idlers maps a workflow's ID to the channel that ends its call of Idle.
var idlers sync.Map

// Idle polls within the first attempt, for a workflow that abandons the activity when a signal arrives. It calls check
// after delay, and then after each delay that check returns, until that is zero. Each check costs one heartbeat, so one
// that may outlast checkTimeout must record its own.
//
// Idle also returns nil if the worker stops, the delay outgrows the timeouts, or a retry has checked once. The workflow
// must then reconcile, and start a new activity. If Idle cannot wait at all, it returns an *outcome.NotYet.
func Idle(ctx context.Context, delay time.Duration, check func() (time.Duration, error)) (err error) {
	info := activity.GetInfo(ctx)
	full := waiting.Add(1) > maxWaiting

	defer waiting.Add(-1)

	// An abandoned attempt would keep its slot until its next heartbeat, so frequent signals could fill the worker.
	replaced := make(chan struct{})
	if previous, ok := idlers.Swap(info.WorkflowExecution.ID, replaced); ok {
		close(previous.(chan struct{}))
	}

	defer idlers.CompareAndDelete(info.WorkflowExecution.ID, replaced)

	if info.Attempt > 1 {
		delay, err = check()
		if err != nil || delay == 0 || !full {
			return err
		}
	}

	if full || !canWait(info, delay) {
		return &outcome.NotYet{After: delay, What: "no change"}
	}

	for err == nil && delay > 0 && canWait(info, delay) {
		select {
		case <-time.After(delay):
			activity.RecordHeartbeat(ctx) // cancels ctx if the attempt was abandoned
		case <-replaced:
			return nil
		case <-activity.GetWorkerStopChannel(ctx):
			return nil
		case <-ctx.Done():
		}

		if ctx.Err() != nil {
			break
		}

		delay, err = check()
	}

	return cmp.Or(ctx.Err(), err)
}
