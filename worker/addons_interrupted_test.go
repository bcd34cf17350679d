package worker_test

import (
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// pauses holds the patches that suspend and resume an add-on, for each way to do so.
var pauses = map[string][2]string{
	"suspend": {`{"spec":{"suspend":true}}`, `{"spec":{"suspend":false}}`},
	"paused":  {`{"metadata":{"annotations":{"rendimiento.ai/paused":"true"}}}`, `{"metadata":{"annotations":{"rendimiento.ai/paused":null}}}`},
}

// The ConfigMap is already applied, so a recreated Addon must not run the install hook again.
func TestDeletionDuringSync(t *testing.T) {
	t.Parallel()
	deleteDuringSync(t, map[string]string{"post-install": "blue"}, false)
}

// deleteDuringSync deletes and recreates an Addon during each hook event. colors has the ConfigMap's value at that event.
func deleteDuringSync(t *testing.T, colors map[string]string, uninstalls ...bool) {
	w := newAddonWorld(t)
	w.run()
	var group sync.WaitGroup
	for _, withObjects := range uninstalls {
		for event, applied := range colors {
			o := w.create(job("first", event) + configMapManifest("shop", "blue"))
			group.Go(func() {
				run := w.awaitJob(o, "first").Annotations[addons.AnnotationHookRun]
				if withObjects {
					w.patch(o, uninstall)
				}
				w.must(w.live.Delete(t.Context(), o))
				w.wake(o)
				w.awaitDeleted(o)
				left := w.configMap(o, "shop")
				if want := map[bool]string{false: applied}[withObjects]; left.Data["color"] != want {
					t.Errorf("uninstall %v in %s: the object is %q, want %q", withObjects, event, left.Data["color"], want)
				}
				if there := w.hasJob(o, "first"); there == withObjects {
					t.Errorf("uninstall %v in %s: the hook is left: %v", withObjects, event, there)
				}
				again := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: o.Name, Labels: w.labels()}, Spec: o.Spec}
				w.must(w.live.Create(t.Context(), again))
				w.wake(again)
				w.finishFirstHook(again, run, left.UID != "")
				if now := w.configMap(o, "shop"); now.Data["color"] != "blue" || left.UID != "" && now.UID != left.UID {
					t.Errorf("uninstall %v in %s: the ConfigMap was %v and is now %v", withObjects, event, left, now)
				}
			})
		}
	}
	group.Wait()
}

func TestUninstallDeletesHookOfHookOnlyAddon(t *testing.T) {
	t.Parallel()
	w := newAddonWorld(t)
	w.run()
	o := w.create(job("first", "pre-install"))
	w.awaitJob(o, "first")
	w.uninstall(o)
	w.awaitDeleted(o)
	if w.hasJob(o, "first") {
		t.Error("the hook is left")
	}
}

// finishFirstHook completes the install of a recreated Addon. If resumes is true, the Addon has found the
// objects of the deleted one, and must resume its hook run, identified by run. Otherwise it must start a new
// hook run.
func (w *addonWorld) finishFirstHook(o *addons.Addon, run string, resumes bool) {
	sameRun := func() bool { return w.awaitJob(o, "first").Annotations[addons.AnnotationHookRun] == run }
	eventually.Until(w.t, "the new Addon has its hook", func() bool { return sameRun() == resumes })
	w.completeJob(o, "first")
	w.await(o, "the new one is Synced", synced) // a second run of the hook would never finish
}
