package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	commonpb "go.temporal.io/api/common/v1"
	enumspb "go.temporal.io/api/enums/v1"
	historypb "go.temporal.io/api/history/v1"
	"go.temporal.io/api/serviceerror"
	"go.temporal.io/api/workflowservice/v1"
	"go.temporal.io/sdk/client"
)

// This file terminates or cancels an operation or its parent, as a user can in the Temporal UI. An operation is a child
// of an object's workflow.

// Interruption is a way to interrupt an operation. It is also the reason that the history records.
type Interruption string

// The kinds of interruption.
const (
	TerminateChild  Interruption = "terminate a child"
	CancelChild     Interruption = "cancel a child"
	TerminateParent Interruption = "terminate its parent"
	CancelParent    Interruption = "cancel its parent"
)

// Interruptions returns every Kind.
func Interruptions() []Interruption {
	return []Interruption{TerminateChild, CancelChild, TerminateParent, CancelParent}
}

// OfParent reports whether k acts on the object's workflow.
func (k Interruption) OfParent() bool { return k == TerminateParent || k == CancelParent }

// Operation is a child workflow that was seen open.
type Operation struct {
	Parent, Child *commonpb.WorkflowExecution
}

// FindOperation returns the open child of a running workflow, if there is one.
func FindOperation(ctx context.Context, c client.Client, parentID string) (o Operation, found bool, err error) {
	parent, err := c.DescribeWorkflow(ctx, parentID, "")
	if _, missing := errors.AsType[*serviceerror.NotFound](err); missing {
		return o, false, nil
	}

	if err != nil || parent.Status != enumspb.WORKFLOW_EXECUTION_STATUS_RUNNING {
		return o, false, err
	}

	for _, child := range parent.RawResponse.GetPendingChildren() {
		if child.GetRunId() != "" { // it has started
			o.Parent = parent.RawResponse.GetWorkflowExecutionInfo().GetExecution()
			o.Child = &commonpb.WorkflowExecution{WorkflowId: child.GetWorkflowId()} // it may have continued as new

			return o, true, nil
		}
	}

	return o, false, nil
}

// Interrupt sends the request. The operation may have ended meanwhile, so only InterruptionHits shows whether it came in time.
func (o Operation) Interrupt(ctx context.Context, c client.Client, namespace string, k Interruption) (err error) {
	target := o.Child
	if k.OfParent() {
		target = o.Parent
	}

	if k == TerminateChild || k == TerminateParent {
		err = c.TerminateWorkflow(ctx, target.GetWorkflowId(), target.GetRunId(), string(k))
	} else {
		_, err = c.WorkflowService().RequestCancelWorkflowExecution(ctx, &workflowservice.RequestCancelWorkflowExecutionRequest{
			Namespace: namespace, WorkflowExecution: target, Reason: string(k),
		})
	}

	if _, ended := errors.AsType[*serviceerror.NotFound](err); ended {
		return nil
	}

	return err
}

// InterruptionHit is an interruption that arrived during an operation.
type InterruptionHit struct {
	Kind Interruption
	// Operation is the child's workflow type.
	Operation string
}

// InterruptionHits returns the interruptions in the history of one run, of a parent or a child.
func InterruptionHits(run []*historypb.HistoryEvent) (hits []InterruptionHit) {
	operation := ""

	for _, e := range run {
		var reason Interruption

		switch e.GetEventType() {
		case enumspb.EVENT_TYPE_WORKFLOW_EXECUTION_STARTED:
			if started := e.GetWorkflowExecutionStartedEventAttributes(); started.GetParentWorkflowExecution() != nil {
				operation = started.GetWorkflowType().GetName()
			}
		case enumspb.EVENT_TYPE_CHILD_WORKFLOW_EXECUTION_STARTED:
			operation = e.GetChildWorkflowExecutionStartedEventAttributes().GetWorkflowType().GetName()
		case enumspb.EVENT_TYPE_CHILD_WORKFLOW_EXECUTION_COMPLETED, enumspb.EVENT_TYPE_CHILD_WORKFLOW_EXECUTION_FAILED,
			enumspb.EVENT_TYPE_CHILD_WORKFLOW_EXECUTION_CANCELED, enumspb.EVENT_TYPE_CHILD_WORKFLOW_EXECUTION_TERMINATED:
			operation = ""
		case enumspb.EVENT_TYPE_WORKFLOW_EXECUTION_TERMINATED:
			reason = Interruption(e.GetWorkflowExecutionTerminatedEventAttributes().GetReason())
		case enumspb.EVENT_TYPE_WORKFLOW_EXECUTION_CANCEL_REQUESTED:
			reason = Interruption(e.GetWorkflowExecutionCancelRequestedEventAttributes().GetCause())
		}

		if operation != "" && slices.Contains(Interruptions(), reason) {
			hits = append(hits, InterruptionHit{reason, operation})
		}
	}

	return hits
}

// InterruptionTally counts hits. It is safe for concurrent use.
type InterruptionTally struct {
	mu   sync.Mutex
	hits []InterruptionHit
}

// Add counts the hits in the history of one run.
func (t *InterruptionTally) Add(run []*historypb.HistoryEvent) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.hits = append(t.hits, InterruptionHits(run)...)
}

// Missing returns the kinds that never hit.
func (t *InterruptionTally) Missing() (kinds []string) {
	for _, k := range Interruptions() {
		if len(t.byOperation(k)) == 0 {
			kinds = append(kinds, string(k))
		}
	}

	return kinds
}

// String returns a line for a run's summary.
func (t *InterruptionTally) String() string {
	var kinds []string

	for _, k := range Interruptions() {
		var parts []string

		counts := t.byOperation(k)
		for _, operation := range slices.Sorted(maps.Keys(counts)) {
			parts = append(parts, fmt.Sprint(operation, " ", counts[operation]))
		}

		kinds = append(kinds, fmt.Sprintf("%s (%s)", k, cmp.Or(strings.Join(parts, ", "), "none")))
	}

	return "interruptions that hit: " + strings.Join(kinds, ", ")
}

func (t *InterruptionTally) byOperation(k Interruption) map[string]int {
	t.mu.Lock()
	defer t.mu.Unlock()

	counts := map[string]int{}

	for _, h := range t.hits {
		if h.Kind == k {
			counts[h.Operation]++
		}
	}

	return counts
}
