// Package loop has what the reconcile loops share, apart from their operations: plan versions, failure types, and the
// Local and Poll ways to run an activity.
package loop

import (
	"errors"
	"fmt"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

// RequireVersion fails the workflow task unless the run's plan version is between oldest and newest. Call it before any
// command. Temporal retries the task until a worker that supports the version takes it, or the run is restarted.
func RequireVersion(used, oldest, newest int) {
	switch {
	case used > newest:
		panic(fmt.Sprintf("this worker supports plan versions up to %d, but the run uses version %d; upgrade the worker", newest, used))
	case used < oldest:
		panic(fmt.Sprintf("this worker supports plan versions from %d, but the run began with version %d; "+
			"the worker restarts such a run from the object's status by itself", oldest, used))
	}
}

// RecordVersion is RequireVersion for a workflow whose input has no plan version. A new run records newest in its history.
func RecordVersion(ctx workflow.Context, oldest, newest int) {
	recorded := workflow.GetVersion(ctx, "plan", workflow.DefaultVersion, workflow.Version(newest))

	// A history without the marker has version 0.
	RequireVersion(max(int(recorded), 0), oldest, newest)
}

// Upgrade returns the plan version with which a run continues when it wakes. The run may have been idle since before a
// Fairlead upgrade, and its first reconcile would otherwise ignore the limits that newer versions added.
// In a replay, Upgrade returns the version that the run originally reached.
func Upgrade(ctx workflow.Context, version, latest int) int {
	for version < latest && workflow.GetVersion(ctx, fmt.Sprint("plan-", version+1), workflow.DefaultVersion, 1) == 1 {
		version++
	}

	return version
}

// HistoryFull reports whether Temporal suggests continuing as new.
func HistoryFull(ctx workflow.Context) bool {
	return workflow.GetInfo(ctx).GetContinueAsNewSuggested()
}

// FailureType is the type of the application failure in err, or the empty string.
func FailureType(err error) string {
	if app, ok := errors.AsType[*temporal.ApplicationError](err); ok {
		return app.Type()
	}

	return ""
}

// FailureDetail returns the detail of the application failure in err, or the zero value.
func FailureDetail(err error) (detail wire.FailureDetail) {
	if app, ok := errors.AsType[*temporal.ApplicationError](err); ok {
		_ = app.Details(&detail) // it may have none
	}

	return detail
}
