package cluster_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/internal/addons/manifest"
)

func TestARetainedHookIsAppliedInPlace(t *testing.T) {
	t.Parallel()

	const claim = "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}"

	w := newHookWorld(t)
	always := policies(manifest.BeforeHookCreation, manifest.HookSucceeded, manifest.HookFailed)
	namespace := w.hook("{apiVersion: v1, kind: Namespace, metadata: {name: "+w.namespace+"-data}}", always)
	namespace.SetNamespace("")

	keptInTheCluster := w.hook("{apiVersion: v1, kind: ConfigMap, metadata: {name: live}}", always)
	annotated := keptInTheCluster.DeepCopy()
	annotated.SetAnnotations(map[string]string{"argocd.argoproj.io/sync-options": "Delete=false"})
	w.must(w.Client.Create(t.Context(), annotated))

	kept := w.hook("{apiVersion: v1, kind: Secret, metadata: {name: kept, annotations: {helm.sh/resource-policy: keep}}}", policies(manifest.HookFailed))

	for _, h := range []manifest.Hook{namespace, w.hook(claim, always), kept, keptInTheCluster} {
		_, err := w.run(h, "1", time.Minute).result()
		w.must(err)

		uid := w.live(h).GetUID()
		w.must(w.Succeeded(t.Context(), ran("1", h)))

		h.SetLabels(map[string]string{"version": "2"})
		_, err = w.run(h, "2", time.Minute).result()
		w.must(err)
		w.must(w.Failed(t.Context(), ran("2", h)[0], nil))

		if live := w.live(h); live == nil || live.GetUID() != uid || live.GetDeletionTimestamp() != nil || live.GetLabels()["version"] != "2" {
			t.Errorf("%s is %v, want the first object with the new label", h.ID(), live)
		}
	}

	changed := w.hook(claim)
	changed.Object.Object["spec"].(map[string]any)["accessModes"] = []any{"ReadWriteMany"}
	w.wantFailure(w.run(changed, "3", time.Minute), "is never deleted", "immutable")
}

func TestARetainedHookLosesTheFieldsThatItsSourceDrops(t *testing.T) {
	t.Parallel()

	w := newHookWorld(t)

	// The first run creates the object, and the others apply it.
	for _, test := range []struct{ run, data string }{{"1", "{a: x, b: x, c: x}"}, {"2", "{a: x, b: x}"}, {"3", "{a: x}"}} {
		h := w.hook("{apiVersion: v1, kind: ConfigMap, metadata: {name: kept, annotations: {helm.sh/resource-policy: keep}}, data: " + test.data + "}")

		_, err := w.run(h, test.run, time.Minute).result()
		w.must(err)

		if diff := cmp.Diff(h.Object.Object["data"], w.live(h).Object["data"]); diff != "" {
			t.Errorf("run %s (-want +got):\n%s", test.run, diff)
		}
	}
}

func TestARetainedHookKeepsTheFieldsThatTheClusterSet(t *testing.T) {
	t.Parallel()

	w := newHookWorld(t)
	claim := w.hook("{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}")
	namespace := w.hook("{apiVersion: v1, kind: Namespace, metadata: {name: " + w.namespace + "-data}}")
	namespace.SetNamespace("")

	for _, test := range []struct {
		hook  manifest.Hook
		patch string
	}{
		{claim, `{"spec": {"volumeName": "bound", "storageClassName": "standard"}}`},
		{namespace, `{"metadata": {"labels": {"team": "web"}}}`},
	} {
		_, err := w.run(test.hook, "1", time.Minute).result()
		w.must(err)

		before := w.live(test.hook)
		w.must(w.Client.Patch(t.Context(), before, client.RawPatch(types.MergePatchType, []byte(test.patch)), client.FieldOwner("controller")))

		_, err = w.run(test.hook, "2", time.Minute).result()
		w.must(err)

		after := w.live(test.hook)
		want := []any{before.Object["spec"], before.GetLabels(), before.GetFinalizers()}

		if diff := cmp.Diff(want, []any{after.Object["spec"], after.GetLabels(), after.GetFinalizers()}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", test.hook.ID(), diff)
		}
	}
}

func TestAKeptJobRunsAgain(t *testing.T) {
	t.Parallel()

	w := newHookWorld(t)
	h := w.job("migrate")
	h.SetAnnotations(map[string]string{"helm.sh/resource-policy": "keep"})

	for _, run := range []string{"1", "2"} {
		r := w.start(h, run)
		w.status(h, completed)

		_, err := r.result()
		w.must(err)
	}
}
