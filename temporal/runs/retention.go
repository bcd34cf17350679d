package runs

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	namespacepb "go.temporal.io/api/namespace/v1"
	"go.temporal.io/api/serviceerror"
	"go.temporal.io/api/workflowservice/v1"
	"google.golang.org/protobuf/types/known/durationpb"
	"k8s.io/apimachinery/pkg/util/wait"

	"example.com/fairlead/temporal/temporalui"
	"example.com/fairlead/temporal/wire"
)

// ClosedRuns is the query for all closed runs. It names TemporalNamespaceDivision, because Temporal otherwise hides the
// runs of its Schedules.
const ClosedRuns = "ExecutionStatus != 'Running' AND (TemporalNamespaceDivision IS NULL OR TemporalNamespaceDivision IS NOT NULL)"

const (
	// The retention is checked repeatedly, because a server without a volume restarts with its default.
	checkEvery = 5 * time.Minute
	// maxRuns bounds the closed operations, and separately the other closed runs that are not sweeps.
	maxRuns = 10_000
	// maxSweeps is about a day's worth with one provider. A week of sweeps would be most of the database.
	maxSweeps = 3_000
	// sweepTypes includes the workflow that runs a Schedule.
	sweepTypes = `("` + wire.WorkflowSweep + `","` + wire.WorkflowObjectSweep + `","` + wire.WorkflowAddonSweep + `","temporal-sys-scheduler-workflow")`
)

// History is the workflow history of a namespace that only Fairlead uses.
type History struct {
	Temporal  workflowservice.WorkflowServiceClient
	Namespace string
}

// Maintain raises the namespace's retention to period, and bounds the number of closed runs, until ctx is canceled.
func (h History) Maintain(ctx context.Context, period time.Duration, log *slog.Logger) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		round, cancel := context.WithTimeout(ctx, checkEvery) // the next round continues
		defer cancel()

		if err := errors.Join(h.extend(round, period), h.bound(round, maxRuns, maxSweeps)); err != nil && ctx.Err() == nil {
			log.Warn("cannot maintain the workflow history; retrying", "error", err)
		}
	}, checkEvery)
}

// Trim deletes the oldest runs that match query. retain is given their number, and returns how many to retain.
func (h History) Trim(ctx context.Context, query string, retain func(count int) int) error {
	closed, err := h.Temporal.CountWorkflowExecutions(ctx, &workflowservice.CountWorkflowExecutionsRequest{Namespace: h.Namespace, Query: query})
	if err != nil {
		return fmt.Errorf("count Temporal's closed runs: %w", err)
	}

	toSkip := retain(int(closed.GetCount()))
	if toSkip >= int(closed.GetCount()) {
		return nil
	}

	// Temporal lists the newest first, and supports no other order.
	request := &workflowservice.ListWorkflowExecutionsRequest{Namespace: h.Namespace, Query: query, PageSize: 1000}

	for {
		page, err := h.Temporal.ListWorkflowExecutions(ctx, request)
		if err != nil {
			return fmt.Errorf("list Temporal's closed runs: %w", err)
		}

		skipped := min(toSkip, len(page.GetExecutions()))
		toSkip -= skipped

		for _, run := range page.GetExecutions()[skipped:] {
			_, err := h.Temporal.DeleteWorkflowExecution(ctx, &workflowservice.DeleteWorkflowExecutionRequest{Namespace: h.Namespace, WorkflowExecution: run.GetExecution()})
			if _, gone := errors.AsType[*serviceerror.NotFound](err); err != nil && !gone {
				return fmt.Errorf("delete a closed run of workflow %s: %w", run.GetExecution().GetWorkflowId(), err)
			}
		}

		request.NextPageToken = page.GetNextPageToken()
		if len(request.NextPageToken) == 0 {
			return nil
		}
	}
}

// extend raises the retention, and never lowers it. Temporal applies it to the runs that close afterwards.
func (h History) extend(ctx context.Context, period time.Duration) error {
	namespace, err := h.Temporal.DescribeNamespace(ctx, &workflowservice.DescribeNamespaceRequest{Namespace: h.Namespace})
	if err == nil && namespace.GetConfig().GetWorkflowExecutionRetentionTtl().AsDuration() < period {
		_, err = h.Temporal.UpdateNamespace(ctx, &workflowservice.UpdateNamespaceRequest{
			Namespace: h.Namespace, Config: &namespacepb.NamespaceConfig{WorkflowExecutionRetentionTtl: durationpb.New(period)},
		})
	}

	if err != nil {
		return fmt.Errorf("raise the retention of namespace %s to %s: %w", h.Namespace, period, err)
	}

	return nil
}

// bound limits each class of closed runs separately, so that sweeps, a large import or rotating proxies displace no sync.
func (h History) bound(ctx context.Context, runs, sweeps int) error {
	operationTypes := temporalui.OperationTypes()

	return errors.Join(
		h.Trim(ctx, ClosedRuns+" AND WorkflowType IN "+sweepTypes, atMost(sweeps)),
		h.Trim(ctx, ClosedRuns+" AND WorkflowType IN "+temporalui.List(wire.AddonOperations()), atMost(runs)),
		h.Trim(ctx, ClosedRuns+" AND WorkflowType IN "+temporalui.List(wire.ProxyOperations()), atMost(runs)),
		h.Trim(ctx, ClosedRuns+" AND WorkflowType NOT IN "+sweepTypes+" AND WorkflowType NOT IN "+operationTypes, atMost(runs)),
	)
}

// atMost retains limit runs once there are a tenth more. The margin spares listing every run in each round.
func atMost(limit int) func(int) int {
	return func(count int) int {
		if count <= limit+limit/10 {
			return count
		}

		return limit
	}
}
