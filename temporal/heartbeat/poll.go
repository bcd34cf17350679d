package heartbeat

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"go.temporal.io/sdk/activity"

	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

const (
	checkTimeout = 15 * time.Second
	// maxWaiting limits the attempts that wait in this process. Each occupies one of its task queue's 1,000 slots,
	// which the other activities need too.
	maxWaiting = 500
	// After slowAfter, Poll checks less often, down to every slowest. Temporal Cloud bills each heartbeat.
	slowAfter = wire.SlowWaitAfter
	slowest   = 5 * time.Minute
)

var waiting atomic.Int32

// Poll is Wait with a timeout for each check, and with longer delays as the wait goes on.
func Poll(ctx context.Context, since time.Time, check func(context.Context) error) error {
	since = LocalTime(ctx, since)

	return Wait(ctx, since, func() error {
		limited, cancel := context.WithTimeout(ctx, checkTimeout)
		defer cancel()

		err := check(limited)
		if notYet, ok := errors.AsType[*outcome.NotYet](err); ok && !since.IsZero() && time.Since(since) > slowAfter {
			notYet.After = min(time.Since(since)/4, slowest)
		}

		return err
	})
}

// Wait calls check until its error is not an *outcome.NotYet, and returns that error. The Temporal UI draws a retried
// activity red, so a healthy wait must not poll through retries. since is WaitingSince of the activity's input.
//
// Only a first attempt waits, and only while its timeouts allow and its worker runs. Wait then returns a
// *wire.StillWaiting. If since is zero or the worker is full, it returns the NotYet, and Temporal's retries poll.
func Wait(ctx context.Context, since time.Time, check func() error) error {
	if !activity.IsActivity(ctx) {
		return check()
	}

	info := activity.GetInfo(ctx)
	full := waiting.Add(1) > maxWaiting

	defer waiting.Add(-1)

	for {
		err := check()

		notYet, ok := errors.AsType[*outcome.NotYet](err)
		if !ok {
			return err
		}

		fits := canWait(info, notYet.After)
		if !since.IsZero() && (!full || !fits) {
			err = &wire.StillWaiting{For: cmp.Or(notYet.What, "the next check"), After: notYet.After}
		}

		if full || !fits || info.Attempt > 1 {
			return err
		}

		activity.RecordHeartbeat(ctx, notYet.What)

		select {
		case <-time.After(notYet.After):
		case <-activity.GetWorkerStopChannel(ctx):
			return err
		case <-ctx.Done():
			return ctx.Err()
		}

		// With a short heartbeat timeout, a slow check needs a heartbeat of its own.
		if notYet.After+2*checkTimeout > info.HeartbeatTimeout {
			activity.RecordHeartbeat(ctx, notYet.What)
		}
	}
}

// canWait reports whether the attempt's timeouts allow for the delay and a check.
func canWait(info activity.Info, delay time.Duration) bool {
	return delay+checkTimeout <= min(info.HeartbeatTimeout, time.Until(info.Deadline))
}
