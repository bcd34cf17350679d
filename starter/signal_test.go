package starter_test

import (
	"testing"

	enumspb "go.temporal.io/api/enums/v1"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/starter"
	"example.com/fairlead/temporal/wire"
)

func TestSignalRestartsATerminatedWorkflow(t *testing.T) {
	signaller := &starter.Signaller{Temporal: localtest.TemporalClient(t)}
	proxy := wire.ProxyRef{Namespace: "shop", Name: "terminated", UID: "uid-terminated"}
	id := wire.ProxyID(proxy)

	if err := signaller.Changed(t.Context(), proxy); err != nil {
		t.Fatal(err)
	}

	if err := signaller.Temporal.TerminateWorkflow(t.Context(), id, "", "test"); err != nil {
		t.Fatal(err)
	}

	// A probe result is the only event that an idle proxy gets.
	if err := signaller.Health(t.Context(), proxy, wire.Health{}); err != nil {
		t.Fatal(err)
	}

	latest, err := signaller.Temporal.DescribeWorkflow(t.Context(), id, "")
	if err != nil {
		t.Fatal(err)
	}

	if got := latest.RawResponse.GetWorkflowExecutionInfo().GetStatus(); got != enumspb.WORKFLOW_EXECUTION_STATUS_RUNNING {
		t.Errorf("status = %s, want Running", got)
	}
}
