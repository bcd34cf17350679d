package addon_test

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon/watch"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

const stalledStatus = `{"status":{"observedGeneration":1,"conditions":[{"type":"Progressing","status":"False","reason":"ProgressDeadlineExceeded"}]}}`

// syncAndPublish syncs the add-on, and writes the status that a sweep finds up to date.
func (w *world) syncAndPublish() wire.AddonApplied {
	p, done := w.syncOnce()
	w.status(func(s *addons.AddonStatus) {
		s.Phase = addons.PhaseSynced
		s.Revision = p.Revision
		s.Health = &addons.Health{Status: addons.HealthStatus(done.Health.Status), Message: done.Health.Message}
	})
	return done
}

func TestChangeOfHealthIsSignalled(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, operator)
	reads := &countedReads{WithWatch: localtest.Client(t, localtest.ControlPlane(t))}
	w.Previewer.Cluster.Client = reads
	done := w.syncAndPublish()
	var signals atomic.Int64
	w.Log = localtest.Quiet()
	w.Workflows = &fakeWorkflows{}
	drift := &watch.Drift{Cache: w.admin, Live: w.admin, Previewer: w.Previewer, Log: w.Log, Signal: func(_ context.Context, d wire.AddonDrift) error {
		if d.Addon == w.ref && d.Health {
			signals.Add(1)
		}
		return nil
	}}
	w.Drift = drift
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { drift.Run(t.Context()) })
	running.Go(func() { watch.Waits(t.Context(), w.Activities) })
	eventually.Until(t, "the first check", func() bool { return reads.n.Load() > 0 })
	if signals.Load() != 0 {
		t.Fatalf("%d signals before the health changed, want none", signals.Load())
	}

	w.must(w.admin.Status().Patch(t.Context(), w.live(operator), client.RawPatch(types.MergePatchType, []byte(stalledStatus))))
	eventually.Until(t, "a signal", func() bool { return signals.Load() > 0 })

	now, err := w.AwaitHealth(t.Context(), wire.AddonAwaitHealthInput{Addon: w.ref, Inventory: done.Inventory, Known: done.Health})
	if err != nil || now.Status != string(addons.HealthDegraded) {
		t.Errorf("health = %+v, %v; want Degraded", now, err)
	}
	eventually.Until(t, "the signal repeats, because the status is still outdated", func() bool { return signals.Load() > 1 })
}

func TestTheEndOfAJobWakesThePlanThatReplacesIt(t *testing.T) {
	job := regularJob("migrate", fluxForce, "", "v1")
	w := newWorld(t, addons.AddonSpec{ReplacePolicy: addons.ReplaceOnApproval}, job)
	w.syncAndPublish()
	w.status(func(s *addons.AddonStatus) {
		s.Phase = addons.PhaseOutOfSync
		s.Plan = &addons.Plan{Hash: "waiting", Replace: 1}
	})

	workflows := &fakeWorkflows{}
	w.Workflows = workflows
	w.Log = localtest.Quiet()
	w.Drift = &watch.Drift{Signal: func(context.Context, wire.AddonDrift) error { return nil }}
	w.finish(job, "", completed)

	var running sync.WaitGroup

	t.Cleanup(running.Wait)
	running.Go(func() { watch.Waits(t.Context(), w.Activities) })

	eventually.Until(t, "a signal to plan again", func() bool { return slices.Contains(workflows.drain(), w.ref.Name) })
}
