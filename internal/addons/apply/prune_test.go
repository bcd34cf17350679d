package apply_test

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestPrune(t *testing.T) {
	t.Run("an object that is no longer rendered is deleted", func(t *testing.T) {
		w := newWorld(t, blue, other)
		w.syncOnce()
		w.render(other)
		w.syncOnce()
		if w.live(blue) != nil || w.live(other) == nil {
			t.Errorf("settings %v, other %v", w.live(blue), w.live(other))
		}
	})
	t.Run("an object recreated after planning is retained", func(t *testing.T) {
		w := newWorld(t, blue, other)
		w.syncOnce()
		w.render(other)
		p := w.plan()
		w.delete(blue)
		w.must(w.c.Create(t.Context(), newWorldObject(w, blue)))
		_, err := w.sync(p)
		if err == nil || !strings.Contains(err.Error(), "settings") || w.live(blue) == nil {
			t.Errorf("error %v, live %v", err, w.live(blue))
		}
	})
	t.Run("a blocking finalizer is reported", func(t *testing.T) {
		w := newWorld(t, blue, other)
		w.syncOnce()
		w.patch(blue, `{"metadata":{"finalizers":["example.com/wait"]}}`)
		w.render(other)
		progress := make(chan string, 100)
		w.Progress = func(message string) { progress <- message }
		p := w.plan()
		failed := make(chan error, 1)
		go func() { failed <- w.Applier.Prune(t.Context(), w.Request, p) }()
		eventually.Until(t, "the finalizer is reported", func() bool {
			select {
			case message := <-progress:
				return strings.Contains(message, "example.com/wait")
			case <-time.After(10 * time.Millisecond):
				return false
			}
		})
		w.patch(blue, `{"metadata":{"finalizers":null}}`)
		w.must(<-failed)
	})
}

func TestPruneSucceedsIfTheCRDIsDeletedAfterPlanning(t *testing.T) {
	gadget := strings.NewReplacer("widget", "gadget", "Widget", "Gadget")
	kind, one := gadget.Replace(widgetCRD), gadget.Replace(widget)
	w := newWorld(t, kind, one, other)
	w.syncOnce()
	w.render(other)
	p := w.plan()
	id := newWorldObject(w, one).GroupVersionKind().GroupKind()
	w.delete(kind)
	eventually.Until(t, "the kind is gone", func() bool {
		meta.MaybeResetRESTMapper(w.Mapper)
		_, err := w.Mapper.RESTMapping(id)
		return meta.IsNoMatchError(err)
	})
	_, err := w.sync(p)
	w.must(err)
}

func TestDeletionTimeoutNamesTheFinalizers(t *testing.T) {
	w := newWorld(t, blue, other)
	w.syncOnce()
	w.patch(blue, `{"metadata":{"finalizers":["example.com/wait"]}}`)
	w.render(other)
	w.GoneWithin = 10 * time.Second // long enough to read the finalizers on a slow machine
	_, err := w.sync(w.plan())
	if err == nil || !strings.Contains(err.Error(), "ConfigMap "+w.ns+`/settings: still terminating after 10s, blocked by finalizers ["example.com/wait"]`) {
		t.Errorf("error %v", err)
	}
}

func TestReplace(t *testing.T) {
	job := `
apiVersion: batch/v1
kind: Job
metadata: {name: once, namespace: NS}
spec:
  template:
    spec: {restartPolicy: Never, containers: [{name: once, image: "once:1"}]}
`
	newer := strings.Replace(job, "once:1", "once:2", 1)
	t.Run("requires replacePolicy", func(t *testing.T) {
		w := newWorld(t, job)
		w.syncOnce()
		w.render(newer)
		_, err := w.sync(w.plan())
		if err == nil || !strings.Contains(err.Error(), "replacePolicy") {
			t.Errorf("error %v", err)
		}
	})
	t.Run("deletes and recreates the object", func(t *testing.T) {
		w := newWorld(t, job)
		w.syncOnce()
		before := w.live(job).GetUID()
		w.render(newer)
		w.ReplaceAllowed = true
		w.syncOnce()
		if live := w.live(job); live == nil || live.GetUID() == before || !strings.Contains(imageOf(live), "once:2") {
			t.Errorf("live %v", live)
		}
	})
	t.Run("leaves the pods of a StatefulSet to the next one", func(t *testing.T) {
		w := newWorld(t, database)
		w.syncOnce()
		before := w.live(database).GetUID()
		w.render(strings.Replace(database, "storage: 1Gi", "storage: 2Gi", 1))
		w.ReplaceAllowed = true
		// The orphan finalizer asks the garbage collector to release the pods. The test cluster has no garbage
		// collector, so the test removes the finalizer itself.
		orphans := false
		w.Progress = func(message string) {
			if strings.Contains(message, metav1.FinalizerOrphanDependents) {
				orphans = true
				w.patch(database, `{"metadata":{"finalizers":null}}`)
			}
		}
		w.syncOnce()
		if live := w.live(database); !orphans || live == nil || live.GetUID() == before {
			t.Errorf("pods orphaned: %v; live %v", orphans, live)
		}
	})
	t.Run("resumes after the deletion", func(t *testing.T) {
		w := newWorld(t, job)
		w.syncOnce()
		w.render(newer)
		w.ReplaceAllowed = true
		p := w.plan()
		w.delete(job)
		eventually.Until(t, "the Job is gone", func() bool {
			live := w.live(job)
			if live != nil && len(live.GetFinalizers()) > 0 { // no controller removes them here
				w.patch(job, `{"metadata":{"finalizers":null}}`)
			}
			return live == nil
		})
		_, err := w.sync(p)
		w.must(err)
		if w.live(job) == nil {
			t.Error("it was not made again")
		}
	})
}

const database = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: NS}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: db, image: "db:1"}]}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
`

func imageOf(o *unstructured.Unstructured) string {
	containers, _, _ := unstructured.NestedSlice(o.Object, "spec", "template", "spec", "containers")
	first, _ := containers[0].(map[string]any)
	image, _ := first["image"].(string)
	return image
}

func TestAdopt(t *testing.T) {
	w := newWorld(t, blue)
	theirs := newWorldObject(w, strings.Replace(blue, "{color: blue}", "{color: blue, old: thing}", 1))
	w.must(w.c.Create(t.Context(), theirs, client.FieldOwner("helm")))
	w.Adopt = true
	p := w.plan()
	_, err := w.sync(p)
	w.must(err)
	var live corev1.ConfigMap
	w.must(w.c.Get(t.Context(), client.ObjectKey{Namespace: w.ns, Name: "settings"}, &live))
	if live.Data["old"] != "" || live.Data["color"] != "blue" || live.Labels[addons.LabelAddon] != "shop" {
		t.Errorf("Helm's unrendered field was not removed: %v, labels %v", live.Data, live.Labels)
	}
	for _, e := range live.ManagedFields {
		if e.Manager == "helm" {
			t.Error("Helm holds fields still")
		}
	}
	if n := len(written(w.syncOnce())); n != 0 {
		t.Errorf("%d are written the second time", n)
	}
}
