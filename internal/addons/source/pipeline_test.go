package source_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/source"
)

func TestFolderBesideAChartIsNotPartOfTheRelease(t *testing.T) {
	w, r := newFixture(t), newRepo(t)
	w.charts.serve(t, "1.0.0", echoValues, configMapText("random", "{a: {{ randAlpha 20 }}}"))
	other := localtest.Namespace(t, w.admin, "flux")
	w.create("{apiVersion: v1, kind: Secret, metadata: {name: vars, namespace: " + other + "}, stringData: {DOMAIN: " + canary + ", PORT: '1', password: 'a,b'}}")
	r.commit(map[string]string{
		"app/kustomization.yaml": "resources: [a.yaml, release.yaml]\nconfigMapGenerator: [{name: values, files: [values.yaml]}]\n",
		"app/a.yaml":             configMapText("beside", "{host: 'www.${DOMAIN}'}"), "app/values.yaml": "generated: ${PORT}\nport: 0\n",
		"app/release.yaml": "{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: shop}}",
	})
	a := parseAddon(t, fmt.Sprintf(`helm: {repo: %q, chart: shop, version: 1.0.0, versionMetadata: 0123abc}
git: {repo: %s, path: app}
omit: [{kind: HelmRelease}, {name: "values-.*"}]
namespaceMetadata: {labels: {tier: web}}
substitute: {values: {PORT: "8080"}, from: [{secretRef: {name: vars, namespace: %s}}, {configMapRef: {name: absent}, optional: true}]}
valuesFrom: [{configMapRef: {name: values, namespace: trade}}, {secretRef: {name: vars, namespace: %[3]s, key: password}, targetPath: auth.password}]
values: {port: "${PORT}", auth: {password: inline}}
`, w.charts.URL, r.dir, other))
	first := w.mustRender(a)
	if diff := cmp.Diff([]any{
		[]string{"Namespace trade", "ConfigMap trade/shop", "ConfigMap trade/random", "ConfigMap trade/beside"}, "web", false, "www." + canary, nil, "1.0.0+0123abc",
		`{"auth":{"password":"a,b"},"generated":8080,"port":"8080"}`, [][]byte{[]byte(canary)},
	}, []any{
		ids(first.Set), value(t, first, "Namespace trade", "metadata", "labels", "tier"), first.Set.Objects[0].Shared, value(t, first, "ConfigMap trade/beside", "data", "host"),
		value(t, first, "ConfigMap trade/beside", "metadata", "annotations"), value(t, first, "ConfigMap trade/shop", "data", "version"),
		value(t, first, "ConfigMap trade/shop", "data", "values"), first.Set.Sensitive,
	}); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if again := w.mustRender(a, first.Render); again.Known != 0 {
		t.Error("the stored render is not reused")
	}

	r.commit(map[string]string{"app/a.yaml": configMapText("beside", "{host: changed}")})
	renders := w.renders.n
	second := w.mustRender(a, first.Render)
	if w.renders.n != renders || second.Content == first.Content || value(t, second, "ConfigMap trade/beside", "data", "host") != "changed" {
		t.Errorf("a change of the folder took %d renders of the chart, or was missed", w.renders.n-renders)
	}
	release, err := w.Export(t.Context(), a, second.Render)
	w.must(err)
	if strings.Count(release.Manifest, "kind: ") != 2 || strings.Contains(release.Manifest, "beside") {
		t.Errorf("the Helm release has other objects than the chart's:\n%s", release.Manifest)
	}
}

func TestHelmChartsKeepRandomValuesUntilTheirInputsChange(t *testing.T) {
	w, r := newFixture(t), newRepo(t)
	r.commit(map[string]string{
		"app/kustomization.yaml": "resources: [a.yaml]\nhelmCharts: [{name: mine}]\n", "app/a.yaml": configMapText("a", "{}"),
		"app/charts/mine/Chart.yaml": chartYAML, "app/charts/mine/templates/a.yaml": configMapText("random", "{a: {{ randAlpha 20 }}}"),
	})
	a := parseAddon(t, "git: {repo: "+r.dir+", path: app}\n")
	first := w.mustRender(a)
	random := func(r source.Rendered) any { return value(t, r, "ConfigMap trade/random", "data", "a") }
	r.commit(map[string]string{"app/a.yaml": configMapText("a", "{b: c}")})
	second := w.mustRender(a, first.Render)
	if random(second) != random(first) || second.Content == first.Content || w.mustRender(a, second.Render).Known != 0 {
		t.Error("an unrelated change regenerated the value, or was missed")
	}
	r.commit(map[string]string{"app/charts/mine/values.yaml": "a: b\n"})
	if random(w.mustRender(a, second.Render)) == random(first) {
		t.Error("new values did not render the chart again")
	}
}

func TestIgnoredOverridesAreWarnings(t *testing.T) {
	w, r := newFixture(t), newRepo(t)
	r.commit(map[string]string{
		"web/a.yaml": configMapText("a", "{v: 'app.${CLUSTER_DOMAIN}'}"), "script/a.yaml": configMapText("a", `{v: "#!/bin/sh\necho ${HOME}"}`),
		"api/Chart.yaml": chartYAML, "api/templates/a.yaml": echoValues, "api/.argocd-source-shop.yaml": "helm: {}",
	})
	for text, want := range map[string]string{
		"web}":                               "ConfigMap a contains ${CLUSTER_DOMAIN}, which is not substituted: set substitute, or substitute: {} to keep it",
		"web}\nsubstitute: {}":               "",
		"web}\nsubstitute: {values: {A: b}}": `variable "CLUSTER_DOMAIN" is not defined and becomes empty; write $${…} to keep it`,
		"script}":                            "",
		"api}":                               "api/.argocd-source-shop.yaml is not applied: move its overrides to parameters, valuesFiles or kustomize, and delete it",
	} {
		if got := w.mustRender(parseAddon(t, "git: {repo: "+r.dir+", path: "+text)).Warning; got != want {
			t.Errorf("%s: the warning is %q, want %q", text, got, want)
		}
	}
}

func TestAmbiguousRevisionIsAWarning(t *testing.T) {
	w, r := newFixture(t), newRepo(t)
	r.commit(map[string]string{"app/a.yaml": configMapText("a", "{}")})
	r.git("tag", "v1")
	r.git("branch", "v1")
	r.git("symbolic-ref", "HEAD", "refs/heads/v1")
	r.commit(map[string]string{"app/b.yaml": configMapText("b", "{}")})
	got := w.mustRender(parseAddon(t, "git: {repo: "+r.dir+", path: app, revision: v1}"))
	if len(got.Set.Objects) != 1 || !strings.Contains(got.Warning, "both a tag and a branch") {
		t.Errorf("rendered %v with the warning %q", ids(got.Set), got.Warning)
	}
}
