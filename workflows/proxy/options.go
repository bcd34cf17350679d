package proxy

import (
	"fmt"
	"time"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

// A wait polls within its first attempt for up to pollAttempt, and then as loop.Poll describes.
const (
	pollAttempt   = 15 * time.Minute
	pollHeartbeat = 30 * time.Second
)

const (
	// scheduleToStart is how long a call may wait for a worker that serves the provider.
	scheduleToStart = 90 * time.Second
	// callHeartbeat detects a dead worker before the attempt times out.
	callHeartbeat = 20 * time.Second
	// firstAttempts is how many times a provider call is tried before the status reports its failure. The delays
	// between these attempts add up to 31 seconds.
	firstAttempts = 6
)

// withObjectOptions configures an activity that reads or writes the Proxy object.
func withObjectOptions(ctx workflow.Context, summary string) workflow.Context {
	return workflow.WithActivityOptions(ctx, workflow.ActivityOptions{
		StartToCloseTimeout:    15 * time.Second,
		ScheduleToCloseTimeout: objectWindow,
		RetryPolicy:            &temporal.RetryPolicy{InitialInterval: 200 * time.Millisecond, BackoffCoefficient: 2, MaximumInterval: 30 * time.Second},
		Summary:                summary,
	})
}

// withReplaceOptions configures the activity that requests a new instance by setting the Proxy's replace
// annotation. Its timeouts are short because the client that sent wire.UpdateReplace is waiting for the result.
func withReplaceOptions(ctx workflow.Context) workflow.Context {
	return workflow.WithActivityOptions(ctx, workflow.ActivityOptions{
		StartToCloseTimeout:    15 * time.Second,
		ScheduleToCloseTimeout: time.Minute,
		RetryPolicy:            &temporal.RetryPolicy{InitialInterval: 200 * time.Millisecond, BackoffCoefficient: 2, MaximumInterval: 5 * time.Second},
		Summary:                "set the replace annotation",
	})
}

// withDrainOptions configures the activity that waits until the proxy's last active lease has ended.
func withDrainOptions(ctx workflow.Context, remaining time.Duration) workflow.Context {
	return workflow.WithActivityOptions(ctx, workflow.ActivityOptions{
		StartToCloseTimeout:    pollAttempt,
		HeartbeatTimeout:       pollHeartbeat,
		ScheduleToCloseTimeout: max(remaining, time.Second),
		RetryPolicy:            quietRetry(),
		Summary:                "wait for active leases to end",
	})
}

// withBansOptions configures the query for ban reports.
func withBansOptions(ctx workflow.Context, at wire.Endpoint, remaining time.Duration) workflow.Context {
	return workflow.WithActivityOptions(ctx, workflow.ActivityOptions{
		StartToCloseTimeout:    15 * time.Second,
		ScheduleToCloseTimeout: max(remaining, time.Second),
		RetryPolicy:            quietRetry(),
		Summary:                fmt.Sprintf("count ban reports for %s:%d", at.Host, at.Port),
	})
}

// callOptions returns the options that all provider calls start from. At first the activity gets only a few attempts. If
// they all fail, the workflow reports the failure in the status, and runs the step again with Step.Quiet set. A Quiet
// step retries for up to a day.
func callOptions(s Step) workflow.ActivityOptions {
	noCapacity := []string{wire.FailureQuota, wire.FailureNoCapacity}
	o := workflow.ActivityOptions{
		TaskQueue:              wire.ProviderQueue(s.Entry.Provider),
		StartToCloseTimeout:    15 * time.Second,
		ScheduleToStartTimeout: scheduleToStart,
		ScheduleToCloseTimeout: createWindow,
		RetryPolicy:            &temporal.RetryPolicy{InitialInterval: time.Second, BackoffCoefficient: 2, MaximumAttempts: firstAttempts, NonRetryableErrorTypes: noCapacity},
		Summary:                stepVerbs[s.Kind] + " " + s.Entry.Name + " on " + location(s.Entry),
	}

	if s.Quiet {
		o.ScheduleToStartTimeout = 0
		o.ScheduleToCloseTimeout = quietWindow
		o.RetryPolicy = quietRetry()
		o.Summary += " (retrying)"
	}

	if s.Movable {
		o.RetryPolicy.NonRetryableErrorTypes = noCapacity
	}

	return o
}

// writeOptions returns the options of Create and Delete, whose end the workflow must know.
func writeOptions(s Step) workflow.ActivityOptions {
	o := callOptions(s)
	o.StartToCloseTimeout = wire.CreateAttempt
	o.HeartbeatTimeout = callHeartbeat
	o.WaitForCancellation = true

	return o
}

// waitOptions returns the options of AwaitInstance and AwaitDeletion, which always retry for up to a day.
func waitOptions(s Step) workflow.ActivityOptions {
	o := callOptions(s)
	o.StartToCloseTimeout = pollAttempt
	o.HeartbeatTimeout = pollHeartbeat
	o.ScheduleToCloseTimeout = quietWindow
	o.RetryPolicy = quietRetry()

	return o
}

func quietRetry() *temporal.RetryPolicy {
	return &temporal.RetryPolicy{InitialInterval: 2 * time.Second, BackoffCoefficient: 2, MaximumInterval: time.Minute}
}

var stepVerbs = map[StepKind]string{
	Prepare:       "prepare",
	AwaitTurn:     "wait for a turn to replace",
	Create:        "create",
	Get:           "get",
	AwaitInstance: "wait for",
	AwaitProbe:    "wait for the first probe of",
	Delete:        "delete",
	AwaitDeletion: "wait for the deletion of",
	Drain:         "drain",
	Disown:        "abandon",
}
