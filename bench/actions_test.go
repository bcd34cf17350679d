package bench

import (
	"testing"

	enumspb "go.temporal.io/api/enums/v1"
	historypb "go.temporal.io/api/history/v1"
)

// actionsOf counts the Actions (Temporal Cloud's billing unit) of a whole run, by the rules at
// docs.temporal.io/cloud/actions. Heartbeats, queries, rejected updates and a Schedule's own cost leave no
// event, so they are not counted.
func actionsOf(run []*historypb.HistoryEvent) int {
	n := actionsOfEvents(run)
	if signalledStart(run) {
		n--
	}
	return n
}

// actionsOfEvents counts the local activities of one workflow task as a single Action.
func actionsOfEvents(events []*historypb.HistoryEvent) (n int) {
	counted := false
	for _, e := range events {
		switch {
		case e.GetEventType() == enumspb.EVENT_TYPE_WORKFLOW_TASK_COMPLETED:
			counted = false
		case !isLocalActivity(e):
			n += actionsOfEvent(e)
		case !counted:
			counted = true
			n++
		}
	}
	return n
}

func actionsOfEvent(e *historypb.HistoryEvent) int {
	switch e.GetEventType() {
	case enumspb.EVENT_TYPE_WORKFLOW_EXECUTION_STARTED, // by a client, a Schedule, a parent, or Continue-As-New
		enumspb.EVENT_TYPE_WORKFLOW_EXECUTION_SIGNALED,
		enumspb.EVENT_TYPE_WORKFLOW_EXECUTION_UPDATE_ACCEPTED,
		enumspb.EVENT_TYPE_WORKFLOW_EXECUTION_OPTIONS_UPDATED,
		enumspb.EVENT_TYPE_UPSERT_WORKFLOW_SEARCH_ATTRIBUTES,
		enumspb.EVENT_TYPE_START_CHILD_WORKFLOW_EXECUTION_INITIATED,
		enumspb.EVENT_TYPE_TIMER_STARTED,
		enumspb.EVENT_TYPE_MARKER_RECORDED: // side effects and versions
		return 1
	case enumspb.EVENT_TYPE_ACTIVITY_TASK_STARTED: // only the last attempt has an event
		return int(e.GetActivityTaskStartedEventAttributes().GetAttempt())
	}
	return 0
}

// signalledStart reports whether SignalWithStart started the run. That call is billed as one Action, although
// it leaves two events.
func signalledStart(run []*historypb.HistoryEvent) bool {
	return len(run) > 1 &&
		run[0].GetWorkflowExecutionStartedEventAttributes().GetContinuedExecutionRunId() == "" &&
		run[0].GetEventType() == enumspb.EVENT_TYPE_WORKFLOW_EXECUTION_STARTED &&
		run[1].GetEventType() == enumspb.EVENT_TYPE_WORKFLOW_EXECUTION_SIGNALED
}

// actionsOfSchedule is the cost of one Schedule execution, excluding the workflow that it starts.
const actionsOfSchedule = 2

func TestActionsOf(t *testing.T) {
	event := func(kind enumspb.EventType) *historypb.HistoryEvent {
		return &historypb.HistoryEvent{EventType: kind}
	}
	attempt := func(n int32) *historypb.HistoryEvent {
		return &historypb.HistoryEvent{EventType: enumspb.EVENT_TYPE_ACTIVITY_TASK_STARTED, Attributes: &historypb.HistoryEvent_ActivityTaskStartedEventAttributes{
			ActivityTaskStartedEventAttributes: &historypb.ActivityTaskStartedEventAttributes{Attempt: n},
		}}
	}
	continued := &historypb.HistoryEvent{EventType: enumspb.EVENT_TYPE_WORKFLOW_EXECUTION_STARTED, Attributes: &historypb.HistoryEvent_WorkflowExecutionStartedEventAttributes{
		WorkflowExecutionStartedEventAttributes: &historypb.WorkflowExecutionStartedEventAttributes{ContinuedExecutionRunId: "before"},
	}}
	started, signalled := event(enumspb.EVENT_TYPE_WORKFLOW_EXECUTION_STARTED), event(enumspb.EVENT_TYPE_WORKFLOW_EXECUTION_SIGNALED)
	task, completed := event(enumspb.EVENT_TYPE_WORKFLOW_TASK_SCHEDULED), event(enumspb.EVENT_TYPE_WORKFLOW_TASK_COMPLETED)
	local := &historypb.HistoryEvent{EventType: enumspb.EVENT_TYPE_MARKER_RECORDED, Attributes: &historypb.HistoryEvent_MarkerRecordedEventAttributes{
		MarkerRecordedEventAttributes: &historypb.MarkerRecordedEventAttributes{MarkerName: "LocalActivity"},
	}}
	for _, tt := range []struct {
		name string
		run  []*historypb.HistoryEvent
		want int
	}{
		{"a start", []*historypb.HistoryEvent{started, task}, 1},
		{"a continued run is a start", []*historypb.HistoryEvent{continued, task}, 1},
		{"SignalWithStart is one Action", []*historypb.HistoryEvent{started, signalled, task}, 1},
		{"a start and a signal are two", []*historypb.HistoryEvent{started, task, signalled}, 2},
		{"a signal to a continued run counts separately", []*historypb.HistoryEvent{continued, signalled, task}, 2},
		{"a child is its request and its start", []*historypb.HistoryEvent{started, task, event(enumspb.EVENT_TYPE_START_CHILD_WORKFLOW_EXECUTION_INITIATED), event(enumspb.EVENT_TYPE_CHILD_WORKFLOW_EXECUTION_STARTED), started, task}, 3},
		{"each attempt of an activity", []*historypb.HistoryEvent{started, task, attempt(3)}, 4},
		{"the local activities of a workflow task are one", []*historypb.HistoryEvent{started, task, completed, local, local, task, completed, local}, 3},
		{"timers and search attributes", []*historypb.HistoryEvent{started, task, event(enumspb.EVENT_TYPE_TIMER_STARTED), event(enumspb.EVENT_TYPE_UPSERT_WORKFLOW_SEARCH_ATTRIBUTES)}, 3},
		{"workflow tasks and results are free", []*historypb.HistoryEvent{started, task, event(enumspb.EVENT_TYPE_WORKFLOW_TASK_COMPLETED), event(enumspb.EVENT_TYPE_ACTIVITY_TASK_COMPLETED), event(enumspb.EVENT_TYPE_WORKFLOW_EXECUTION_COMPLETED)}, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := actionsOf(tt.run); got != tt.want {
				t.Errorf("%d actions, want %d", got, tt.want)
			}
		})
	}
}
