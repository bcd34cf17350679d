package gitsync_test

import (
	"strings"
	"testing"

	"example.com/fairlead/activities/gitsync"
)

// A worker that has synced earlier commits reuses their builds. It must still move each pin that a new worker would.
func TestCachedBuildsFollowEveryInput(t *testing.T) {
	const chartYAML = "{apiVersion: v2, name: chart, version: 1.0.0}\n"
	w := newFixture(t, files{
		"addons/overlay.yaml": "{name: overlay, namespace: web, git: {path: apps/overlay}}", "apps/overlay/kustomization.yaml": "resources: [../../base]\n",
		"base/kustomization.yaml": "resources: [cm.yaml]\n", "base/cm.yaml": configMap("a"),
		"addons/plain.yaml": "{name: plain, namespace: web, git: {path: apps/plain}}", "apps/plain/cm.yaml": configMap("a"),
		"addons/chart.yaml":     "{name: chart, namespace: web, git: {path: apps/chart}, valuesFiles: [values/chart.yaml]}",
		"apps/chart/Chart.yaml": chartYAML, "apps/chart/templates/cm.yaml": configMap("a"),
	})
	worker := gitsync.New(w.client, w.source)
	_, err := w.run(worker)
	w.must(err)
	for _, step := range []struct {
		name, moved string
		change      files
	}{
		{"a file beside the folders", "", files{"apps/README.md": "x"}},
		{"a base outside the folder", "overlay", files{"base/cm.yaml": configMap("b")}},
		{"a new manifest", "plain", files{"apps/plain/secret.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: web}}"}},
		{"a new kustomization", "plain", files{"apps/plain/kustomization.yaml": "resources: [cm.yaml]\n"}},
		{"a nested template", "chart", files{"apps/chart/templates/more/cm.yaml": configMap("b")}},
		{"a values file that was missing", "chart", files{"values/chart.yaml": "a: 1"}},
		{"that values file", "chart", files{"values/chart.yaml": "a: 2"}},
		{"a definition", "plain", files{"addons/plain.yaml": "{name: plain, namespace: web, git: {path: base}}"}},
	} {
		commit := w.Push("Change "+step.name, step.change)
		_, err := w.run(worker)
		w.must(err)
		for _, name := range []string{"overlay", "plain", "chart"} {
			if moved := w.addon(name).Spec.Source.Git.Revision == commit; moved != (name == step.moved) {
				t.Errorf("after a change to %s, the pin of %s moved = %t", step.name, name, moved)
			}
		}
	}
}

// These folders cannot be built without the network, or at all.
func TestAnUnbuiltFolderFollowsOnlyWhatItMayRead(t *testing.T) {
	w := newFixture(t, files{
		"addons/inflated.yaml": "{name: inflated, namespace: web, git: {path: apps/inflated}}",
		"apps/inflated/kustomization.yaml": `{helmCharts: [{name: c, valuesFile: ../../values.yaml}], helmGlobals: {chartHome: ../../charts}, resources: [../../base],
  transformers: [../../plugin.yaml], configMapGenerator: [{name: notes, files: [text=../../notes.md]}]}`,
		"base/kustomization.yaml": "resources: [../cm.yaml]\n", "cm.yaml": configMap("a"), "values.yaml": "a: 1", "notes.md": "a",
		"plugin.yaml": "{apiVersion: builtin, kind: PatchTransformer, metadata: {name: p}, path: ../../patch.yaml}", "patch.yaml": "a: 1",
		"charts/c/Chart.yaml": "{apiVersion: v2, name: c, version: 1.0.0, dependencies: [{name: lib, repository: 'file://../../lib'}]}", "lib/Chart.yaml": "name: lib",
		"addons/broken.yaml": "{name: broken, namespace: web, git: {path: apps/broken}}", "apps/broken/kustomization.yaml": "resources: [../../missing.yaml, ../../typo.yaml]\n",
	})
	worker := gitsync.New(w.client, w.source)
	_, err := w.run(worker)
	w.must(err)
	for _, step := range []struct{ file, moved string }{
		{"README.md", ""}, {"apps/inflated/README.md", ""}, {"apps/broken/README.md", ""}, {"other.yaml", ""},
		{"values.yaml", "inflated"}, {"cm.yaml", "inflated"}, {"patch.yaml", "inflated"}, {"notes.md", "inflated"},
		{"charts/c/files/text.md", "inflated"}, {"lib/values.yaml", "inflated"}, {"missing.yaml", "broken"},
	} {
		commit := w.Push("Change "+step.file, files{step.file: configMap("changed")})
		_, err := w.run(worker)
		w.must(err)
		for _, name := range []string{"inflated", "broken"} {
			if moved := w.addon(name).Spec.Source.Git.Revision == commit; moved != (name == step.moved) {
				t.Errorf("after a change to %s, the pin of %s moved = %t", step.file, name, moved)
			}
		}
	}
}

// The worker does not decode such a kustomization, so any file may be one that it names.
func TestAnUnbuiltFolderPastTheYAMLLimitFollowsEveryCommit(t *testing.T) {
	w := newFixture(t, files{
		"addons/web.yaml":        "{name: web, namespace: web, git: {path: web}}",
		"web/kustomization.yaml": "resources: [missing.yaml]\ns: &s " + strings.Repeat("x", 100_000) + "\nr: [" + strings.Repeat("*s,", 200) + "]\n",
	})
	worker := gitsync.New(w.client, w.source)
	_, err := w.run(worker)
	w.must(err)

	commit := w.Push("Change another file", files{"other.yaml": configMap("changed")})
	_, err = w.run(worker)
	w.must(err)

	if got := w.addon("web").Spec.Source.Git.Revision; got != commit {
		t.Errorf("revision = %s, want %s", got, commit)
	}
}
