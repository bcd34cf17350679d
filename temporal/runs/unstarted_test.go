package runs_test

import (
	"context"
	"maps"
	"slices"
	"testing"
	"time"

	commonpb "go.temporal.io/api/common/v1"
	workflowpb "go.temporal.io/api/workflow/v1"
	"go.temporal.io/api/workflowservice/v1"
	"go.temporal.io/sdk/client"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/runs"
	"example.com/fairlead/temporal/wire"
)

func TestOnlyAnOldOperationWithoutATaskIsTerminated(t *testing.T) {
	c := localtest.TemporalClient(t)
	began := time.Now()
	want := map[string]string{}

	// A delayed workflow has only its start event, like a child whose parent was reset.
	for id, w := range map[string]struct {
		kind  string
		delay time.Duration
	}{
		"unstarted":        {wire.WorkflowProxyCreate, 24 * time.Hour},
		"without a worker": {wire.WorkflowProxyCreate, 0},
		"another program":  {"Report", 24 * time.Hour},
	} {
		if _, err := c.ExecuteWorkflow(t.Context(), client.StartWorkflowOptions{ID: id, TaskQueue: "idle", StartDelay: w.delay}, w.kind); err != nil {
			t.Fatal(err)
		}

		want[id] = "Running"
	}

	eventually.Until(t, "the workflows are listed", func() bool {
		list, _ := c.ListWorkflow(t.Context(), &workflowservice.ListWorkflowExecutionsRequest{})

		return len(list.GetExecutions()) == len(want)
	})

	sweeper := &runs.UnstartedSweeper{Temporal: staleList{c}, Types: wire.ProxyOperations()}
	expectAfterSweep := func(now time.Time) {
		if err := sweeper.Sweep(t.Context(), now); err != nil {
			t.Fatal(err)
		}

		got := map[string]string{}

		for id := range want {
			run, err := c.DescribeWorkflow(t.Context(), id, "")
			if err != nil {
				t.Fatal(err)
			}

			got[id] = run.Status.String()
		}

		if !maps.Equal(got, want) {
			t.Errorf("after %s, the workflows are %v, want %v", now.Sub(began), got, want)
		}
	}

	expectAfterSweep(began.Add(50 * time.Second))

	want["unstarted"] = "Terminated"

	expectAfterSweep(began.Add(time.Hour))
}

// staleList lists a deleted workflow before the real ones.
type staleList struct{ client.Client }

func (c staleList) ListWorkflow(
	ctx context.Context, request *workflowservice.ListWorkflowExecutionsRequest,
) (*workflowservice.ListWorkflowExecutionsResponse, error) {
	page, err := c.Client.ListWorkflow(ctx, request)
	if err != nil {
		return nil, err
	}

	deleted := &workflowpb.WorkflowExecutionInfo{Execution: &commonpb.WorkflowExecution{WorkflowId: "deleted"}}
	page.Executions = slices.Insert(page.Executions, 0, deleted)

	return page, nil
}
