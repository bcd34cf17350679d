package cluster_test

import (
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestStop(t *testing.T) {
	w := newHookWorld(t)
	of := func(addon string) func(*manifest.Hook) {
		return func(h *manifest.Hook) { h.SetLabels(map[string]string{addons.LabelAddon: addon}) }
	}
	createdBy := func(run string) func(*manifest.Hook) {
		return func(h *manifest.Hook) { h.SetAnnotations(map[string]string{addons.AnnotationHookRun: run}) }
	}
	mine := of(w.Addon)
	pod := w.hook(`
apiVersion: v1
kind: Pod
metadata: {name: check}
spec: {restartPolicy: Never, containers: [{name: main, image: example/none}]}
`, mine)
	hangs, succeeds, fails, spared := w.job("hangs", mine), w.job("succeeds", mine), w.job("fails", mine), w.job("goes-on", mine)
	for _, h := range []manifest.Hook{hangs, succeeds, fails, pod} {
		w.start(h, "1")
	}
	w.start(spared, "2")
	w.status(succeeds, completed)
	w.status(fails, failed)
	settings := w.hook("{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}}", mine)
	_, err := w.run(settings, "1", time.Minute).result()
	w.must(err)
	theirs, notFromARun := w.job("theirs", of("bakery"), createdBy("1")), w.job("somebodys", mine)
	w.must(w.Client.Create(t.Context(), theirs.DeepCopy()))
	w.must(w.Client.Create(t.Context(), notFromARun.DeepCopy()))

	all := map[*manifest.Hook]bool{ // whether the object is retained
		&hangs: false, &pod: false, &succeeds: true, &fails: true, &spared: true, &settings: true, &theirs: true, &notFromARun: true,
	}
	for range 2 {
		for h := range all {
			w.must(w.Stop(t.Context(), *h, func(run string) bool { return run == "2" }))
		}
	}
	for h, stays := range all {
		if got := w.live(*h) != nil; got != stays {
			t.Errorf("exists: %v, want %v: %s", got, stays, h.ID())
		}
	}
}

func TestStopFindsHooksWithGenerateName(t *testing.T) {
	w := newHookWorld(t)
	named := w.job("migrate", func(h *manifest.Hook) {
		h.SetLabels(map[string]string{addons.LabelAddon: w.Addon})
		h.SetName("")
		h.SetGenerateName("migrate-")
	})
	running := w.run(named, "1", time.Minute)
	jobs := func() int {
		var all unstructured.UnstructuredList
		all.SetGroupVersionKind(named.GroupVersionKind())
		w.must(w.Client.List(t.Context(), &all, client.InNamespace(w.namespace)))
		return len(all.Items)
	}
	eventually.Until(t, "the Job is there", func() bool { return jobs() == 1 })
	w.must(w.Stop(t.Context(), named, func(string) bool { return false }))
	if left := jobs(); left != 0 {
		t.Errorf("%d Jobs are left", left)
	}
	if _, err := running.result(); err == nil {
		t.Error("the stopped run reported success")
	}
}
