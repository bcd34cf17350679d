package source_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestAPatchForATestHookIsUsed(t *testing.T) {
	const test = "{apiVersion: v1, kind: Pod, metadata: {name: probe, annotations: {helm.sh/hook: test}}, spec: {}}"

	patch := func(name string) addons.Patch {
		return addons.Patch{Target: &addons.PatchTarget{Kind: "Pod", Namespace: "trade", Name: name}, Patch: "[{op: add, path: /spec/hostname, value: a}]"}
	}
	want := []string{"spec.patches[1] matches no object"}

	w := newFixture(t)
	w.charts.serve(t, "1.0.0", configMapText("a", "{a: b}"), test)
	a := w.shop(func(s *addons.AddonSpec) { s.Patches = []addons.Patch{patch("probe"), patch("other")} })

	offline, err := newOffline(t).Render(t.Context(), a, nil)
	w.must(err)

	first := w.mustRender(a)
	renders := w.renders.n

	for name, got := range map[string][]string{"offline": offline.Warnings, "new": first.Warnings, "stored": w.mustRender(a, first.Render).Warnings} {
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("the warnings of the %s render (-want +got):\n%s", name, diff)
		}
	}

	if len(first.Set.Hooks)+len(offline.Set.Hooks) > 0 || w.renders.n != renders {
		t.Errorf("got the hooks %v and %v and %d further renders, want none", first.Set.Hooks, offline.Set.Hooks, w.renders.n-renders)
	}
}
