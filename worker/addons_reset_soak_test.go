//go:build soak

package worker_test

import (
	"fmt"
	"slices"
	"testing"

	enumspb "go.temporal.io/api/enums/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// TestSoakResetDoesNotRepeatFinishedSync resets a sync whose approval has been used to just before each hook and apply
// activity. It also resets the Addon's workflow to just before the start of that sync.
func TestSoakResetDoesNotRepeatFinishedSync(t *testing.T) {
	t.Parallel()
	w := newAddonWorld(t)
	created := &jobCounter{byNamespace: map[string]int{}}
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
	sync := w.await(o, "it is Synced", synced).Status.Operation
	child, err := w.temporal.DescribeWorkflow(t.Context(), sync, "")
	w.must(err)
	w.must(w.live.Delete(t.Context(), w.configMap(o, "shop"))) // restores the state that the approved plan was computed for
	w.wake(o)
	w.await(o, "a different plan is pending", awaitingApproval)

	points := append(w.resetPoints(sync, child.WorkflowExecution.RunID), w.resetPoints(wire.AddonID(addonRef(o)), run)...)
	if len(points) < 4 {
		t.Errorf("reset points = %v, want three activities and the start of the sync", points)
	}

	for at, point := range points {
		w.must(w.reset(point.id, point.run, point.task))
		_ = w.temporal.GetWorkflow(t.Context(), sync, "").Get(t.Context(), nil) // the sync must end, with any outcome
		w.patchAndReconcile(o, fmt.Sprintf(`{"metadata":{"annotations":{"rendimiento.ai/note":"reset to %d"}}}`, at))
		w.await(o, "a plan is pending after the reset", awaitingApproval)

		if got := created.count(o.Name); got != 1 || w.configMap(o, "shop").Name != "" {
			t.Errorf("after a reset to %d: %d Jobs were created, want 1; the ConfigMap has %v", at, got, w.configMap(o, "shop").Data)
		}
	}
}

type resetPoint struct {
	id, run string
	task    int64
}

// resetPoints returns the workflow tasks of a run that scheduled a hook, an apply or an operation.
func (w *addonWorld) resetPoints(id, run string) (points []resetPoint) {
	w.t.Helper()

	types := []string{wire.ActivityAddonHook, wire.ActivityAddonApply}

	history := w.temporal.GetWorkflowHistory(w.t.Context(), id, run, false, enumspb.HISTORY_EVENT_FILTER_TYPE_ALL_EVENT)
	for history.HasNext() {
		event, err := history.Next()
		w.must(err)

		if s := event.GetActivityTaskScheduledEventAttributes(); s != nil && slices.Contains(types, s.ActivityType.Name) {
			points = append(points, resetPoint{id, run, s.WorkflowTaskCompletedEventId})
		}

		if s := event.GetStartChildWorkflowExecutionInitiatedEventAttributes(); s != nil {
			points = append(points, resetPoint{id, run, s.WorkflowTaskCompletedEventId})
		}
	}

	return points
}
