package loop

import (
	"time"

	"go.temporal.io/sdk/workflow"
)

const (
	idleAttempt = 365 * 24 * time.Hour
	// idleMargin allows for a check, and for a late heartbeat.
	idleMargin = 20 * time.Second
)

// WithIdleOptions adapts the activity options of ctx to an activity that polls with heartbeat.Idle, starting after delay.
// A zero delay changes nothing.
func WithIdleOptions(ctx workflow.Context, delay time.Duration) workflow.Context {
	if delay == 0 {
		return ctx
	}

	options := workflow.GetActivityOptions(ctx)
	options.StartToCloseTimeout = idleAttempt
	// The delay may grow by up to a minute. More would postpone the check that follows a worker's crash.
	options.HeartbeatTimeout = delay + min(delay, time.Minute) + idleMargin
	// The activity learns of a cancellation only at its next check.
	options.WaitForCancellation = false

	return workflow.WithActivityOptions(ctx, options)
}
