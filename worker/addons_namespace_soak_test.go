//go:build soak

package worker_test

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// TestSoakAddonsShareANamespace has two add-ons with createNamespace, and one that renders the
// same Namespace with an annotation of its own.
func TestSoakAddonsShareANamespace(t *testing.T) {
	t.Parallel()
	w := newAddonWorld(t)
	var all []*addons.Addon
	home := ""
	shares := func(o *addons.Addon) {
		if home == "" {
			home = o.Name + "-home"
		}
		o.Spec.Namespace, o.Spec.CreateNamespace = home, true
	}
	all = append(all, w.create(configMapManifest("one", "red"), shares), w.create(configMapManifest("two", "red"), shares))
	all = append(all, w.create("apiVersion: v1\nkind: Namespace\nmetadata: {name: NS, annotations: {level: privileged}}\n---\n"+configMapManifest("three", "red"), shares,
		func(o *addons.Addon) { o.Spec.AllowAdoptChanges = true }))
	w.run() // all three start concurrently
	checkOwnedByThird := func() {
		t.Helper()
		var ns corev1.Namespace
		w.must(w.live.Get(t.Context(), client.ObjectKey{Name: home}, &ns))
		if ns.Annotations["level"] != "privileged" || ns.Labels[addons.LabelAddon] != all[2].Name {
			t.Errorf("the namespace has %+v", ns.ObjectMeta)
		}
	}
	for _, o := range all {
		w.await(o, "it is synced", synced)
	}
	checkOwnedByThird()
	for _, o := range all[:2] {
		w.patch(o, `{"spec":{"title":"looked at again"}}`)
		now := w.await(o, "it is synced again", func(o *addons.Addon) bool { return synced(o) && o.Status.ObservedGeneration == o.Generation })
		if slices.ContainsFunc(now.Status.History, func(e addons.HistoryEntry) bool { return strings.Contains(e.Message, "update Namespace") }) {
			t.Errorf("its history is %+v", now.Status.History)
		}
	}
	checkOwnedByThird()
	w.patch(all[0], `{"metadata":{"annotations":{"`+addons.AnnotationUninstall+`":"true"}}}`)
	w.must(w.live.Delete(t.Context(), all[0]))
	w.wake(all[0])
	w.awaitDeleted(all[0])
	w.await(all[1], "it is still synced", synced)
	checkOwnedByThird()
}
