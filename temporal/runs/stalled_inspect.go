package runs

import (
	"cmp"
	"context"

	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/api/workflowservice/v1"

	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/temporal/conn"
)

const (
	// historyPage limits the read of a history, which grows with each signal while its workflow is stalled.
	historyPage = 50
	maxCause    = 400
)

// inspect counts the failures of a workflow's pending task, and describes them.
func (d *StallDetector) inspect(ctx context.Context, id string) (w StalledWorkflow, failures int, err error) {
	described, err := d.Temporal.DescribeWorkflow(ctx, id, "")
	if err != nil || described.Status != enumspb.WORKFLOW_EXECUTION_STATUS_RUNNING {
		return w, 0, err
	}

	page, err := d.Temporal.WorkflowService().GetWorkflowExecutionHistoryReverse(ctx, &workflowservice.GetWorkflowExecutionHistoryReverseRequest{
		Namespace: d.Namespace, Execution: described.RawResponse.GetWorkflowExecutionInfo().GetExecution(), MaximumPageSize: historyPage,
	})

	for _, e := range page.GetHistory().GetEvents() {
		if e.GetEventType() == enumspb.EVENT_TYPE_WORKFLOW_TASK_COMPLETED {
			break
		}

		// A sound task fails if a signal arrives just as it closes the run, and times out in the queue of a stopped worker.
		failure := e.GetWorkflowTaskFailedEventAttributes()
		failed := failure != nil && failure.GetCause() != enumspb.WORKFLOW_TASK_FAILED_CAUSE_UNHANDLED_COMMAND
		timedOut := e.GetWorkflowTaskTimedOutEventAttributes().GetTimeoutType() == enumspb.TIMEOUT_TYPE_START_TO_CLOSE

		if failed || timedOut {
			failures++
			w.Since = e.GetEventTime().AsTime()
			w.Cause = cmp.Or(w.Cause, failure.GetFailure().GetMessage())
		}
	}

	w.Cause = cmp.Or(text.Middle(conn.Scrub(w.Cause), maxCause), "its task keeps timing out; see the worker's log")

	// Only the failure of attempt 1 is an event, and each signal restarts the attempts at 1. So neither count suffices.
	withoutEvent := max(0, int(described.RawResponse.GetPendingWorkflowTask().GetAttempt())-2)

	return w, failures + withoutEvent, err
}
