// Package notify defines the workflow that delivers one notification to one receiver.
package notify

import (
	"time"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

// Workflow retries the delivery for a day.
func Workflow(ctx workflow.Context, d wire.Delivery) error {
	ctx = workflow.WithActivityOptions(ctx, workflow.ActivityOptions{
		Summary:                wire.Summary("deliver " + d.Notification.Type + " to " + d.Receiver),
		StartToCloseTimeout:    time.Minute,
		ScheduleToCloseTimeout: 24 * time.Hour,
		RetryPolicy:            &temporal.RetryPolicy{InitialInterval: 2 * time.Second, MaximumInterval: 5 * time.Minute},
	})
	return workflow.ExecuteActivity(ctx, wire.ActivityDeliver, d).Get(ctx, nil)
}
