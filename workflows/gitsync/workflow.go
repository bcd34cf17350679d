// Package gitsync is the workflow that reconciles a GitSync: it fetches, applies, waits for a
// change, and continues as new.
package gitsync

import (
	"errors"
	"fmt"
	"time"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
	"example.com/fairlead/workflows/internal/operation"
)

// Version is the version of the workflow logic that new runs follow. A run records it in its history when it
// starts.
const Version = 1

// Oldest is the plan version of the previous release. A run that began with an earlier one is restarted.
const Oldest = 1

// Workflow runs until the GitSync is deleted. A run discards its unread signals when it continues as new. No
// change is missed, because every run starts with a full sync.
func Workflow(ctx workflow.Context, ref wire.GitSyncRef) error {
	err := manage(ctx, ref)
	operation.ShowClosed(ctx, operation.Facts{"GitSync: " + ref.Name})

	return err
}

func manage(ctx workflow.Context, ref wire.GitSyncRef) error {
	loop.RecordVersion(ctx, Oldest, Version)

	changed := workflow.GetSignalChannel(ctx, wire.SignalChanged)
	drain := func() {
		for changed.Len() > 0 {
			changed.ReceiveAsync(nil)
		}
	}
	drain()
	defer drain() // the SDK warns about unread signals
	report, err := sync(ctx, ref)
	if err != nil || report.Gone {
		return err
	}
	if changed.Len() == 0 {
		state := report.Reason + ": " + report.Message
		workflow.SetCurrentDetails(ctx, state)
		// Polls add no history events. The activity only reads, so it is safe to abandon when a signal arrives first.
		polling := loop.WithIdleOptions(withSummary(ctx, "poll while "+state), report.PollAfter)
		workflow.NewSelector(ctx).
			AddFuture(workflow.ExecuteActivity(polling, wire.ActivityGitAwait, ref, report.PollAfter), func(workflow.Future) {}).
			AddReceive(changed, func(c workflow.ReceiveChannel, _ bool) { c.ReceiveAsync(nil) }).
			Select(ctx)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return workflow.NewContinueAsNewError(ctx, wire.WorkflowGitSync, ref)
}

// sync fetches and applies the branch. If an activity fails with an application error, sync returns the failure in
// the report instead of as an error. The workflow then stays alive and polls, and its next run retries the sync.
func sync(ctx workflow.Context, ref wire.GitSyncRef) (report wire.GitSyncReport, err error) {
	var planned wire.GitSyncReport
	err = workflow.ExecuteActivity(withSummary(ctx, "fetch and compare "+ref.Name), wire.ActivityGitFetch, ref).Get(ctx, &planned)
	if err == nil && planned.Pending {
		summary := fmt.Sprintf("commit %.7s: %s", planned.Commit, planned.Changes())
		err = workflow.ExecuteActivity(withSummary(ctx, summary), wire.ActivityGitApply, ref, planned.Commit).Get(ctx, &report)
	} else {
		report = planned
	}
	if failed, ok := errors.AsType[*temporal.ApplicationError](err); ok {
		return wire.GitSyncReport{Reason: "failing", Message: failed.Message()}, nil
	}
	return report, err
}

func withSummary(ctx workflow.Context, summary string) workflow.Context {
	return workflow.WithActivityOptions(ctx, workflow.ActivityOptions{
		Summary:             wire.Summary(summary),
		StartToCloseTimeout: 15 * time.Minute,
		HeartbeatTimeout:    30 * time.Second,
		RetryPolicy:         &temporal.RetryPolicy{MaximumInterval: 30 * time.Second},
	})
}
