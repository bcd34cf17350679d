package proposals_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"example.com/fairlead/internal/addons/request"
)

func TestAnEditIntroducesNoErrorThatTheCheckFinds(t *testing.T) {
	t.Parallel()

	const (
		start    = "name: web\nnamespace: default\n"
		folder   = start + "git: {path: v1}\n"
		chart    = start + "helm: {repo: 'http://127.0.0.1:1', chart: web, version: 1.0.0}\n"
		badPatch = "patches: [{target: {kind: ConfigMap}, patch: 'a: [b'}]\n"
		badCheck = "healthChecks: [{apiVersion: v1, kind: ConfigMap, current: 'data.ready =='}]\n"
	)

	w := newClusterWorld(t)
	w.Push("Add the others", map[string]string{
		"addons/shop.yaml":          "name: shop\nnamespace: default\ngit: {path: v2}\ndependsOn: [{name: web}]\n",
		"sized/Chart.yaml":          "{apiVersion: v2, name: sized, version: 1.0.0}",
		"sized/templates/all.yaml":  `{apiVersion: v1, kind: ConfigMap, metadata: {name: "web-{{ required "set size" .Values.size }}"}}`,
		"remote/kustomization.yaml": "resources: ['http://127.0.0.1:1/all.yaml']",
	})

	for _, tt := range []struct{ name, before, after, refusal string }{
		{"a patch of a folder", folder, folder + badPatch, "spec.patches[0]"},
		{"a patch of a chart", folder, chart + badPatch, "spec.patches[0]"},
		{"a patch of another repository", folder, start + "git: {repo: 'http://127.0.0.1:1/r.git', path: a}\n" + badPatch, "spec.patches[0]"},
		{"a patch of an artifact", folder, start + "oci: {repo: 'oci://registry.example/a'}\n" + badPatch, "spec.patches[0]"},
		{"an artifact, which is not fetched", folder, start + "oci: {repo: 'oci://registry.example/a'}\n", ""},
		{"a patch of a remote base", folder, start + "git: {path: remote}\n" + badPatch, "spec.patches[0]"},
		{"a patch that does not apply", folder, folder + "patches: [{target: {kind: ConfigMap}, patch: '[{op: remove, path: /none}]'}]\n", "spec.patches[0]"},
		{"a patch for another cluster", folder, folder + "clusters: all\noverrides: [{clusters: [us], " + badPatch + "}]\n", "in cluster us: spec.patches[0]"},
		{"a missing folder", folder, start + "git: {path: none}\n", "none"},
		{"a missing values file", folder, chart + "git: {}\nvaluesFiles: [none.yaml]\n", "none.yaml does not exist"},
		{"a required value", folder, start + "git: {path: sized}\n", "set size"},
		{"a cycle", folder, folder + "dependsOn: [{name: shop}]\n", "cycle"},
		{"a dependency that leaves a cluster", folder, folder + "clusters: [eu]\n", "addons/shop.yaml: it depends on web"},
		{"a chart that must be downloaded", folder, chart + "valuesFiles: ['chart:prod.yaml']\n", ""},
		{"a remote base", folder, start + "git: {path: remote}\n", ""},
		{"a value from the cluster", folder, start + "git: {path: sized}\nvaluesFrom: [{secretRef: {name: values}}]\n", ""},
		{"a variable from the cluster", folder, chart + "substitute: {from: [{configMapRef: {name: a}}]}\npatches: [{target: {kind: A}, patch: '{a: ${B}}'}]\n", ""},
		{"beside earlier errors", folder + badPatch + badCheck, "title: Web\n" + folder + badPatch + badCheck, ""},
		{"a new error behind an earlier one", folder + badPatch + badCheck, folder + badPatch + badCheck + "dependsOn: [{name: shop}]\n", "cycle"},
	} {
		if current, _ := w.Definition(t.Context(), "web"); current.YAML != tt.before {
			w.define(tt.before)
		}

		current, err := w.Definition(t.Context(), "web")
		w.must(err)

		_, err = w.Put(t.Context(), request.Edit{Name: "web", Who: "ann", Version: current.Version, DryRun: true}, tt.after)
		if errors.Is(err, request.ErrInvalid) != (tt.refusal != "") || !strings.Contains(fmt.Sprint(err), tt.refusal) {
			t.Errorf("%s: error = %v, want %q", tt.name, err, tt.refusal)
		}
	}
}
