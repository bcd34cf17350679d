//go:build soak

package worker_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const namespaceManifest = "apiVersion: v1\nkind: Namespace\nmetadata: {name: NS}\n---\n"

// deleteNamespace deletes a namespace and its ConfigMaps. The namespace is Terminating until finalize.
func (w *addonWorld) deleteNamespace(name string) error {
	err := w.live.Delete(w.t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}})
	return errors.Join(err, w.live.DeleteAllOf(w.t.Context(), &corev1.ConfigMap{}, client.InNamespace(name)))
}

// finalize completes the deletion of a namespace, as the namespace controller would.
func (w *addonWorld) finalize(name string) {
	w.t.Helper()
	ns := &corev1.Namespace{}
	w.must(w.live.Get(w.t.Context(), client.ObjectKey{Name: name}, ns))
	w.must(w.live.DeleteAllOf(w.t.Context(), &corev1.ConfigMap{}, client.InNamespace(name)))
	ns.Spec.Finalizers = nil
	w.must(w.live.SubResource("finalize").Update(w.t.Context(), ns))
}

// colors returns the color of each ConfigMap in the add-on's namespace, by name.
func (w *addonWorld) colors(o *addons.Addon) map[string]string {
	w.t.Helper()
	all := &corev1.ConfigMapList{}
	w.must(w.live.List(w.t.Context(), all, client.InNamespace(o.Name)))
	out := map[string]string{}
	for _, c := range all.Items {
		out[c.Name] = c.Data["color"]
	}
	return out
}

func TestSoakAddonRecoversFromNamespaceDeletion(t *testing.T) {
	t.Parallel()
	w := newAddonWorld(t)
	w.run()
	o := w.create(namespaceManifest + configMapManifest("other", "red") + configMapManifest("shop", "red"))
	want := map[string]string{"other": "red", "shop": "red"}
	w.await(o, "synced", synced)
	w.must(w.deleteNamespace(o.Name))
	w.wake(o)
	now := w.await(o, "blocked", func(o *addons.Addon) bool { return o.Status.Phase == addons.PhaseBlocked })
	if m := now.Status.Message; m != "Namespace "+o.Name+": it is being deleted" {
		t.Errorf("while the namespace is terminating, the message is %q", m)
	}
	w.finalize(o.Name)
	now = w.editAndAwait(o, "synced", synced)
	if diff := cmp.Diff(want, w.colors(o)); diff != "" {
		t.Errorf("ConfigMaps (-want +got):\n%s", diff)
	}
	if h := now.Status.History; len(h) != 2 || !strings.HasPrefix(h[1].Message, "create") {
		t.Errorf("history %+v", h)
	}
	if r := now.Status.Releases; len(r) != 2 || r[1].Description != "install" {
		t.Errorf("releases %+v, want a second install", r)
	}
	w.must(w.deleteNamespace(o.Name))
	w.uninstall(o)
	w.awaitDeleted(o)
}

const (
	gadgets = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: gadgets.loss.example.com}
spec:
  group: loss.example.com
  names: {kind: Gadget, plural: gadgets, singular: gadget, listKind: GadgetList}
  scope: Namespaced
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
---
`
	gadget = "apiVersion: loss.example.com/v1\nkind: Gadget\nmetadata: {name: one, namespace: NS}\nspec: {text: a}\n---\n"
)

// deleteKind deletes the Gadget CRD of a group, and waits until the kind is no longer served.
func (w *addonWorld) deleteKind(group string) {
	w.t.Helper()
	o := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": map[string]any{"name": "gadgets." + group},
	}}
	w.must(w.live.Delete(w.t.Context(), o))
	eventually.Until(w.t, "the CRD is deleted", func() bool {
		err := w.live.Get(w.t.Context(), client.ObjectKeyFromObject(o), o)
		return client.IgnoreNotFound(err) == nil && err != nil
	})
	one := &unstructured.Unstructured{}
	one.SetAPIVersion(group + "/v1")
	one.SetKind("Gadget")
	one.SetNamespace("default")
	one.SetName("one")
	eventually.Until(w.t, "the kind is no longer served", func() bool {
		err := w.live.Create(w.t.Context(), one.DeepCopy(), client.DryRunAll)
		return apierrors.IsNotFound(err) || meta.IsNoMatchError(err)
	})
}

func (w *addonWorld) hasGadget(o *addons.Addon) bool {
	w.t.Helper()
	g := &unstructured.Unstructured{}
	g.SetAPIVersion("loss.example.com/v1")
	g.SetKind("Gadget")
	err := w.live.Get(w.t.Context(), client.ObjectKey{Namespace: o.Name, Name: "one"}, g)
	w.must(client.IgnoreNotFound(err))
	return err == nil
}
