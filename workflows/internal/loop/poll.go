package loop

import (
	"cmp"
	"time"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

// This file runs an activity that waits, without the retries that the Temporal UI draws red.
//
// The activity polls within its first attempt, and a heartbeat costs Temporal Cloud as much as a retry. If the next
// check is too far away, or the worker stops, it returns wire.StillWaiting. The workflow then waits on a timer, and runs
// the activity again.

const (
	// After slowAfter, checks may be 5 minutes apart. The heartbeat timeout must allow for that, at the price of
	// noticing a dead worker later. It is raised before the activity slows down.
	slowAfter     = wire.SlowWaitAfter - time.Minute
	slowHeartbeat = 6 * time.Minute
	slowAttempt   = 30 * 24 * time.Hour
)

// Poll is workflow.ExecuteActivity for an input whose WaitingSince is `since`. If that is set, the
// ScheduleToCloseTimeout of ctx limits the whole wait. The future has a CanceledError once that has passed, or the history
// is full.
func Poll[Out, In any](ctx workflow.Context, name string, in In, since time.Time) workflow.Future {
	if since.IsZero() {
		return workflow.ExecuteActivity(ctx, name, in)
	}

	future, result := workflow.NewFuture(ctx)
	workflow.Go(ctx, func(ctx workflow.Context) { result.Set(repeat[Out](ctx, name, in, since)) })

	return future
}

func repeat[Out, In any](ctx workflow.Context, name string, in In, since time.Time) (out Out, err error) {
	options := workflow.GetActivityOptions(ctx)
	deadline := since.Add(cmp.Or(options.ScheduleToCloseTimeout, slowAttempt))

	for workflow.Now(ctx).Before(deadline) && !HistoryFull(ctx) {
		options.ScheduleToCloseTimeout = max(deadline.Sub(workflow.Now(ctx)), time.Second)

		if options.HeartbeatTimeout > 0 && workflow.Now(ctx).Sub(since) >= slowAfter {
			options.HeartbeatTimeout = slowHeartbeat
			options.StartToCloseTimeout = slowAttempt
		}

		var waiting wire.StillWaiting

		attempt := workflow.ExecuteActivity(workflow.WithActivityOptions(ctx, options), name, in)
		if attempt.Get(ctx, &waiting) != nil || waiting.For == "" {
			err = attempt.Get(ctx, &out)

			return out, err
		}

		delay := min(waiting.After, deadline.Sub(workflow.Now(ctx)))
		if err := workflow.NewTimerWithOptions(ctx, delay, workflow.TimerOptions{Summary: wire.Summary(waiting.For)}).Get(ctx, nil); err != nil {
			return out, err
		}
	}

	return out, temporal.NewCanceledError()
}
