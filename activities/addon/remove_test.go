package addon_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

const operator = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: operator, namespace: NS}
spec:
  selector: {matchLabels: {app: operator}}
  template:
    metadata: {labels: {app: operator}}
    spec: {containers: [{name: main, image: example/none}]}
`

// uninstall sets the uninstall annotation and deletes the Addon.
func (w *world) uninstall() {
	w.t.Helper()

	// The deletion comes first, because the uninstalls of parallel tests would wait for an Addon that has only the annotation.
	w.must(w.admin.Delete(w.t.Context(), w.object()))

	o := w.object()
	o.Annotations = map[string]string{addons.AnnotationUninstall: "true"}
	w.must(w.admin.Update(w.t.Context(), o))
}

func (w *world) remove() wire.AddonRemoved {
	w.t.Helper()
	got, err := w.RemoveObjects(w.t.Context(), wire.AddonRemoveInput{Addon: w.ref, Inventory: w.object().Status.Sets.Inventory})
	w.must(err)
	w.assertNoSecret(got)
	return got
}

// operate simulates an operator. Once the object in text is being deleted, it removes the object's finalizer,
// but only if the operator's Deployment still exists.
func (w *world) operate(ctx context.Context, text string) {
	for ctx.Err() == nil {
		o := w.live(text)
		if o != nil && o.GetDeletionTimestamp() != nil && w.live(operator) != nil {
			p := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))
			if err := client.IgnoreNotFound(w.admin.Patch(ctx, o, p)); err != nil {
				w.t.Error(err)
			}
			return
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func TestRemovalDeletesCustomResourcesBeforeTheirOperator(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{})
	gadget := w.gadget("Gizmo", "g", ", finalizers: [NS.test/operator]")
	claim := `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: NS}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
`
	policy := `
apiVersion: v1
kind: ConfigMap
metadata: {name: precious, namespace: NS, annotations: {helm.sh/resource-policy: keep}}
`
	w.source.manifests = []string{w.definition("Gizmo"), gadget, operator, claim, policy, configMap("moved", "red"), configMap("a", "blue")}
	w.syncOnce()
	w.patch(configMap("moved", ""), `{"metadata":{"labels":{"`+addons.LabelAddon+`":"other"}}}`)
	w.uninstall()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	operating := make(chan struct{})
	go func() {
		defer close(operating)
		w.operate(ctx, gadget)
	}()
	got := w.remove()
	stop()
	<-operating

	want := wire.AddonRemoved{Deleted: 3, Retained: strings.NewReplacer("NS", w.ns).Replace(
		"ConfigMap NS/moved (it now belongs to add-on other), ConfigMap NS/precious (helm.sh/resource-policy is keep), " +
			"CustomResourceDefinition.apiextensions.k8s.io gizmos.NS.test (a CustomResourceDefinition is never pruned), " +
			"PersistentVolumeClaim NS/data (a PersistentVolumeClaim is never pruned)")}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("removed (-want +got):\n%s", diff)
	}
	for _, gone := range []string{gadget, operator, configMap("a", "")} {
		if w.live(gone) != nil {
			t.Errorf("it is still there: %s", gone)
		}
	}
	for _, stays := range []string{w.definition("Gizmo"), claim, policy, configMap("moved", "")} {
		if o := w.live(stays); o == nil || o.GetDeletionTimestamp() != nil {
			t.Errorf("it is gone: %s", stays)
		}
	}

	if again := w.remove(); again.Deleted != 0 || again.Retained != got.Retained {
		t.Errorf("a second removal says %+v", again)
	}
}

func TestRemovalRequiresTheUninstallAnnotation(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, configMap("a", "blue"))
	w.syncOnce()
	w.must(w.admin.Delete(t.Context(), w.object()))
	_, err := w.RemoveObjects(t.Context(), wire.AddonRemoveInput{Addon: w.ref, Inventory: w.object().Status.Sets.Inventory})
	if !errors.Is(err, outcome.ErrSuperseded) || w.live(configMap("a", "")) == nil {
		t.Errorf("without the annotation: %v", err)
	}
}

// The other add-on is new and cannot be rendered, so it is unknown whether it takes over the object.
func TestRemovalWaitsForAPossibleTakeover(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, configMap("a", "blue"))
	w.syncOnce()
	other := &addons.Addon{Spec: w.object().Spec}
	other.Name = w.ns + "-other"
	w.source.broken = other.Name
	w.must(w.admin.Create(t.Context(), other))
	t.Cleanup(func() { w.must(w.admin.Delete(context.WithoutCancel(t.Context()), other)) })
	w.uninstall()
	want := wire.AddonRemoved{Failed: "ConfigMap " + w.ns + "/a: the add-on " + other.Name +
		" may take it over, and cannot be rendered (fix, suspend or delete that add-on): no such chart"}
	if diff := cmp.Diff(want, w.remove()); diff != "" || w.live(configMap("a", "")) == nil {
		t.Errorf("removed (-want +got):\n%s", diff)
	}
	other.Status = addons.AddonStatus{Phase: addons.PhaseError, ObservedGeneration: other.Generation}
	w.must(w.admin.Status().Update(t.Context(), other)) // its first reconcile failed
	if got := w.remove(); got != (wire.AddonRemoved{Deleted: 1}) || w.live(configMap("a", "")) != nil {
		t.Errorf("then it removes %+v", got)
	}
}

// One of the hooks belongs to an unfinished upgrade, and is not in the applied render.
func TestRemovalStopsHooksThatHang(t *testing.T) {
	first, ended, next, last := job("first", "pre-install"), job("ended", "pre-install"), job("next", "pre-upgrade"), job("last", "pre-delete")
	w := newWorld(t, addons.AddonSpec{}, configMap("a", "blue"), first, ended, last)
	w.createDefaultAccount()
	p := w.preview()
	w.beginSync(p)
	w.abandonHook(p, first, "pre-install", 0, "1/pre-install/0/0")
	w.abandonHook(p, ended, "pre-install", 1, "1/pre-install/1/0")
	w.finish(ended, "1/pre-install/1/0", failed)
	w.endSync(p, w.apply(p, wire.PartAll))
	w.source.manifests = []string{configMap("a", "red"), next, last}
	p = w.preview()
	w.beginSync(p)
	w.abandonHook(p, next, "pre-upgrade", 0, "1/pre-upgrade/0/0")
	w.uninstall()
	w.status(func(s *addons.AddonStatus) { s.Sync = &addons.SyncProgress{ID: "2", Lifecycle: wire.LifecycleDelete} })
	render := wire.AddonPreview{Render: w.object().Status.Sets.Render}
	w.abandonHook(render, last, "pre-delete", 0, "2/pre-delete/0/0")
	for range 2 {
		w.remove()
		for text, stays := range map[string]bool{first: false, ended: true, next: false, last: true} {
			if got := w.live(text) != nil; got != stays {
				t.Errorf("exists: %v, want %v: %s", got, stays, text)
			}
		}
	}
}

func TestRemovalWithoutTheRenderStopsNoHook(t *testing.T) {
	hook := job("first", "pre-install")
	w := newWorld(t, addons.AddonSpec{}, configMap("a", "blue"), hook)
	w.createDefaultAccount()
	p := w.preview()
	w.beginSync(p)
	w.abandonHook(p, hook, "pre-install", 0, "1/pre-install/0/0")
	w.endSync(p, w.apply(p, wire.PartAll))
	w.status(func(s *addons.AddonStatus) { s.Sets.Render = strings.Repeat("0", len(s.Sets.Render)) })
	w.uninstall()
	if got := w.remove(); got != (wire.AddonRemoved{Deleted: 1}) || w.live(hook) == nil {
		t.Errorf("it removes %+v", got)
	}
}

// abandonHook starts a hook and cancels the activity once the Job exists, which leaves the Job unfinished.
func (w *world) abandonHook(p wire.AddonPreview, text, event string, number int, run string) {
	w.t.Helper()
	ctx, giveUp := context.WithCancel(w.t.Context())
	ended := make(chan error, 1)
	go func() {
		_, err := w.RunHook(ctx, wire.AddonHookInput{Addon: w.ref, Render: p.Render, Event: event, Number: number, Run: run, Timeout: time.Minute})
		ended <- err
	}()
	eventually.Until(w.t, "the Job of the hook is there", func() bool { return w.live(text) != nil })
	giveUp()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		w.t.Errorf("the hook ended with %v", err)
	}
}

func TestLostInventoryBlocksTheRemovalUntilItIsRestored(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, configMap("a", "blue"))
	_, done := w.syncOnce()
	backup := &corev1.Secret{}
	w.must(w.admin.Get(t.Context(), client.ObjectKey{Namespace: w.ns, Name: "addon-set-" + done.Inventory + "-0"}, backup))
	w.must(w.admin.Delete(t.Context(), backup))
	w.uninstall()

	_, err := w.RemoveObjects(t.Context(), wire.AddonRemoveInput{Addon: w.ref, Inventory: done.Inventory})
	if !errors.Is(err, outcome.ErrPermanent) || w.color("a") == "" {
		t.Fatalf("error = %v, want a permanent one and the ConfigMap retained", err)
	}

	if message := err.Error(); !strings.Contains(message, "restore its Secret") || strings.Contains(message, "sync the add-on again") {
		t.Errorf("message = %q, want the advice to restore the Secret", message)
	}

	backup.ResourceVersion = ""
	w.must(w.admin.Create(t.Context(), backup))

	if got := w.remove(); got != (wire.AddonRemoved{Deleted: 1}) || w.color("a") != "" {
		t.Errorf("after the restore: removed %+v, want the ConfigMap deleted", got)
	}
}
