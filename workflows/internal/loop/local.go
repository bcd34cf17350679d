package loop

import (
	"errors"
	"time"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"
)

// This file runs short steps in the process that holds the workflow task, which saves two round trips through Temporal
// for each.
//
// Temporal records a local activity only when its workflow task completes. If that task is lost, because the worker
// dies or a signal races with the end of the run, the next task runs every step of it again. A step must therefore
// be idempotent and fenced, and the workflow must cope with finding a status that it has no record of writing.

// timeout limits the local attempt. It is well below the 10 s that a workflow task may take.
const timeout = 4 * time.Second

// Local is workflow.ExecuteActivity, except that it first makes one local attempt and waits for it. If that attempt
// times out or fails with a retryable error, the regular activity runs with the options of ctx. Temporal retries that
// one without adding to the history.
//
// The activity must be registered on the workflow's worker. It receives in without a copy, and cannot heartbeat.
func Local[In any](ctx workflow.Context, name string, in In) workflow.Future {
	if ctx.Err() != nil {
		return workflow.ExecuteActivity(ctx, name, in)
	}

	attempt := Once(ctx, name, in, workflow.GetActivityOptions(ctx).Summary, timeout)
	err := attempt.Get(ctx, nil)

	var app *temporal.ApplicationError
	if err == nil || errors.As(err, &app) && app.NonRetryable() {
		return attempt
	}
	return workflow.ExecuteActivity(ctx, name, in)
}

// Once starts the only attempt of a local activity. A cancellation of ctx does not interrupt it.
func Once[In any](ctx workflow.Context, name string, in In, summary string, limit time.Duration) workflow.Future {
	// A cancellation can arrive only with the next workflow task, which waits for the attempt anyway.
	detached, _ := workflow.NewDisconnectedContext(ctx)
	detached = workflow.WithLocalActivityOptions(detached, workflow.LocalActivityOptions{
		ScheduleToCloseTimeout: limit,
		RetryPolicy:            &temporal.RetryPolicy{MaximumAttempts: 1},
		Summary:                summary,
	})

	return workflow.ExecuteLocalActivity(detached, name, in) //nolint:forbidigo // the summary explains the marker
}
