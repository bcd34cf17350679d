package heartbeat

import (
	"context"

	"go.temporal.io/sdk/activity"

	"example.com/fairlead/temporal/wire"
)

// This file identifies the workflow that called an activity.

// CallingWorkflow returns the ID and the run ID of the calling workflow. Both are empty outside an activity.
func CallingWorkflow(ctx context.Context) (id, runID string) {
	if !activity.IsActivity(ctx) {
		return "", ""
	}

	execution := activity.GetInfo(ctx).WorkflowExecution

	return execution.ID, execution.RunID
}

// CallingOperation returns the ID of the calling workflow if it is an operation, and otherwise "".
func CallingOperation(ctx context.Context) string {
	id, _ := CallingWorkflow(ctx)
	if id == "" {
		return ""
	}

	if kind := activity.GetInfo(ctx).WorkflowType; kind == nil || !wire.IsOperation(kind.Name) {
		return ""
	}

	return id
}
