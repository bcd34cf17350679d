package app

import (
	"crypto/rand"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/clock"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/storage"
)

// TestTheAPIReadsThePlansOfTheSetStore also covers a system namespace that is created after the API starts.
func TestTheAPIReadsThePlansOfTheSetStore(t *testing.T) {
	c := localtest.Client(t, localtest.ControlPlane(t))
	const namespace = "api-addons"
	sets := &addonSets{client: c, namespace: namespace}
	a := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: "demo"}, Status: addons.AddonStatus{Sets: &addons.Sets{Plan: "0"}}}
	if _, err := sets.Plan(t.Context(), a); err == nil || errors.Is(err, api.ErrNoPlan) {
		t.Errorf("without the namespace: %v", err)
	}
	if err := c.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}); err != nil {
		t.Fatal(err)
	}

	if _, err := sets.Plan(t.Context(), a); !errors.Is(err, api.ErrNoPlan) {
		t.Errorf("with an unknown digest: %v", err)
	}

	if _, err := sets.Plan(t.Context(), &addons.Addon{}); !errors.Is(err, api.ErrNoPlan) {
		t.Errorf("without a digest: %v", err)
	}

	worker, err := storage.OpenBlobs(t.Context(), storage.BlobOptions{Client: c, Namespace: namespace, Clock: clock.RealClock{}, Random: rand.Reader})
	if err != nil {
		t.Fatal(err)
	}
	job := manifest.ID{GroupKind: schema.GroupKind{Group: "batch", Kind: "Job"}, Namespace: "ns", Name: "check"}

	digest, err := storage.Store{Blobs: worker}.PutPlan(t.Context(), "demo", storage.Plan{Plan: plan.Plan{
		Hash: "hash", Counts: plan.Counts{Update: 1, Blocked: 1},
		Items: []plan.Item{{ID: job, Version: "v1", Action: plan.Update, UID: "uid", Hash: "item", Diff: "+1", Blocked: "no", Owner: "Helm", Adopts: true}},
		Hooks: []plan.Hook{{ID: job, Events: []manifest.Event{"pre-install"}, Weight: 3, Hash: "hook"}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	a.Status.Sets.Plan = string(digest)
	got, err := sets.Plan(t.Context(), a)
	ref := api.Object{Group: "batch", Version: "v1", Kind: "Job", Namespace: "ns", Name: "check"}
	hook := ref
	hook.Version = ""

	want := api.Plan{
		Hash: "hash", Counts: api.PlanCounts{Update: 1, Blocked: 1},
		Items: []api.PlanItem{{Object: ref, Action: "update", Diff: "+1", Blocked: "no", Owner: "Helm", Adopts: true}},
		Hooks: []api.PlanHook{{Object: hook, Events: []string{"pre-install"}, Weight: 3}},
	}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}

	sign, err := sets.Signer(t.Context())
	if err != nil || sign([]byte("x")) != worker.Hash([]byte("x")) {
		t.Errorf("the API and the worker sign with different keys: %v", err)
	}
}
