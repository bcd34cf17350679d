package harness

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	commonpb "go.temporal.io/api/common/v1"
	enumspb "go.temporal.io/api/enums/v1"
	failurepb "go.temporal.io/api/failure/v1"
	historypb "go.temporal.io/api/history/v1"
)

func TestProblem(t *testing.T) {
	const canary = "CANARY0123456789abcdef"
	payload := func(data string) *historypb.HistoryEvent {
		return &historypb.HistoryEvent{Attributes: &historypb.HistoryEvent_ActivityTaskScheduledEventAttributes{
			ActivityTaskScheduledEventAttributes: &historypb.ActivityTaskScheduledEventAttributes{
				Input: &commonpb.Payloads{Payloads: []*commonpb.Payload{{Data: []byte(data)}}},
			},
		}}
	}
	failure := &historypb.HistoryEvent{Attributes: &historypb.HistoryEvent_ActivityTaskFailedEventAttributes{
		ActivityTaskFailedEventAttributes: &historypb.ActivityTaskFailedEventAttributes{
			Failure: &failurepb.Failure{Message: "refused", Cause: &failurepb.Failure{Message: "user crawler:" + canary}},
		},
	}}
	encoded := func(text string) string {
		return `{"userData":"` + base64.StdEncoding.EncodeToString([]byte(text)) + `"}`
	}
	for _, tt := range []struct {
		name  string
		event *historypb.HistoryEvent
		says  string
	}{
		{"a reference", payload(`{"secret":"auth-0001"}`), ""},
		{"a secret in a payload", payload(`{"password":"` + canary + `x"}`), "secret"},
		{"a secret in the cause of a failure", failure, "secret"},
		{"a secret as bytes", payload(encoded(canary)), "secret"},
		{"a secret as bytes, one further", payload(encoded("#" + canary + "\n")), "secret"},
		{"a secret as bytes, two further", payload(encoded("# " + canary)), "secret"},
		{"a large event", payload(strings.Repeat("x", maxEvent)), "bytes"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := EventProblem(tt.event, Disguises(canary)); (got == "") != (tt.says == "") || !strings.Contains(got, tt.says) {
				t.Errorf("the verdict is %q, want %q", got, tt.says)
			}
		})
	}
}

func TestOnlyTasksThatTheCodeFailedAreReported(t *testing.T) {
	const unhandled = enumspb.WORKFLOW_TASK_FAILED_CAUSE_WORKFLOW_WORKER_UNHANDLED_FAILURE

	for _, tt := range []struct {
		cause         enumspb.WorkflowTaskFailedCause
		kind, message string
		reported      bool
	}{
		{enumspb.WORKFLOW_TASK_FAILED_CAUSE_NON_DETERMINISTIC_ERROR, "", "", true},
		{enumspb.WORKFLOW_TASK_FAILED_CAUSE_BAD_START_CHILD_EXECUTION_ATTRIBUTES, "", "", true},
		{unhandled, "PanicError", "index out of range", true},
		{unhandled, "PanicError", "[TMPRL1101] Potential deadlock detected", false},
		{unhandled, "Unavailable", "connection refused", false},
		{enumspb.WORKFLOW_TASK_FAILED_CAUSE_UNHANDLED_COMMAND, "", "", false},
		{enumspb.WORKFLOW_TASK_FAILED_CAUSE_RESET_WORKFLOW, "", "", false},
	} {
		info := &failurepb.Failure_ApplicationFailureInfo{ApplicationFailureInfo: &failurepb.ApplicationFailureInfo{Type: tt.kind}}
		task := &historypb.WorkflowTaskFailedEventAttributes{Cause: tt.cause, Failure: &failurepb.Failure{Message: tt.message, FailureInfo: info}}
		e := &historypb.HistoryEvent{Attributes: &historypb.HistoryEvent_WorkflowTaskFailedEventAttributes{WorkflowTaskFailedEventAttributes: task}}

		if got := FailedTask(e); (got != "") != tt.reported {
			t.Errorf("FailedTask(%s, %q) = %q, want a report: %t", tt.cause, tt.message, got, tt.reported)
		}
	}
}

func TestLinks(t *testing.T) {
	for _, tt := range []struct {
		name  string
		event *historypb.HistoryEvent
		want  []string
	}{
		{"a first run", &historypb.HistoryEvent{Attributes: &historypb.HistoryEvent_WorkflowExecutionStartedEventAttributes{
			WorkflowExecutionStartedEventAttributes: &historypb.WorkflowExecutionStartedEventAttributes{FirstExecutionRunId: "a", OriginalExecutionRunId: "a"},
		}}, []string{"a", "a"}},
		{"a run continued from another", &historypb.HistoryEvent{Attributes: &historypb.HistoryEvent_WorkflowExecutionStartedEventAttributes{
			WorkflowExecutionStartedEventAttributes: &historypb.WorkflowExecutionStartedEventAttributes{FirstExecutionRunId: "a", ContinuedExecutionRunId: "b"},
		}}, []string{"a", "b"}},
		{"a run that is continued", &historypb.HistoryEvent{Attributes: &historypb.HistoryEvent_WorkflowExecutionContinuedAsNewEventAttributes{
			WorkflowExecutionContinuedAsNewEventAttributes: &historypb.WorkflowExecutionContinuedAsNewEventAttributes{NewExecutionRunId: "c"},
		}}, []string{"c"}},
		{"a reset", &historypb.HistoryEvent{Attributes: &historypb.HistoryEvent_WorkflowTaskFailedEventAttributes{
			WorkflowTaskFailedEventAttributes: &historypb.WorkflowTaskFailedEventAttributes{BaseRunId: "c", NewRunId: "d"},
		}}, []string{"c", "d"}},
		{"another event", &historypb.HistoryEvent{}, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if diff := cmp.Diff(tt.want, LinkedRuns(tt.event), cmpopts.EquateEmpty()); diff != "" {
				t.Errorf("runs (-want +got):\n%s", diff)
			}
		})
	}
}
