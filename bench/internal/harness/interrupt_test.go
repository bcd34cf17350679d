package harness

import (
	"slices"
	"strings"
	"testing"

	"go.temporal.io/sdk/client"
)

func TestOnlyOurInterruptionsOfOpenOperationsCount(t *testing.T) {
	const (
		child = `{"eventType":"WorkflowExecutionStarted","workflowExecutionStartedEventAttributes":
			{"workflowType":{"name":"SyncAddon"},"parentWorkflowExecution":{"workflowId":"addon"}}},`
		parent = `{"eventType":"WorkflowExecutionStarted","workflowExecutionStartedEventAttributes":{"workflowType":{"name":"Addon"}}},`
		opened = `{"eventType":"ChildWorkflowExecutionStarted","childWorkflowExecutionStartedEventAttributes":{"workflowType":{"name":"UninstallAddon"}}},`
		closed = `{"eventType":"ChildWorkflowExecutionCompleted"},`
	)

	terminated := func(k Interruption) string {
		return `{"eventType":"WorkflowExecutionTerminated","workflowExecutionTerminatedEventAttributes":{"reason":"` + string(k) + `"}}`
	}
	canceled := func(k Interruption) string {
		return `{"eventType":"WorkflowExecutionCancelRequested","workflowExecutionCancelRequestedEventAttributes":{"cause":"` + string(k) + `"}}`
	}

	var tally InterruptionTally

	for _, events := range []string{
		child + terminated(TerminateChild),
		child + canceled("by its parent"),
		parent + opened + canceled(CancelParent),
		parent + opened + closed + terminated(TerminateParent),
		parent + terminated(TerminateParent),
	} {
		run, err := client.HistoryFromJSON(strings.NewReader(`{"events":[`+events+`]}`), client.HistoryJSONOptions{})
		if err != nil {
			t.Fatal(err)
		}

		tally.Add(run.GetEvents())
	}

	const want = "interruptions that hit: terminate a child (SyncAddon 1), cancel a child (none), terminate its parent (none), cancel its parent (UninstallAddon 1)"
	if got := tally.String(); got != want {
		t.Errorf("summary = %q, want %q", got, want)
	}

	if got, want := tally.Missing(), []string{string(CancelChild), string(TerminateParent)}; !slices.Equal(got, want) {
		t.Errorf("missing = %q, want %q", got, want)
	}
}
