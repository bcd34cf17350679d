package heartbeat

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"go.temporal.io/sdk/activity"

	"example.com/fairlead/activities/outcome"
)

const (
	checkTimeout = 15 * time.Second
	// maxWaiting limits the attempts that wait in this process. Each occupies one of its task queue's 1,000 slots,
	// which the other activities need too.
	maxWaiting = 500
)

var waiting atomic.Int32

// Poll calls check until its error is not an *outcome.NotYet, and returns that error. The Temporal UI draws a retried
// activity red, so a healthy wait must not poll through retries.
//
// Only the first attempt of an activity with a heartbeat timeout waits. Shortly before its deadline, or if the worker
// is full or stops, Poll returns the NotYet. Temporal's retries then continue the poll, which is cheaper for a long wait.
func Poll(ctx context.Context, check func(context.Context) error) error {
	if !activity.IsActivity(ctx) || activity.GetInfo(ctx).HeartbeatTimeout == 0 {
		return check(ctx)
	}

	info := activity.GetInfo(ctx)
	waits := waiting.Add(1) <= maxWaiting && info.Attempt == 1

	defer waiting.Add(-1)

	for {
		limited, cancel := context.WithTimeout(ctx, checkTimeout)
		err := check(limited)

		cancel()

		var notYet *outcome.NotYet
		if !waits || !errors.As(err, &notYet) || time.Until(info.Deadline) < notYet.After+checkTimeout {
			return err
		}

		activity.RecordHeartbeat(ctx, notYet.What)

		select {
		case <-time.After(notYet.After):
			activity.RecordHeartbeat(ctx, notYet.What)
		case <-activity.GetWorkerStopChannel(ctx):
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
