package worker_test

import (
	"fmt"
	"testing"

	commonpb "go.temporal.io/api/common/v1"
	"go.temporal.io/api/workflowservice/v1"
	temporalclient "go.temporal.io/sdk/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

func TestResetDoesNotRepeatAnApproval(t *testing.T) {
	t.Parallel()
	w := newAddonWorld(t)
	w.run()

	// The first workflow task ends with this event, after the start and its signal.
	const firstTask = 5

	signal := func(id, who string) {
		w.must(w.temporal.SignalWorkflow(t.Context(), id, "", wire.SignalSync, wire.SyncInput{Who: who}))
	}
	update := func(id, who string) {
		handle, err := w.temporal.UpdateWorkflow(t.Context(), temporalclient.UpdateWorkflowOptions{
			WorkflowID: id, UpdateName: wire.UpdateSync, Args: []any{wire.SyncInput{Who: who}}, WaitForStage: temporalclient.WorkflowUpdateStageCompleted,
		})
		w.must(err)
		w.must(handle.Get(t.Context(), nil))
	}

	for _, send := range []func(id, who string){signal, update} {
		o := w.create(configMapManifest("shop", "blue"), func(o *addons.Addon) { o.Spec.ManualSync = true })
		id := wire.AddonID(addonRef(o))
		approve := func(who string) []addons.HistoryEntry {
			w.await(o, "a plan waits for "+who, awaitingApproval)
			w.awaitIdle(o)
			send(id, who)
			w.wake(o)

			return w.await(o, "it is synced", synced).Status.History
		}

		approve("ann")
		w.source.set(o.Name, configMapManifest("shop", "red"))
		w.wake(o)
		w.await(o, "another plan waits", awaitingApproval)

		now, err := w.temporal.DescribeWorkflow(t.Context(), id, "")
		w.must(err)
		w.must(w.reset(id, now.RawResponse.GetWorkflowExecutionInfo().GetFirstRunId(), firstTask))
		w.awaitIdle(o)

		if history := approve("bob"); len(history) != 2 || history[1].Who != "bob" {
			t.Errorf("history = %+v, want a sync by ann and one by bob", history)
		}
	}
}

// reset resets a workflow to a workflow task of the given run.
func (w *addonWorld) reset(id, run string, task int64) error {
	_, err := w.temporal.ResetWorkflowExecution(w.t.Context(), &workflowservice.ResetWorkflowExecutionRequest{
		Namespace: w.namespace, WorkflowExecution: &commonpb.WorkflowExecution{WorkflowId: id, RunId: run},
		Reason: "by hand", WorkflowTaskFinishEventId: task, RequestId: fmt.Sprint(id, run, task),
	})
	return err
}
