package addon

import (
	"errors"
	"testing"
	"time"

	"go.temporal.io/sdk/converter"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

func TestSyncRequestSurvivesContinueAsNew(t *testing.T) {
	o := newFake()
	o.claim.ManualSync = true
	state := o.runOnce(t, nil, nil)

	env := environment()
	o.register(env)
	o.calls = nil
	env.RegisterDelayedCallback(func() {
		env.SetContinueAsNewSuggested(true)
		env.SignalWorkflow(wire.SignalSync, wire.SyncInput{Who: "ann"})
	}, time.Second)
	env.ExecuteWorkflow(Workflow, Input{Addon: ref, Version: Version, State: state})
	var again *workflow.ContinueAsNewError
	if err := env.GetWorkflowError(); !errors.As(err, &again) {
		t.Fatalf("the run ended with %v", err)
	}
	var next Input
	if err := converter.GetDefaultDataConverter().FromPayloads(again.Input, &next); err != nil {
		t.Fatal(err)
	}
	o.expectCalls(t)

	env = environment()
	o.register(env)
	env.ExecuteWorkflow(Workflow, next)
	o.expectApprovedBy(t, "ann")
	o.expectPhase(t, wire.AddonSynced)
}
