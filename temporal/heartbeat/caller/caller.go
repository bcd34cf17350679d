// Package caller identifies the workflow that called an activity.
package caller

import (
	"context"

	"go.temporal.io/sdk/activity"

	"example.com/fairlead/temporal/wire"
)

// Workflow returns the ID and the run ID of the calling workflow. Both are empty outside an activity.
func Workflow(ctx context.Context) (id, runID string) {
	if !activity.IsActivity(ctx) {
		return "", ""
	}

	execution := activity.GetInfo(ctx).WorkflowExecution

	return execution.ID, execution.RunID
}

// Operation returns the ID of the calling workflow if it is an operation, and otherwise "".
func Operation(ctx context.Context) string {
	id, _ := Workflow(ctx)
	if id == "" {
		return ""
	}

	if kind := activity.GetInfo(ctx).WorkflowType; kind == nil || !wire.IsOperation(kind.Name) {
		return ""
	}

	return id
}
