package runs

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"testing"
	"time"

	"go.temporal.io/api/workflowservice/v1"
	"go.temporal.io/sdk/client"
	"google.golang.org/grpc"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/temporalui"
	"example.com/fairlead/temporal/wire"
)

func TestRetentionIsRaisedAndNeverLowered(t *testing.T) {
	t.Parallel()

	const week = 7 * 24 * time.Hour

	address, namespace := localtest.Temporal(t)
	h := History{localtest.DialTemporal(t, address, namespace).WorkflowService(), namespace}

	for _, period := range []time.Duration{week, week / 2} {
		check(t, h.extend(t.Context(), period))
		described, err := h.Temporal.DescribeNamespace(t.Context(), &workflowservice.DescribeNamespaceRequest{Namespace: namespace})
		check(t, err)

		if got := described.GetConfig().GetWorkflowExecutionRetentionTtl().AsDuration(); got != week {
			t.Errorf("retention after extending to %s = %s, want %s", period, got, week)
		}
	}
}

func TestNewerRunsOfOtherClassesDisplaceNoOperation(t *testing.T) {
	t.Parallel()

	address, namespace := localtest.Temporal(t)
	c := localtest.DialTemporal(t, address, namespace)

	// Of each type, the oldest run stays open.
	for _, kind := range []string{wire.WorkflowAddonSync, wire.WorkflowProxyCreate, wire.WorkflowProxy, wire.WorkflowSweep} {
		for i := range 4 {
			run, err := c.ExecuteWorkflow(t.Context(), client.StartWorkflowOptions{ID: fmt.Sprint(kind, i), TaskQueue: "unserved"}, kind)
			check(t, err)

			if i > 0 {
				check(t, c.TerminateWorkflow(t.Context(), run.GetID(), "", "test"))
			}
		}
	}

	awaitList(t, c, ClosedRuns, "CreateProxy1", "CreateProxy2", "CreateProxy3", "Proxy1", "Proxy2", "Proxy3", "Sweep1", "Sweep2", "Sweep3", "SyncAddon1", "SyncAddon2", "SyncAddon3")

	link, err := url.Parse(temporalui.UI{URL: "http://ui", Namespace: namespace}.Operations())
	check(t, err)
	awaitList(t, c, link.Query().Get("query"), "CreateProxy0", "CreateProxy1", "CreateProxy2", "CreateProxy3", "SyncAddon0", "SyncAddon1", "SyncAddon2", "SyncAddon3")

	service := &deletions{WorkflowServiceClient: c.WorkflowService()}
	check(t, History{service, namespace}.bound(t.Context(), 2, 1))

	if want := []string{"Sweep2", "Sweep1", "SyncAddon1", "CreateProxy1", "Proxy1"}; !slices.Equal(service.ids, want) {
		t.Errorf("deleted %q, want %q", service.ids, want)
	}
}

// deletions records the requested deletions, which Temporal carries out much later.
type deletions struct {
	workflowservice.WorkflowServiceClient

	ids []string
}

func (d *deletions) DeleteWorkflowExecution(ctx context.Context, r *workflowservice.DeleteWorkflowExecutionRequest, o ...grpc.CallOption) (*workflowservice.DeleteWorkflowExecutionResponse, error) {
	d.ids = append(d.ids, r.GetWorkflowExecution().GetWorkflowId())

	return d.WorkflowServiceClient.DeleteWorkflowExecution(ctx, r, o...)
}

func awaitList(t *testing.T, c client.Client, query string, want ...string) {
	t.Helper()
	eventually.Sees(t, fmt.Sprint(query, " lists ", want), time.Minute, func() (bool, string) {
		page, err := c.ListWorkflow(t.Context(), &workflowservice.ListWorkflowExecutionsRequest{Query: query})

		var ids []string
		for _, run := range page.GetExecutions() {
			ids = append(ids, run.GetExecution().GetWorkflowId())
		}

		slices.Sort(ids)

		return slices.Equal(ids, want), fmt.Sprint(ids, err)
	})
}

func check(t *testing.T, err error) {
	t.Helper()

	if err != nil {
		t.Fatal(err)
	}
}
