package bench

import (
	"context"
	"fmt"

	enumspb "go.temporal.io/api/enums/v1"
	historypb "go.temporal.io/api/history/v1"
	"go.temporal.io/api/workflowservice/v1"
	temporalclient "go.temporal.io/sdk/client"
	"go.temporal.io/sdk/converter"

	"example.com/fairlead/temporal/wire"
)

// mark is a position in a workflow's history.
type mark struct {
	run    string
	events int64
}

// describe describes the latest run of a workflow.
func describe(ctx context.Context, c temporalclient.Client, id string) (*workflowservice.DescribeWorkflowExecutionResponse, error) {
	d, err := c.DescribeWorkflow(ctx, id, "")
	if err != nil {
		return nil, fmt.Errorf("describe workflow %s: %w", id, err)
	}
	return d.RawResponse, nil
}

// markOf returns the current end of a workflow's history.
func markOf(ctx context.Context, c temporalclient.Client, id string) (mark, error) {
	d, err := describe(ctx, c, id)
	if err != nil {
		return mark{}, err
	}
	info := d.GetWorkflowExecutionInfo()
	return mark{run: info.GetExecution().GetRunId(), events: info.GetHistoryLength()}, nil
}

// historySince returns a workflow's events after m, following Continue-As-New. The events of each child that started
// after m follow the event that records its start.
func historySince(ctx context.Context, c temporalclient.Client, id string, m mark) ([]*historypb.HistoryEvent, error) {
	var all []*historypb.HistoryEvent
	for run := m.run; run != ""; {
		events, err := history(ctx, c, id, run)
		if err != nil {
			return nil, err
		}
		next := ""
		if last := events[len(events)-1]; last.GetEventType() == enumspb.EVENT_TYPE_WORKFLOW_EXECUTION_CONTINUED_AS_NEW {
			next = last.GetWorkflowExecutionContinuedAsNewEventAttributes().GetNewExecutionRunId()
		}
		if run == m.run {
			events = events[min(int(m.events), len(events)):]
		}

		events, err = withChildren(ctx, c, events)
		if err != nil {
			return nil, err
		}

		all = append(all, events...)
		run = next
	}

	return all, nil
}

func withChildren(ctx context.Context, c temporalclient.Client, events []*historypb.HistoryEvent) (all []*historypb.HistoryEvent, err error) {
	for _, e := range events {
		all = append(all, e)

		child := e.GetChildWorkflowExecutionStartedEventAttributes().GetWorkflowExecution()
		if child == nil {
			continue
		}

		ofChild, err := historySince(ctx, c, child.GetWorkflowId(), mark{run: child.GetRunId()})
		if err != nil {
			return nil, err
		}

		all = append(all, ofChild...)
	}

	return all, nil
}

// history returns all events of a run.
func history(ctx context.Context, c temporalclient.Client, id, run string) ([]*historypb.HistoryEvent, error) {
	var events []*historypb.HistoryEvent
	for i := c.GetWorkflowHistory(ctx, id, run, false, enumspb.HISTORY_EVENT_FILTER_TYPE_ALL_EVENT); i.HasNext(); {
		e, err := i.Next()
		if err != nil {
			return nil, fmt.Errorf("read the history of workflow %s: %w", id, err)
		}
		events = append(events, e)
	}
	if len(events) == 0 {
		return nil, fmt.Errorf("workflow %s, run %s has no history", id, run)
	}
	return events, nil
}

func isLocalActivity(e *historypb.HistoryEvent) bool {
	return e.GetMarkerRecordedEventAttributes().GetMarkerName() == "LocalActivity"
}

// activityOf returns the type of the activity that e schedules, or of the local activity that it records, or "".
func activityOf(e *historypb.HistoryEvent) string {
	if !isLocalActivity(e) {
		return e.GetActivityTaskScheduledEventAttributes().GetActivityType().GetName()
	}
	var marker struct{ ActivityType string }
	if err := converter.GetDefaultDataConverter().FromPayloads(e.GetMarkerRecordedEventAttributes().GetDetails()["data"], &marker); err != nil {
		return "an unreadable local activity"
	}
	return marker.ActivityType
}

// parkedEvents is the history length of a parked (idle) run that has just begun: the start event and the three
// events of one workflow task. Temporal may delay that task by a second in a continued run.
const parkedEvents = 4

// isParked reports whether a Proxy's workflow is idle, with no pending task, activity or child.
func (w *world) isParked(ref wire.ProxyRef) bool {
	w.tb.Helper()
	d, err := describe(w.ctx, w.temporal, wire.ProxyID(ref))
	w.must("describe a workflow", err)
	busy := d.GetPendingWorkflowTask() != nil || len(d.GetPendingActivities()) > 0 || len(d.GetPendingChildren()) > 0

	return d.GetWorkflowExecutionInfo().GetHistoryLength() >= parkedEvents && !busy
}

// firstMark returns the position before the first event of a workflow's first run.
func firstMark(ctx context.Context, c temporalclient.Client, id string) (mark, error) {
	d, err := describe(ctx, c, id)
	if err != nil {
		return mark{}, err
	}
	return mark{run: d.GetWorkflowExecutionInfo().GetFirstRunId()}, nil
}

// completed reports whether a Proxy's workflow has completed.
func (w *world) completed(ref wire.ProxyRef) bool {
	w.tb.Helper()
	d, err := describe(w.ctx, w.temporal, wire.ProxyID(ref))
	w.must("describe a workflow", err)
	return d.GetWorkflowExecutionInfo().GetStatus() == enumspb.WORKFLOW_EXECUTION_STATUS_COMPLETED
}

// countWorkflows counts the workflows that match a visibility query.
func (w *world) countWorkflows(query string) int64 {
	w.tb.Helper()
	found, err := w.temporal.CountWorkflow(w.ctx, &workflowservice.CountWorkflowExecutionsRequest{Query: query})
	w.must("count workflows", err)
	return found.GetCount()
}
