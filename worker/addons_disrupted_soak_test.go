//go:build soak

package worker_test

import (
	"fmt"
	"sync"
	"testing"

	enumspb "go.temporal.io/api/enums/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/eventually"
	"example.com/fairlead/temporal/wire"
)

// disruptions are what somebody may do to a workflow in the Temporal UI.
var disruptions = map[string]func(w *addonWorld, id string) error{
	"terminated": func(w *addonWorld, id string) error {
		return w.temporal.TerminateWorkflow(w.t.Context(), id, "", "by hand")
	},
	"cancelled": func(w *addonWorld, id string) error {
		err := w.temporal.CancelWorkflow(w.t.Context(), id, "")
		eventually.Until(w.t, "the workflow has ended", func() bool {
			now, err := w.temporal.DescribeWorkflow(w.t.Context(), id, "")
			return err == nil && now.RawResponse.WorkflowExecutionInfo.Status == enumspb.WORKFLOW_EXECUTION_STATUS_CANCELED
		})
		return err
	},
	"reset": func(w *addonWorld, id string) error {
		now, err := w.temporal.DescribeWorkflow(w.t.Context(), id, "")
		if err != nil {
			return err
		}
		run := now.WorkflowExecution.RunID // "" may be another run in the next call: it continues as new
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

func TestSoakADisruptedWorkflowDoesNothingTwice(t *testing.T) {
	t.Parallel()
	w, made := newAddonWorld(t), &jobsMade{of: map[string]int{}}
	w.before = made.before
	w.run()
	var group sync.WaitGroup
	for how, disrupt := range disruptions {
		o := w.create(disruptedSource("blue"), func(o *addons.Addon) { o.Spec.ManualSync = true })
		d := disrupted{racer{w, nil, o}, how, disrupt, made}
		group.Go(d.story)
	}
	group.Wait()
}

func disruptedSource(color string) string {
	return job("first", "pre-install") + job("second", "pre-install") + colored("shop", color) + job("last", "pre-delete")
}

// disrupted is an add-on whose workflow is disrupted again and again.
type disrupted struct {
	racer

	how     string
	disrupt func(w *addonWorld, id string) error
	made    *jobsMade
}

func (d *disrupted) story() {
	d.syncing()
	d.usedUp()
	d.uninstalling()
}

// syncing is disrupted between two hooks of an approved sync.
func (d *disrupted) syncing() {
	waits := d.sees(d.o, "a plan waits", waiting)
	d.patch(d.o, fmt.Sprintf(`{"spec":{"approve":%q}}`, waits.Status.Plan.Hash))
	d.endJob(d.o, "first")
	d.awaitJob(d.o, "second")
	d.now("in a sync")
	d.endJob(d.o, "second")
	d.sees(d.o, "it is Synced after it was "+d.how+" in a sync", synced)
	d.has("after the first sync", "blue", 2)
	d.ends("after the first sync", 1)
}

// usedUp is disrupted when what was approved is applied, and then taken back by somebody.
func (d *disrupted) usedUp() {
	d.source.set(d.o.Name, disruptedSource("red"))
	d.wake(d.o)
	d.approve()
	d.now("when it was Synced")
	o := d.configMap(d.o, "shop")
	d.must(d.live.Patch(d.t.Context(), o, merge(`{"data":{"color":"blue"}}`), client.FieldOwner("somebody")))
	d.wake(d.o)
	d.sees(d.o, "the plan waits again", waiting)
	d.now("with a plan that waits")
	d.patch(d.o, noted)
	before := d.o.Status.ObservedInputs
	d.sees(d.o, "it has been looked at", func(o *addons.Addon) bool { return waiting(o) && o.Status.ObservedInputs != before })
	d.has("with an approval that is used up", "blue", 2)
	d.approve()
	d.has("after another approval", "red", 2)
	d.ends("after three approvals", 3)
}

// uninstalling is disrupted while its hook runs.
func (d *disrupted) uninstalling() {
	d.uninstall(d.o)
	d.awaitJob(d.o, "last")
	d.now("in an uninstall")
	if d.configMap(d.o, "shop").Name == "" {
		d.t.Errorf("%s: its object is gone before the hook has ended", d.how)
	}
	d.endJob(d.o, "last")
	d.gone(d.o)
	d.has("after the uninstall", "", 3)
}

// now disrupts the workflow, and lets the next change wake one.
func (d *disrupted) now(when string) {
	if err := d.disrupt(d.addonWorld, wire.AddonID(addonRef(d.o))); err != nil {
		d.t.Errorf("%s %s: %v", d.how, when, err)
	}
	d.wake(d.o)
}

// has fails the test unless the object is so, and so many Jobs were made.
func (d *disrupted) has(when, color string, jobs int) {
	d.t.Helper()
	if got := d.configMap(d.o, "shop").Data["color"]; got != color {
		d.t.Errorf("%s, %s: the object is %q, want %q", d.how, when, got, color)
	}
	if got := d.made.in(d.o.Name); got != jobs {
		d.t.Errorf("%s, %s: %d Jobs were made, want %d", d.how, when, got, jobs)
	}
}

// ends fails the test unless the history has so many syncs, which all succeeded by somebody's
// word.
func (d *disrupted) ends(when string, want int) {
	d.t.Helper()
	d.must(d.live.Get(d.t.Context(), client.ObjectKeyFromObject(d.o), d.o))
	for _, h := range d.o.Status.History {
		if h.Outcome != addons.OutcomeSucceeded || h.Who != "somebody" {
			d.t.Errorf("%s, %s: a sync %+v", d.how, when, h)
		}
	}
	if got := len(d.o.Status.History); got != want {
		d.t.Errorf("%s, %s: %d syncs in the history, want %d: %+v", d.how, when, got, want, d.o.Status.History)
	}
}
