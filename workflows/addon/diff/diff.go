// Package diff implements the workflow with which the API has a worker plan a suspended add-on.
package diff

import (
	"time"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

// timeout is shorter than the API's, so that the user gets the activity's error.
const timeout = 80 * time.Second

// Preview previews an add-on once. It does not retry, because a user is waiting. The SDK finds a workflow to continue by
// its function name, so no two on a task queue may be called Workflow.
func Preview(ctx workflow.Context, addon wire.AddonRef) (preview wire.AddonPreview, err error) {
	ctx = workflow.WithActivityOptions(ctx, workflow.ActivityOptions{ScheduleToCloseTimeout: timeout, RetryPolicy: &temporal.RetryPolicy{MaximumAttempts: 1}})
	err = workflow.ExecuteActivity(ctx, wire.ActivityAddonPreview, wire.AddonPreviewInput{Addon: addon, Suspended: true}).Get(ctx, &preview)
	return preview, err
}
