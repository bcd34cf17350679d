package addon_test

import (
	"context"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/preview"
)

// sweptWorld has a sweep of one add-on, and no watch.
type sweptWorld struct {
	*world
	client.Reader

	sweep       *addon.Sweep
	workflows   *fakeWorkflows
	comparisons int
}

func (w *sweptWorld) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	list.(*addons.AddonList).Items = []addons.Addon{*w.object()}
	return nil
}

func (w *sweptWorld) Preview(ctx context.Context, a *addons.Addon) (*preview.Preview, error) {
	w.comparisons++
	return w.Previewer.Preview(ctx, a)
}

func (w *sweptWorld) sweepOnce() (compared, signalled bool) {
	w.comparisons = 0
	_, err := w.sweep.SweepAddons(w.t.Context())
	w.must(err)
	return w.comparisons > 0, slices.Contains(w.workflows.drain(), w.ref.Name)
}

func TestSweepComparesOnlyAfterAChange(t *testing.T) {
	settings := configMap("first", "blue")
	for name, change := range map[string]func(w *world){
		"edited object": func(w *world) {
			w.must(w.admin.Patch(w.t.Context(), w.live(settings), client.RawPatch(types.MergePatchType, []byte(`{"data":{"color":"red"}}`))))
		},
		"deleted object": func(w *world) { w.must(w.admin.Delete(w.t.Context(), w.live(settings))) },
		"status of an object": func(w *world) {
			w.must(w.admin.Status().Patch(w.t.Context(), w.live(operator), client.RawPatch(types.MergePatchType, []byte(stalledStatus))))
		},
		"source":           func(w *world) { w.source.manifests[0] = configMap("first", "green") },
		"status":           func(w *world) { w.status(func(s *addons.AddonStatus) { s.Health.Status = addons.HealthHealthy }) },
		"lost stored sets": func(w *world) { w.must(w.Store.Drop(w.t.Context(), w.ref.Name)) },
	} {
		t.Run(name, func(t *testing.T) {
			w := &sweptWorld{world: newWorld(t, addons.AddonSpec{}, settings, operator)}
			w.syncAndPublish()
			w.workflows = &fakeWorkflows{running: map[string]bool{w.ref.Name: true}}
			w.sweep = &addon.Sweep{
				Client: w, Previewer: w, Workflows: w.workflows, EnsureKey: w.Store.EnsureKey, Unchanged: w.Previewer,
				Parallel: 1, Log: localtest.Quiet(),
			}
			for i, want := range []bool{true, false, false} {
				if compared, signalled := w.sweepOnce(); compared != want || signalled {
					t.Fatalf("sweep %d: compared %t, signalled %t; want %t and false", i+1, compared, signalled, want)
				}
			}
			change(w.world)
			for i := range 2 {
				if _, signalled := w.sweepOnce(); !signalled {
					t.Errorf("sweep %d after the change did not signal the add-on", i+1)
				}
			}
		})
	}
}
