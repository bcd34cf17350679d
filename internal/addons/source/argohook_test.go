package source_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/hooks"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/storage"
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

func argoJob(name, annotations string) string {
	return "{apiVersion: batch/v1, kind: Job, metadata: {name: " + name + ", annotations: {" + annotations + "}}}"
}

// layoutOf names the objects, the hooks and the skipped objects of a set, and counts their warnings.
func layoutOf(set manifest.Set) string {
	var objects, hookNames, skipped []string

	warnings := ""

	for _, o := range set.Objects {
		objects = append(objects, o.GetName())
		warnings += o.Warning
	}

	for _, h := range set.Hooks {
		hookNames = append(hookNames, h.GetName())
		warnings += h.Warning
	}

	for _, id := range set.Skipped {
		skipped = append(skipped, id.Name)
	}

	slices.Sort(objects)
	slices.Sort(skipped)

	return fmt.Sprint(objects, hookNames, skipped, strings.Count(warnings, "ignored in a chart"))
}

func TestAChartsJobsAndPodsHaveArgoHooks(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0",
		"{apiVersion: v1, kind: ConfigMap, metadata: {name: conf, annotations: {argocd.argoproj.io/hook: PreSync}}}",
		"{apiVersion: v1, kind: Pod, metadata: {name: skip, annotations: {argocd.argoproj.io/hook: Skip}}}",
		argoJob("restore", "argocd.argoproj.io/hook: SyncFail"),
		argoJob("migrate", "argocd.argoproj.io/hook: PreSync, argocd.argoproj.io/sync-wave: '-1'"),
		argoJob("helm", "argocd.argoproj.io/hook: Skip, helm.sh/hook: pre-upgrade"))

	first := w.mustRender(w.shop())
	repatched := w.mustRender(w.shop(func(s *addons.AddonSpec) { s.CRDs = addons.CRDsSkip }), first.Render)

	for _, set := range []manifest.Set{first.Set, repatched.Set} {
		if got, want := layoutOf(set), "[conf] [migrate helm] [migrate restore skip] 1"; got != want {
			t.Errorf("layout = %s, want %s", got, want)
		}
	}
}

func TestAStoredRenderKeepsItsArgoJobsUntilAnUpgrade(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", configMapText("a", "{a: b}"), argoJob("migrate", "argocd.argoproj.io/hook: PreSync"))

	// Release 0.13.0 stores the Job as a regular object with a warning, and without the chart's raw output.
	stored := w.mustRender(w.shop()).Render
	job := stored.Set.Hooks[0].Object
	job.Warning = "annotation argocd.argoproj.io/hook is ignored in a chart (use helm.sh/hook)"
	stored.Set = manifest.Set{Objects: append(stored.Set.Objects, job)}
	stored.Unpatched = nil

	otherAPIs := stored
	otherAPIs.Input.Cluster = "other"

	layout := func(known storage.Render, edit func(*addons.AddonSpec)) string {
		a := w.shop(edit)
		a.Status = addons.AddonStatus{Adopted: true, AppliedHash: stored.Content, ReleaseRevision: 1}

		return layoutOf(w.mustRender(a, known).Set)
	}

	got := map[string]string{
		"unchanged":  layout(stored, func(*addons.AddonSpec) {}),
		"other APIs": layout(otherAPIs, func(*addons.AddonSpec) {}),
		"new option": layout(stored, func(s *addons.AddonSpec) { s.CRDs = addons.CRDsSkip }),
		"new values": layout(stored, func(s *addons.AddonSpec) { s.Values = "a: b" }),
	}
	want := map[string]string{
		"unchanged": "[a migrate] [] [] 1", "other APIs": "[a migrate] [] [] 0",
		"new option": "[a] [migrate] [migrate] 0", "new values": "[a] [migrate] [migrate] 0",
	}

	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("layouts (-want +got):\n%s", diff)
	}
}
