package worker_test

import (
	"fmt"
	"slices"
	"testing"

	commonpb "go.temporal.io/api/common/v1"
	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/api/workflowservice/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// TestResetDoesNotRepeatFinishedSync resets the workflow to just before each hook and apply activity
// of a sync whose approval has been used.
func TestResetDoesNotRepeatFinishedSync(t *testing.T) {
	t.Parallel()
	w, created := newAddonWorld(t), &jobCounter{byNamespace: map[string]int{}}
	w.before = created.before
	w.run()
	o := w.create(job("first", "pre-install")+configMapManifest("shop", "blue"), func(o *addons.Addon) { o.Spec.ManualSync = true })
	pending := w.await(o, "a plan is pending", awaitingApproval)
	w.patch(o, `{"spec":{"approve":"`+pending.Status.Plan.Hash+`"}}`)
	w.awaitJob(o, "first")
	now, err := w.temporal.DescribeWorkflow(t.Context(), wire.AddonID(addonRef(o)), "")
	w.must(err)
	run := now.WorkflowExecution.RunID
	w.completeJob(o, "first")
	w.await(o, "it is Synced", synced)
	w.must(w.live.Delete(t.Context(), w.configMap(o, "shop"))) // restores the state that the approved plan was computed for
	w.wake(o)
	w.await(o, "a different plan is pending", awaitingApproval)
	for _, at := range w.schedulingTasks(o, run, wire.ActivityAddonHook, wire.ActivityAddonApply) {
		w.must(w.reset(wire.AddonID(addonRef(o)), run, at))
		w.patchAndReconcile(o, fmt.Sprintf(`{"metadata":{"annotations":{"rendimiento.ai/note":"reset to %d"}}}`, at))
		w.await(o, "a plan is pending after the reset", awaitingApproval)
		if got := created.count(o.Name); got != 1 || w.configMap(o, "shop").Name != "" {
			t.Errorf("after a reset to %d: %d Jobs were created, want 1; the ConfigMap has %v", at, got, w.configMap(o, "shop").Data)
		}
	}
}

// schedulingTasks returns the event IDs of the workflow tasks that scheduled activities of these types.
func (w *addonWorld) schedulingTasks(o *addons.Addon, run string, types ...string) (tasks []int64) {
	w.t.Helper()
	history := w.temporal.GetWorkflowHistory(w.t.Context(), wire.AddonID(addonRef(o)), run, false, enumspb.HISTORY_EVENT_FILTER_TYPE_ALL_EVENT)
	for history.HasNext() {
		event, err := history.Next()
		w.must(err)
		if s := event.GetActivityTaskScheduledEventAttributes(); s != nil && slices.Contains(types, s.ActivityType.Name) {
			tasks = append(tasks, s.WorkflowTaskCompletedEventId)
		}
	}
	if len(tasks) < 3 {
		w.t.Errorf("the run has %d such activities, want 3", len(tasks))
	}
	return tasks
}

// reset resets a workflow to a workflow task of the given run.
func (w *addonWorld) reset(id, run string, task int64) error {
	_, err := w.temporal.ResetWorkflowExecution(w.t.Context(), &workflowservice.ResetWorkflowExecutionRequest{
		Namespace: w.namespace, WorkflowExecution: &commonpb.WorkflowExecution{WorkflowId: id, RunId: run},
		Reason: "by hand", WorkflowTaskFinishEventId: task, RequestId: fmt.Sprint(id, run, task),
	})
	return err
}
