package source_test

import (
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/hooks"
	"example.com/fairlead/internal/addons/manifest"
)

func TestAnArgoDeleteHookOfAChartIsAHook(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", configMapText("a", "{a: b}"),
		"{apiVersion: v1, kind: ConfigMap, metadata: {name: wipe, annotations: {argocd.argoproj.io/hook: PostDelete}}}",
		"{apiVersion: v1, kind: ConfigMap, metadata: {name: both, annotations: {argocd.argoproj.io/hook: PostDelete, helm.sh/hook: pre-install}}}")

	first := w.mustRender(w.shop())
	repatched := w.mustRender(w.shop(func(s *addons.AddonSpec) { s.SkipHooks = true }), first.Render)

	for _, set := range []manifest.Set{first.Set, repatched.Set} {
		deletes := hooks.At(set, manifest.PostDelete)
		if len(set.Objects) != 1 || len(set.Skipped) != 1 || len(deletes) != 1 || deletes[0].GetName() != "wipe" || deletes[0].Warning != "" {
			t.Errorf("set = %+v, want one object, and wipe as a post-delete hook that is not pruned and has no warning", set)
		}
	}
}
