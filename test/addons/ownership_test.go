//go:build verify

package addons_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta/testrestmapper"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic/fake"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
)

func summarizesCleanAdoption(e env) {
	spec, _ := e.serve("testdata/charts/drift")
	spec.Adopt = true
	e.run("helm", "install", e.name, "testdata/charts/drift")
	e.contains(e.install(spec).History[0].Message, "adopt 2 objects, 0 changed")
}

// sharesCRDs installs two add-ons whose charts ship the same CRD. Like Helm, the second must skip the existing
// CRD.
func sharesCRDs(e env) {
	spec, _ := e.serve("testdata/charts/shared-crd")
	e.install(spec)
	crd := &unstructured.Unstructured{}
	crd.SetAPIVersion("apiextensions.k8s.io/v1")
	crd.SetKind("CustomResourceDefinition")
	state := func() string {
		e.must(e.client.Get(e.Context(), client.ObjectKey{Name: "routes.shared-crd.example.com"}, crd))
		return fmt.Sprint(crd.GetUID(), crd.GetGeneration(), crd.GetLabels())
	}
	want := state()

	second := e.subtest(e.T, e.name+"-second")
	spec.Patches = []addons.Patch{{Patch: "{kind: CustomResourceDefinition, metadata: {name: routes.shared-crd.example.com}, spec: {names: {shortNames: [old]}}}"}}
	second.install(spec)
	e.refresh(addons.PhaseSynced)
	e.remove(true)
	second.refresh(addons.PhaseSynced)
	if got := state(); got != want {
		e.Errorf("the second add-on changed the CRD from %s to %s", want, got)
	}
}

// resumesPostponedPrunes checks that a prune, postponed because another add-on fails to render, resumes when
// that add-on is deleted or suspended. Sweeps are off, so only a signal from the broken add-on can resume it.
func resumesPostponedPrunes(e env) {
	spec, _ := e.serve("testdata/charts/drift")
	e.install(spec)
	spec.Source.Helm.Version = "2.0.0"
	for remedy, unblock := range byName(map[string]func(env){
		"deleted":   func(broken env) { broken.delete(broken.addon()) },
		"suspended": func(broken env) { broken.edit(`{"spec":{"suspend":true}}`, addons.PhaseSuspended) },
	}) {
		broken := e.subtest(e.T, "broken-"+remedy)
		broken.reconciled(broken.create(spec), addons.PhaseError)
		s := e.edit(`{"spec":{"patches":[{"patch":"{kind: ConfigMap, metadata: {name: b}, $patch: delete}"}]}}`, addons.PhaseSynced)
		e.contains(s.Warning, "b is not deleted yet", broken.name)
		e.wantFields(snapshot{"ConfigMap b .data.a": "b"})

		unblock(broken)
		e.await("the prune resumes once the blocker is "+remedy, func(s addons.AddonStatus) bool { return s.ObjectsTotal == 1 })
		e.wantFields(snapshot{"ConfigMap a .data.a": "b", "ConfigMap b .data.a": ""})
		e.edit(`{"spec":{"patches":null}}`, addons.PhaseSynced)
	}
}

// undecided is a plan.Others that cannot tell whether another add-on claims an object.
type undecided struct {
	plan.Others
	slow bool
}

func (u undecided) Takes(context.Context, manifest.ID) (plan.Taking, error) {
	return plan.Taking{Note: "undecided", Doubt: true, Slow: u.slow}, nil
}

// An uninstall that waits for another add-on's slow render must return context.DeadlineExceeded, because
// activities retry that error. TestSoakUninstallWaitsForASlowNeighbour tests this with the real timeout.
func TestUninstallIsRetryableOnlyIfTheNeighbourIsSlow(t *testing.T) {
	live := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "web", Name: "a", UID: "1"}}
	owned := plan.Owned{ID: manifest.ID{GroupKind: schema.GroupKind{Kind: "ConfigMap"}, Namespace: "web", Name: "a"}, UID: "1"}
	planner := plan.Planner{Client: fake.NewSimpleDynamicClient(scheme.Scheme, live), Mapper: testrestmapper.TestOnlyStaticRESTMapper(scheme.Scheme)}
	for _, slow := range []bool{true, false} {
		_, err := planner.Removal(t.Context(), plan.Request{Addon: "web", Previous: []plan.Owned{owned}, Others: undecided{slow: slow}})
		env{T: t}.contains(fmt.Sprint(err), "ConfigMap web/a: undecided")
		if errors.Is(err, context.DeadlineExceeded) != slow {
			t.Errorf("slow=%t: %v", slow, err)
		}
	}
}
