package runs

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	commonpb "go.temporal.io/api/common/v1"
	"go.temporal.io/api/serviceerror"
	"go.temporal.io/api/workflowservice/v1"
	"go.temporal.io/sdk/client"

	"example.com/fairlead/temporal/temporalui"
)

// minUnstartedAge is how long Temporal may take to schedule a first task, which needs no worker. If it was merely slow, the
// parent starts another operation.
const minUnstartedAge = time.Minute

// UnstartedSweeper terminates the operations that Temporal has created, but will never run. It is safe for concurrent use.
//
// Temporal schedules a child workflow's first task only after its parent has recorded the start. If the parent is
// reset in between, the child stays open permanently, and the parent's new run does not know of it.
type UnstartedSweeper struct {
	Temporal client.Client
	// Types are the workflow types to check.
	Types []string

	// checkedUntil is a Unix time. Operations can stay open for days, so the older ones are not checked again.
	checkedUntil atomic.Int64
}

// Sweep terminates the open workflows that have had no task since their start.
func (s *UnstartedSweeper) Sweep(ctx context.Context, now time.Time) error {
	from := time.Unix(s.checkedUntil.Load(), 0)
	until := now.Add(-minUnstartedAge)
	request := &workflowservice.ListWorkflowExecutionsRequest{Query: fmt.Sprintf(
		"WorkflowType IN %s AND ExecutionStatus = 'Running' AND StartTime BETWEEN %q AND %q",
		temporalui.List(s.Types), from.UTC().Format(time.RFC3339), until.UTC().Format(time.RFC3339),
	)}

	for more := true; more; more = len(request.NextPageToken) > 0 {
		page, err := s.Temporal.ListWorkflow(ctx, request)
		if err != nil {
			return fmt.Errorf("list open operations: %w", err)
		}

		for _, e := range page.Executions {
			err := s.terminateIfUnstarted(ctx, e.Execution)

			// The list lags, so it may have a run that has closed or was deleted.
			var gone *serviceerror.NotFound
			if err != nil && !errors.As(err, &gone) {
				return fmt.Errorf("check operation %s: %w", e.Execution.WorkflowId, err)
			}
		}

		request.NextPageToken = page.NextPageToken
	}

	s.checkedUntil.Store(until.Unix())

	return nil
}

func (s *UnstartedSweeper) terminateIfUnstarted(ctx context.Context, run *commonpb.WorkflowExecution) error {
	described, err := s.Temporal.DescribeWorkflow(ctx, run.WorkflowId, run.RunId)
	if err != nil || described.RawResponse.GetWorkflowExecutionInfo().GetHistoryLength() != 1 {
		return err
	}

	return s.Temporal.TerminateWorkflow(ctx, run.WorkflowId, run.RunId, "Temporal never started this operation")
}
