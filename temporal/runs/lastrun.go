package runs

import (
	"cmp"
	"context"
	"slices"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/sdk/client"

	"example.com/fairlead/temporal/wire"
)

// The search ends after maxSearchedRuns runs or the timeout, because a user is waiting for a page.
const (
	maxSearchedRuns = 200
	searchTimeout   = 3 * time.Second
)

// routine lists the activities that a reconcile runs even if it changes nothing but the status.
var routine = []string{
	wire.ActivityClaim, wire.ActivityPublish, wire.ActivityGet, wire.ActivityBans,
	wire.ActivityAddonClaim, wire.ActivityAddonPreview, wire.ActivityAddonPublish, wire.ActivityAddonAwaitHealth,
	wire.ActivityPlanPool, wire.ActivityGitFetch, wire.ActivityGitAwait,
}

// LastRun returns the newest run that changed something or had a failed activity. If that run started operations, LastRun
// returns the last of them instead. If there is no such run, it returns the last finished run. The run ID is "" for a
// workflow's current run, and if Temporal is unavailable.
//
// A workflow continues as new after each reconcile, so its current run is usually empty, and most earlier runs only
// confirmed that nothing had to change.
func LastRun(ctx context.Context, c client.Client, workflowID string) (id, runID string) {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()

	var finished string

	for range maxSearchedRuns {
		r, err := readRun(ctx, c, workflowID, runID)
		if err != nil { // the run may be past the namespace's retention
			break
		}

		if r.operation != "" {
			return r.operation, ""
		}

		if r.acted {
			return workflowID, runID
		}

		finished = cmp.Or(finished, runID)

		if r.previous == "" {
			break
		}

		runID = r.previous
	}

	return workflowID, finished
}

// runSummary summarizes the history of a run.
type runSummary struct {
	// acted is true if the run itself did more than routine work.
	acted bool
	// operation is the workflow ID of its last child, and previous the ID of the run before it.
	operation, previous string
}

func readRun(ctx context.Context, c client.Client, workflowID, runID string) (r runSummary, err error) {
	events := c.GetWorkflowHistory(ctx, workflowID, runID, false, enumspb.HISTORY_EVENT_FILTER_TYPE_ALL_EVENT)
	for events.HasNext() {
		e, err := events.Next()
		if err != nil {
			return runSummary{}, err
		}

		r.previous = cmp.Or(r.previous, e.GetWorkflowExecutionStartedEventAttributes().GetContinuedExecutionRunId())
		r.operation = cmp.Or(e.GetChildWorkflowExecutionStartedEventAttributes().GetWorkflowExecution().GetWorkflowId(), r.operation)

		activity := e.GetActivityTaskScheduledEventAttributes().GetActivityType().GetName()
		changes := activity != "" && !slices.Contains(routine, activity)
		r.acted = r.acted || changes || e.GetEventType() == enumspb.EVENT_TYPE_ACTIVITY_TASK_FAILED
	}

	return r, nil
}
