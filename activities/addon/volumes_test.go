package addon_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/storage"
)

const (
	database = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: NS}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: db, image: example/none}]}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
`
	keySecret = "apiVersion: v1\nkind: Secret\nmetadata: {name: key, namespace: NS}\nstringData: {key: " + canary + "}"

	retainedClaim = "PersistentVolumeClaim NS/data-db-0 (a PersistentVolumeClaim is never pruned)"
	retainedKey   = "Secret NS/key (a retained claim may need its generated values)"
)

func volumeClaim(name string) string {
	return "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: " + name + ", namespace: NS}\n" +
		"spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}"
}

// createOwned creates an object that the given live objects own.
func (w *world) createOwned(text string, owners ...string) {
	w.t.Helper()
	w.create(text)

	var refs []metav1.OwnerReference

	for _, text := range owners {
		owner := w.live(text)
		refs = append(refs, metav1.OwnerReference{APIVersion: owner.GetAPIVersion(), Kind: owner.GetKind(), Name: owner.GetName(), UID: owner.GetUID()})
	}

	w.patch(text, fmt.Sprintf(`{"metadata":{"ownerReferences":%s}}`, asJSON(w.t, refs)))
}

// editRender changes the applied render, in which the first object is keySecret.
func (w *world) editRender(change func(*storage.Render)) {
	w.t.Helper()

	r, err := w.Store.Render(w.t.Context(), w.ref.Name, storage.Digest(w.object().Status.Sets.Render))
	w.must(err)
	change(&r)

	digest, err := w.Store.PutRender(w.t.Context(), w.ref.Name, r)
	w.must(err)
	w.status(func(s *addons.AddonStatus) { s.Sets.Render = string(digest) })
}

func markKeyGenerated(r *storage.Render) { r.Set.Objects[0].Generated = "key" }

// wantRetained uninstalls the add-on, and checks the result and whether keySecret is retained with its value.
func (w *world) wantRetained(want string) {
	w.t.Helper()

	before := w.live(keySecret)
	w.uninstall()

	got := w.remove()
	if diff := cmp.Diff(want, strings.ReplaceAll(got.Retained, w.ns, "NS")); diff != "" || got.Failed != "" {
		w.t.Errorf("failure = %q; retained (-want +got):\n%s", got.Failed, diff)
	}

	// The second attempt finds no StatefulSet.
	w.remove()

	switch after := w.live(keySecret); {
	case (after != nil) != strings.Contains(want, retainedKey):
		w.t.Errorf("the Secret exists = %t, want the opposite", after != nil)
	case after == nil:
	case after.GetAnnotations()[addons.AnnotationRetainedBy] != w.ref.Name || !cmp.Equal(after.Object["data"], before.Object["data"]):
		w.t.Errorf("Secret = %v, want its data and the annotation", after)
	}
}

func TestUninstallRetainsGeneratedSecretsIfAClaimRemains(t *testing.T) {
	t.Parallel()

	const both = retainedClaim + ", " + retainedKey

	claim := volumeClaim("data-db-0")
	cluster := configMap("cluster", "blue") // stands for an operator's custom resource
	other := configMap("other", "blue")

	for name, test := range map[string]struct {
		rendered string
		prepare  func(*world)
		want     string
	}{
		"a rendered claim":   {claim, func(*world) {}, both},
		"a template's claim": {database, func(w *world) { w.create(claim) }, both},
		"an unrelated claim": {database, func(w *world) { w.create(volumeClaim("data-db-other-0")) }, ""},
		"a second owner stays": {cluster, func(w *world) {
			w.create(other)
			w.createOwned(claim, cluster, other)
		}, both},
		"the claim of a deleted StatefulSet": {database, func(w *world) {
			w.create(claim)
			w.must(w.admin.Delete(w.t.Context(), w.live(database)))
		}, both},
		"the claim of an operator's StatefulSet": {cluster, func(w *world) {
			w.createOwned(database, cluster)
			w.create(claim)
		}, both},
		"a claim that is deleted with its owner": {
			database, func(w *world) { w.createOwned(claim, database) },
			"nothing; not retained: PersistentVolumeClaim NS/data-db-0 (deleted with its owner StatefulSet.apps NS/db)",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			w := newWorld(t, addons.AddonSpec{}, keySecret, test.rendered)
			w.syncOnce()
			w.editRender(markKeyGenerated)
			test.prepare(w)
			w.wantRetained(test.want)
		})
	}
}

func TestUninstallDeletesOnlyTheSecretsThatAreKnownNotToBeGenerated(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		render   storage.Render
		lost     bool
		retained bool
	}{
		"a folder":                      {},
		"a chart without random values": {render: storage.Render{Release: storage.Release{Revision: 1}, Patterns: map[string]string{}}},
		"an install by 0.12.0":          {render: storage.Render{Release: storage.Release{Revision: 1}, Recipes: map[string]string{"false 0 Secret NS/other .data.key": "a"}}},
		"a recipe of 0.12.0":            {render: storage.Render{Release: storage.Release{Revision: 1}, Recipes: map[string]string{"false 0 Secret NS/key .data.key": "a"}}, retained: true},
		"a chart without a record":      {render: storage.Render{Release: storage.Release{Revision: 1}}, retained: true},
		"a lost render":                 {lost: true, retained: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			w := newWorld(t, addons.AddonSpec{}, keySecret, database)
			w.syncOnce()
			w.create(volumeClaim("data-db-0"))
			w.editRender(func(r *storage.Render) {
				r.Release = test.render.Release
				r.Patterns = test.render.Patterns

				for key, recipe := range test.render.Recipes {
					r.Recipes = map[string]string{strings.Replace(key, "NS", w.ns, 1): recipe}
				}
			})

			if test.lost {
				w.status(func(s *addons.AddonStatus) { s.Sets.Render = "" })
			}

			want := retainedClaim
			if test.retained {
				want += ", " + retainedKey
			}

			w.wantRetained(want)
		})
	}
}
