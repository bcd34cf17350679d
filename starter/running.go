package starter

import (
	"context"
	"errors"
	"fmt"

	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/api/serviceerror"
	"go.temporal.io/api/workflowservice/v1"

	"example.com/fairlead/temporal/wire"
)

// listPageSize is the page size when listing workflows in Temporal.
const listPageSize = 1000

// Running reports whether the workflow of ref is open. It is strongly consistent, unlike
// ListRunning.
func (s *Signaller) Running(ctx context.Context, ref wire.ProxyRef) (bool, error) {
	return s.running(ctx, proxyWorkflow(ref))
}

// AddonRunning is Running for an Addon.
func (s *Signaller) AddonRunning(ctx context.Context, ref wire.AddonRef) (bool, error) {
	return s.running(ctx, addonWorkflow(ref))
}

// ListRunning returns the IDs of running Proxy workflows. The list can lag by seconds.
func (s *Signaller) ListRunning(ctx context.Context) (map[string]bool, error) {
	return s.RunningOfType(ctx, wire.WorkflowProxy)
}

// ListAddonsRunning is ListRunning for Addons.
func (s *Signaller) ListAddonsRunning(ctx context.Context) (map[string]bool, error) {
	return s.RunningOfType(ctx, wire.WorkflowAddon)
}

func (s *Signaller) running(ctx context.Context, spec workflowSpec) (bool, error) {
	run, err := s.Temporal.DescribeWorkflow(ctx, spec.id, "")
	var notFound *serviceerror.NotFound
	if errors.As(err, &notFound) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("describe the workflow of %s: %w", spec.title, err)
	}
	switch run.Status {
	case enumspb.WORKFLOW_EXECUTION_STATUS_COMPLETED, enumspb.WORKFLOW_EXECUTION_STATUS_FAILED,
		enumspb.WORKFLOW_EXECUTION_STATUS_CANCELED, enumspb.WORKFLOW_EXECUTION_STATUS_TERMINATED,
		enumspb.WORKFLOW_EXECUTION_STATUS_TIMED_OUT:
		return false, nil
	}
	return true, nil // this includes a paused workflow, and any status that a later server version adds
}

// RunningOfType is ListRunning for any workflow type.
func (s *Signaller) RunningOfType(ctx context.Context, workflow string) (map[string]bool, error) {
	running := map[string]bool{}
	request := &workflowservice.ListWorkflowExecutionsRequest{
		PageSize: listPageSize,
		Query:    fmt.Sprintf("WorkflowType = '%s' AND ExecutionStatus = 'Running'", workflow),
	}
	for {
		page, err := s.Temporal.ListWorkflow(ctx, request)
		if err != nil {
			return nil, fmt.Errorf("list the workflows of type %s: %w", workflow, err)
		}
		for _, e := range page.Executions {
			running[e.Execution.GetWorkflowId()] = true
		}
		if request.NextPageToken = page.NextPageToken; len(request.NextPageToken) == 0 {
			return running, nil
		}
	}
}
