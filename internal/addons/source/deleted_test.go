package source_test

import (
	"encoding/base64"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

func TestAPasswordRotatedJustBeforeItsSecretIsDeletedIsFollowed(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", `{{ $p := dig "data" "p" (randAlpha 9 | b64enc) (lookup "v1" "Secret" .Release.Namespace "db") }}`+
		"\n{apiVersion: v1, kind: Secret, metadata: {name: db}, data: {p: {{ $p }} }}")
	a := w.shop(func(s *addons.AddonSpec) { s.Namespace = w.Namespace })
	first := w.mustRender(a)
	events, err := w.cluster.WatchSecrets(t.Context(), metav1.ListOptions{ResourceVersion: "0", FieldSelector: "metadata.namespace=" + w.Namespace})
	w.must(err)
	defer events.Stop()
	w.secret("db", "p", canary)
	w.must(w.admin.Delete(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "db"}}))
	for e := range events.ResultChan() {
		if _, ok := e.Object.(*metav1.PartialObjectMetadata); !ok {
			t.Fatalf("the event holds a %T, want only metadata", e.Object)
		}
		if e.Type == watch.Deleted {
			break
		}
	}
	id := first.Set.Objects[0].ID()
	first.Render, _, err = w.Follow(t.Context(), markApplied(a, first), first.Render, []manifest.ID{id})
	if got := value(t, first, id.String(), "data", "p"); err != nil || got != base64.StdEncoding.EncodeToString([]byte(canary)) {
		t.Errorf("the password is %v, error %v; want the rotated one", got, err)
	}
}
