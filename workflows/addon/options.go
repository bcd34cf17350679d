package addon

import (
	"time"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

const (
	// objectWindow is how long an activity on the Addon object is retried before the workflow reads the Addon
	// again.
	objectWindow = 10 * time.Minute
	// previewWindow limits a preview. applyWindow limits an apply, which may wait for the finalizers of each
	// object.
	previewWindow = 10 * time.Minute
	applyWindow   = time.Hour
	// hookSlack is added to a hook's timeout. It allows time to delete the object, such as a Job, that the hook's
	// previous run left behind, and to fail over to another worker.
	hookSlack = 10 * time.Minute
	// heartbeatTimeout is how long an activity may go without a heartbeat before its worker is considered dead.
	heartbeatTimeout = 30 * time.Second
)

// applySummaries describes each part of a plan for the Temporal UI.
var applySummaries = map[string]string{
	wire.PartEarly: "apply CRDs and the namespace",
	wire.PartRest:  "apply the remaining objects and prune",
	wire.PartAll:   "apply and prune",
}

// withObjectOptions configures an activity that reads or writes the Addon object.
func withObjectOptions(ctx workflow.Context, summary string) workflow.Context {
	return workflow.WithActivityOptions(ctx, workflow.ActivityOptions{
		StartToCloseTimeout:    30 * time.Second,
		ScheduleToCloseTimeout: objectWindow,
		RetryPolicy:            &temporal.RetryPolicy{InitialInterval: 200 * time.Millisecond, BackoffCoefficient: 2, MaximumInterval: 30 * time.Second},
		Summary:                summary,
	})
}

// withSyncRequestOptions configures the activity that writes a sync request to the Addon. Its timeouts are short
// because the client that requested the sync, through the Temporal update wire.UpdateSync, may be waiting for the
// write.
func withSyncRequestOptions(ctx workflow.Context) workflow.Context {
	return workflow.WithActivityOptions(ctx, workflow.ActivityOptions{
		StartToCloseTimeout:    15 * time.Second,
		ScheduleToCloseTimeout: time.Minute,
		RetryPolicy:            &temporal.RetryPolicy{InitialInterval: 200 * time.Millisecond, BackoffCoefficient: 2, MaximumInterval: 5 * time.Second},
		Summary:                "record the sync request on the Addon",
	})
}

// withFetchOptions configures the same activity for a request that reads git first, which takes up to a minute.
func withFetchOptions(ctx workflow.Context) workflow.Context {
	options := workflow.GetActivityOptions(withSyncRequestOptions(ctx))
	options.TaskQueue = wire.WaitsOf(workflow.GetInfo(ctx).TaskQueueName)
	options.StartToCloseTimeout += time.Minute
	options.ScheduleToCloseTimeout += 2 * time.Minute
	options.Summary = "read git, and answer the sync request"

	return workflow.WithActivityOptions(ctx, options)
}

// withPreviewOptions configures a preview or a similar short activity. It allows few attempts, so that a
// failure reaches the status soon; the workflow retries later.
func withPreviewOptions(ctx workflow.Context, summary string) workflow.Context {
	return workflow.WithActivityOptions(ctx, workflow.ActivityOptions{
		StartToCloseTimeout:    previewWindow,
		ScheduleToCloseTimeout: previewWindow,
		HeartbeatTimeout:       heartbeatTimeout,
		WaitForCancellation:    true,
		RetryPolicy:            &temporal.RetryPolicy{InitialInterval: time.Second, BackoffCoefficient: 2, MaximumAttempts: 3},
		Summary:                summary,
	})
}

// withLongOptions configures an activity that writes to the cluster. Transient failures are retried for the
// whole window. After a cancellation, the workflow waits for the activity to stop, so that it does not overlap
// the next step.
func withLongOptions(ctx workflow.Context, summary string, window time.Duration) workflow.Context {
	return workflow.WithActivityOptions(ctx, workflow.ActivityOptions{
		StartToCloseTimeout:    window,
		ScheduleToCloseTimeout: window,
		HeartbeatTimeout:       heartbeatTimeout,
		WaitForCancellation:    true,
		RetryPolicy:            &temporal.RetryPolicy{InitialInterval: time.Second, BackoffCoefficient: 2, MaximumInterval: 30 * time.Second},
		Summary:                summary,
	})
}

// withWaitOptions is withLongOptions on the task queue for activities that mostly wait.
func withWaitOptions(ctx workflow.Context, summary string, window time.Duration) workflow.Context {
	return workflow.WithTaskQueue(withLongOptions(ctx, summary, window), wire.WaitsOf(workflow.GetInfo(ctx).TaskQueueName))
}

// withTestOptions configures a run of the tests. It allows few attempts despite its long window, so that an error,
// such as an unavailable chart, reaches the status.
func withTestOptions(ctx workflow.Context) workflow.Context {
	policy := temporal.RetryPolicy{InitialInterval: time.Second, BackoffCoefficient: 2, MaximumAttempts: 5}
	return workflow.WithRetryPolicy(withWaitOptions(ctx, "run the chart's tests", testWindow), policy)
}

// withHealthOptions configures one check of the health. Other signals wait for it, so it is brief, and avoids the main
// queue, which previews of an unreachable source can fill.
func withHealthOptions(ctx workflow.Context) workflow.Context {
	return workflow.WithActivityOptions(ctx, workflow.ActivityOptions{
		TaskQueue:              wire.WaitsOf(workflow.GetInfo(ctx).TaskQueueName),
		ScheduleToCloseTimeout: time.Minute,
		RetryPolicy:            &temporal.RetryPolicy{MaximumAttempts: 2},
		Summary:                "check the health",
	})
}
