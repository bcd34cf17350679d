package compat

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/api/workflowservice/v1"
	"go.temporal.io/sdk/client"
	"go.temporal.io/sdk/temporal"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// restartTimeout covers the 70 s for which a busy run waits for the older workers to be gone.
const restartTimeout = 3 * time.Minute

// RestartsAddons reports whether an upgrade from r restarts the workflows of Addons, because their plan version is below
// addon.Oldest.
func (r Release) RestartsAddons() bool { return !r.AtLeast(V0130) }

// RestartsProxies is RestartsAddons for the workflows of Proxies.
func (r Release) RestartsProxies() bool { return !r.AtLeast(V0130) }

// Run is a run that a release has started, together with the runs that continue it as new. It holds no client, because an
// upgrade may also restart Temporal.
type Run struct {
	workflowID, runID string
	// firstRunID is the same in every run that continues this one.
	firstRunID string
}

// Track returns the current run of a workflow, which must be running.
func Track(t *testing.T, c client.Client, workflowID string) Run {
	t.Helper()

	info := describe(t, c, workflowID).GetWorkflowExecutionInfo()
	if info.GetStatus() != enumspb.WORKFLOW_EXECUTION_STATUS_RUNNING {
		t.Fatalf("workflow %s is %s, want Running", workflowID, info.GetStatus())
	}

	return Run{workflowID: workflowID, runID: info.GetExecution().GetRunId(), firstRunID: info.GetFirstRunId()}
}

// WorkflowID returns the ID of the run's workflow.
func (r Run) WorkflowID() string { return r.workflowID }

// AwaitParked waits until a workflow has no pending task, activity or child.
func AwaitParked(t *testing.T, c client.Client, workflowID string) {
	t.Helper()

	eventually.Within(t, "workflow "+workflowID+" is parked", restartTimeout, func() bool {
		run := describe(t, c, workflowID)

		return run.GetPendingWorkflowTask() == nil && len(run.GetPendingActivities()) == 0 && len(run.GetPendingChildren()) == 0
	})
}

// AwaitUpgrade checks what an upgrade does to the run of an object. If restarts is true, it waits until the run is
// terminated and another has started. Otherwise the run must still continue.
func (r Run) AwaitUpgrade(t *testing.T, c client.Client, restarts bool) {
	t.Helper()

	if restarts {
		r.AwaitEnd(t, c, true)
	}

	eventually.Sees(t, fmt.Sprintf("workflow %s is running, and restarted = %t", r.workflowID, restarts), time.Minute, func() (bool, string) {
		info := describe(t, c, r.workflowID).GetWorkflowExecutionInfo()
		running := info.GetStatus() == enumspb.WORKFLOW_EXECUTION_STATUS_RUNNING
		restarted := info.GetFirstRunId() != r.firstRunID

		return running && restarted == restarts, fmt.Sprintf("%s, restarted = %t", info.GetStatus(), restarted)
	})
}

// AwaitEnd waits until the run is terminated or, if terminated is false, has completed.
func (r Run) AwaitEnd(t *testing.T, c client.Client, terminated bool) {
	t.Helper()

	ctx, cancel := context.WithTimeout(t.Context(), restartTimeout)
	defer cancel()

	err := c.GetWorkflow(ctx, r.workflowID, r.runID).Get(ctx, nil)

	switch {
	case terminated && !errors.As(err, new(*temporal.TerminatedError)):
		t.Fatalf("the release's run of %s: error = %v, want a termination within %s", r.workflowID, err, restartTimeout)
	case !terminated && err != nil:
		t.Fatalf("the release's run of %s: %v, want it to complete", r.workflowID, err)
	}
}

func describe(t *testing.T, c client.Client, workflowID string) *workflowservice.DescribeWorkflowExecutionResponse {
	t.Helper()

	described, err := c.DescribeWorkflow(t.Context(), workflowID, "")
	if err != nil {
		t.Fatalf("describe workflow %s: %v", workflowID, err)
	}

	return described.RawResponse
}
