//go:build soak

package worker_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/sdk/temporal"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// disruptions are the actions that the Temporal UI offers on a workflow.
var disruptions = map[string]func(w *addonWorld, id string) error{
	"terminated": func(w *addonWorld, id string) error {
		return w.temporal.TerminateWorkflow(w.t.Context(), id, "", "by hand")
	},
	"cancelled": func(w *addonWorld, id string) error {
		ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
		defer cancel()

		// A canceled operation starts the next run at once, so the latest run may never be seen as canceled.
		now, err := w.temporal.DescribeWorkflow(ctx, id, "")
		if err != nil {
			return err
		}

		if err := w.temporal.CancelWorkflow(ctx, id, ""); err != nil {
			return err
		}

		if err := w.temporal.GetWorkflow(ctx, id, now.WorkflowExecution.RunID).Get(ctx, nil); !temporal.IsCanceledError(err) {
			return fmt.Errorf("the workflow did not end as canceled: %w", err)
		}

		return nil
	},
	"reset": func(w *addonWorld, id string) error {
		now, err := w.temporal.DescribeWorkflow(w.t.Context(), id, "")
		if err != nil {
			return err
		}
		run := now.WorkflowExecution.RunID // pin the run, because the workflow may continue as new
		history := w.temporal.GetWorkflowHistory(w.t.Context(), id, run, true, enumspb.HISTORY_EVENT_FILTER_TYPE_ALL_EVENT)
		for {
			event, err := history.Next()
			if err != nil {
				return err
			}
			if event.EventType != enumspb.EVENT_TYPE_WORKFLOW_TASK_COMPLETED {
				continue
			}
			return w.reset(id, run, event.EventId)
		}
	},
}

func TestSoakDisruptedWorkflowRepeatsNoStep(t *testing.T) {
	t.Parallel()
	w, created := newAddonWorld(t), &jobCounter{byNamespace: map[string]int{}}
	w.before = created.before
	w.run()
	var group sync.WaitGroup
	for how, disrupt := range disruptions {
		o := w.create(disruptedSource("blue"), func(o *addons.Addon) { o.Spec.ManualSync = true })
		d := disrupted{racer{w, nil, o}, how, disrupt, created}
		group.Go(d.runScenario)
	}
	group.Wait()
}

func disruptedSource(color string) string {
	return job("first", "pre-install") + job("second", "pre-install") + configMapManifest("shop", color) + job("last", "pre-delete")
}

// disrupted is an add-on whose workflow is disrupted repeatedly.
type disrupted struct {
	racer

	how     string
	disrupt func(w *addonWorld, id string) error
	created *jobCounter
}

func (d *disrupted) runScenario() {
	d.duringSync()
	d.afterApproval()
	d.duringUninstall()
}

// duringSync disrupts the workflow between two hooks of an approved sync.
func (d *disrupted) duringSync() {
	pending := d.await(d.o, "a plan is pending", awaitingApproval)
	d.patch(d.o, fmt.Sprintf(`{"spec":{"approve":%q}}`, pending.Status.Plan.Hash))
	d.completeJob(d.o, "first")
	d.awaitJob(d.o, "second")
	d.disruptNow("in a sync")
	d.completeJob(d.o, "second")
	d.await(d.o, "it is Synced after it was "+d.how+" in a sync", synced)
	d.checkState("after the first sync", "blue", 2)
	d.checkHistory("after the first sync", 1)
}

// afterApproval disrupts the workflow after an approved change is applied, and again after a user reverts it.
// The approval must not be reused.
func (d *disrupted) afterApproval() {
	d.source.set(d.o.Name, disruptedSource("red"))
	d.wake(d.o)
	d.approve()
	d.disruptNow("when it was Synced")
	o := d.configMap(d.o, "shop")
	d.must(d.live.Patch(d.t.Context(), o, merge(`{"data":{"color":"blue"}}`), client.FieldOwner("somebody")))
	d.wake(d.o)
	d.await(d.o, "the plan is pending again", awaitingApproval)
	d.disruptNow("with a pending plan")
	d.patch(d.o, notePatch)
	before := d.o.Status.ObservedInputs
	d.await(d.o, "it has been reconciled", func(o *addons.Addon) bool { return awaitingApproval(o) && o.Status.ObservedInputs != before })
	d.checkState("with a used approval", "blue", 2)
	d.approve()
	d.checkState("after another approval", "red", 2)
	d.checkHistory("after three approvals", 3)
}

// duringUninstall disrupts the workflow while the pre-delete hook runs.
func (d *disrupted) duringUninstall() {
	d.uninstall(d.o)
	d.awaitJob(d.o, "last")
	d.disruptNow("in an uninstall")
	if d.configMap(d.o, "shop").Name == "" {
		d.t.Errorf("%s: the ConfigMap was deleted before the hook finished", d.how)
	}
	d.completeJob(d.o, "last")
	d.awaitDeleted(d.o)
	d.checkState("after the uninstall", "", 3)
}

// disruptNow disrupts the workflow and then signals it, which starts a new run if needed.
func (d *disrupted) disruptNow(when string) {
	if err := d.disrupt(d.addonWorld, wire.AddonID(addonRef(d.o))); err != nil {
		d.t.Errorf("%s %s: %v", d.how, when, err)
	}
	d.wake(d.o)
}

// checkState checks the ConfigMap's color and the number of Jobs created.
func (d *disrupted) checkState(when, color string, jobs int) {
	d.t.Helper()
	if got := d.configMap(d.o, "shop").Data["color"]; got != color {
		d.t.Errorf("%s, %s: the object is %q, want %q", d.how, when, got, color)
	}
	if got := d.created.count(d.o.Name); got != jobs {
		d.t.Errorf("%s, %s: %d Jobs were created, want %d", d.how, when, got, jobs)
	}
}

// checkHistory checks that the history has want syncs, all successful and approved by "somebody".
func (d *disrupted) checkHistory(when string, want int) {
	d.t.Helper()
	d.must(d.live.Get(d.t.Context(), client.ObjectKeyFromObject(d.o), d.o))
	for _, h := range d.o.Status.History {
		if h.Outcome != addons.OutcomeSucceeded || h.Who != "somebody" {
			d.t.Errorf("%s, %s: unexpected history entry %+v", d.how, when, h)
		}
	}
	if got := len(d.o.Status.History); got != want {
		d.t.Errorf("%s, %s: %d syncs in the history, want %d: %+v", d.how, when, got, want, d.o.Status.History)
	}
}
