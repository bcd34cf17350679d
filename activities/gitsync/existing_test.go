package gitsync_test

import (
	"context"
	"fmt"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"example.com/fairlead/activities/gitsync"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
)

// cachedWorker is a worker whose cache changes only when the test refreshes it.
type cachedWorker struct {
	client.Reader
	*gitsync.Activities

	cached addons.AddonList
	// liveLists counts the lists of Addons from the API server.
	liveLists int
}

func (w *fixture) cachedWorker() *cachedWorker {
	worker := &cachedWorker{}
	live := interceptor.NewClient(localtest.Client(w.t, localtest.ControlPlane(w.t)), interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
			if _, ok := list.(*addons.AddonList); ok {
				worker.liveLists++
			}
			return c.List(ctx, list, options...)
		},
	})
	worker.Activities = gitsync.New(live, w.source)
	worker.Cache = worker
	w.must(w.client.List(w.t.Context(), &worker.cached))
	return worker
}

func (c *cachedWorker) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	list.(*addons.AddonList).Items = c.cached.Items
	return nil
}

func (w *fixture) changesBy(worker *cachedWorker) string {
	w.t.Helper()
	report, err := w.run(worker.Activities)
	w.must(err)
	return report.Changes()
}

func described(name string) string { return chart(name) + "description: changed\n" }

func TestUpdateIsPlannedFromTheCache(t *testing.T) {
	w := newFixture(t, files{"addons/a.yaml": chart("a"), "addons/b.yaml": chart("b")})
	w.sync("Synced")
	worker := w.cachedWorker()
	before := worker.cached.DeepCopy()
	w.Push("Change", files{"addons/a.yaml": described("a")})
	equal(t, w.changesBy(worker), "update a")
	equal(t, worker.liveLists, 0)
	equal(t, &worker.cached, before)
}

func TestUnreadableAddonHoldsUpNoOther(t *testing.T) {
	w := newFixture(t, files{"addons/a.yaml": chart("a"), "addons/b.yaml": chart("b")})
	w.sync("Synced")
	worker := w.cachedWorker()
	worker.cached.Items[0].SetSelfLink("unreadable:spec.hookTimeout")
	w.Push("Change", files{"addons/a.yaml": described("a"), "addons/b.yaml": described("b")})
	equal(t, w.changesBy(worker), "update b")
}

func TestRevertIsAppliedBeforeTheCacheShowsTheChange(t *testing.T) {
	w := newFixture(t, files{"addons/a.yaml": chart("a")})
	w.sync("Synced")
	worker := w.cachedWorker()
	w.Push("Change", files{"addons/a.yaml": described("a")})
	equal(t, w.changesBy(worker), "update a")
	w.Push("Revert", files{"addons/a.yaml": chart("a")})
	equal(t, w.changesBy(worker), "update a")
	equal(t, w.addon("a").Spec.Description, "")
}

func TestStaleCacheRemovesNothing(t *testing.T) {
	w := newFixture(t, files{"addons/a.yaml": chart("a"), "addons/b.yaml": chart("b")})
	w.sync("Synced")
	worker := w.cachedWorker()
	w.patch(w.addon("a"), fmt.Sprintf(`{"metadata":{"labels":{%q:null}}}`, addons.LabelGitOps))
	w.Push("Remove the definition of an add-on that was taken over", files{"addons/a.yaml": ""})
	report, err := w.run(worker.Activities)
	w.must(err)
	equal(t, report.Release.Count, 0)
	equal(t, w.addon("a").DeletionTimestamp.IsZero(), true)
}

func TestWriteFromAStaleCacheIsRejectedAndPlannedAgain(t *testing.T) {
	w := newFixture(t, files{"addons/a.yaml": chart("a")})
	w.sync("Synced")
	worker := w.cachedWorker()
	w.Push("Change, which another worker applies", files{"addons/a.yaml": described("a")})
	w.sync("Synced")
	w.Push("Change again", files{"addons/a.yaml": chart("a") + "description: newest\n"})
	_, err := w.run(worker.Activities)
	contains(t, fmt.Sprint(err), "the Addon changed during the sync")
	equal(t, w.changesBy(worker), "update a")
	equal(t, w.addon("a").Spec.Description, "newest")
}
