//go:build verify

package source_test

import "testing"

func TestChartGeneratorsMatchKustomizeBuild(t *testing.T) {
	const generator = "apiVersion: builtin\nkind: HelmChartInflationGenerator\n"
	site, r := newSite(t), newRepo(t)
	site.serveFiles(t, "1.2.0", map[string]string{"templates/a.yaml": echoValues, "values.yaml": "a: default\n"})
	r.commit(map[string]string{
		"app/kustomization.yaml": "namespace: outer\nnameSuffix: -x\nhelmGlobals: {chartHome: unused}\ngenerators:\n- config/charts.yaml\n" +
			"- '{apiVersion: builtin, kind: HelmChartInflationGenerator, metadata: {name: c}, name: mine, releaseName: inline, chartHome: ../charts}'\n",
		"app/config/charts.yaml": generator + "metadata: {name: a}\nname: mine\nchartHome: ../charts\nreleaseName: local\nvaluesFile: a.yaml\n---\n" +
			"{apiVersion: builtin, kind: ConfigMapGenerator, metadata: {name: beside}, files: [a.yaml]}\n---\n" +
			generator + "metadata: {name: b}\nname: shop\nrepo: " + site.URL + "\nversion: 1.2.0\nreleaseName: pulled\nnamespace: own\nvaluesInline: {b: 2000000}\n",
		"app/a.yaml":             "kept: file\n",
		"charts/mine/Chart.yaml": chartYAML, "charts/mine/values.yaml": "kept: default\n", "charts/mine/templates/a.yaml": echoValues,
	})
	got := r.offline(newOffline(t), "git: {path: app}\n")
	sameObjects(t, r.runTool("kustomize", "build", "--enable-helm", "--load-restrictor=LoadRestrictionsNone", "app"), got.Set.Objects)
}
