package importer_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// importCase is an import of an archive, and the texts that its report, definitions or error must and must not have.
type importCase struct {
	archive, args string
	has, lacks    []string
}

func runCases(t *testing.T, cases map[string]importCase) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			r, args := checkOut(t, c.archive), strings.Fields(c.args)
			if len(args) == 0 {
				args = []string{"-f", "."}
			}
			got, err := r.try(args...)
			if got += fmt.Sprint(err); err == nil {
				got = r.imports(args...)
			}
			for _, want := range c.has {
				if !strings.Contains(got, want) {
					t.Errorf("the output lacks %q:\n%s", want, got)
				}
			}
			for _, unwanted := range c.lacks {
				if strings.Contains(got, unwanted) {
					t.Errorf("the output has %q:\n%s", unwanted, got)
				}
			}
		})
	}
}

func archived(name, text string) string { return "-- " + name + " --\n" + text + "\n" }

func applicationText(name, source string) string {
	return "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {name: " + name + ", namespace: argocd}\n" +
		"spec: {destination: {namespace: web}, source: {repoURL: 'https://git.example/a', " + source + "}}\n"
}

func kustomizationText(name, path, more string) string {
	return "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {name: " + name + ", namespace: flux-system}\n" +
		"spec: {interval: 1m, prune: true, path: '" + path + "', sourceRef: {kind: GitRepository, name: flux-system}, " + more + "}\n"
}

func releaseText(more string) string {
	return "{apiVersion: source.toolkit.fluxcd.io/v1, kind: HelmRepository, metadata: {name: charts, namespace: web}, spec: {url: 'https://charts.example'}}\n---\n" +
		"apiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata: {name: web, namespace: web}\n" +
		"spec: {chart: {spec: {chart: web, version: 1.0.0, sourceRef: {kind: HelmRepository, name: charts}}}, " + more + "}\n"
}

func configMapText(data string) string {
	return "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: flux-system}, data: {" + data + "}}"
}

const incomplete = "The result is incomplete"

var rootChart = archived("root/Chart.yaml", "{apiVersion: v2, name: root, version: 1.0.0}") +
	archived("root/values.yaml", "{stage: '', apps: [login]}") + archived("root/values-prod.yaml", "{stage: prod, apps: [login, shop]}") +
	archived("root/templates/apps.yaml", "{{ range .Values.apps }}\n---\n"+
		applicationText("{{ . }}", "path: chart, helm: {valueFiles: ['values-{{ $.Values.stage }}.yaml']}")+"{{ end }}") +
	archived("chart/Chart.yaml", "{apiVersion: v2, name: c, version: 1.0.0, dependencies: [{name: d, version: 1.0.0, repository: 'https://charts.example'}]}") +
	archived("chart/values-prod.yaml", "size: 2")

func TestFileImportAccountsForEverything(t *testing.T) {
	web := archived("web/cm.yaml", configMapText(""))
	set := func(generator, path string) string {
		return web + archived("set.yaml", "apiVersion: argoproj.io/v1alpha1\nkind: ApplicationSet\nmetadata: {name: set, namespace: argocd}\n"+
			"spec: {generators: [{clusters: "+generator+"}], template: {metadata: {name: 'web-{{name}}'}, spec: {destination: {server: '{{server}}'},\n"+
			" source: {repoURL: 'https://git.example/a', path: web, targetRevision: '"+path+"'}}}}") +
			archived("laptop/cluster.yaml", "{apiVersion: v1, kind: Secret, metadata: {name: a, labels: {argocd.argoproj.io/secret-type: cluster, tier: prod}},\n"+
				" stringData: {name: edge, server: 'https://edge.example'}}")
	}
	const prod = "{selector: {matchLabels: {tier: prod}}}"
	runCases(t, map[string]importCase{
		"a root chart without values": {
			archive: rootChart, has: []string{incomplete, "--root-values root=FILE", "blocked  Application argocd/login: chart/values-.yaml is not in"},
		},
		"a root chart with values": {
			archive: rootChart, args: "-f . --root-values root/values-prod.yaml", has: []string{"2 ready, 0 blocked", "This is a preview"}, lacks: []string{incomplete, "kubectl"},
		},
		"a root chart whose defaults render nothing": {archive: rootChart + archived("root/values.yaml", "{}"), has: []string{"--root-values root=FILE"}},
		"values for no chart":                        {archive: rootChart, args: "-f . --root-values web=root/values.yaml", has: []string{"web is not a chart"}},
		"a root chart with inline values": {
			archive: rootChart + archived("a.yaml", applicationText("root", "path: root, helm: {valuesObject: {stage: prod, apps: [shop]}}")),
			has:     []string{"ready    Application argocd/shop"}, lacks: []string{"login", incomplete},
		},
		"unknown clusters":            {archive: set(prod, "main"), has: []string{"blocked  ApplicationSet argocd/set", incomplete, "--clusters"}, lacks: []string{"web-edge"}},
		"unknown clusters, unchosen":  {archive: set("{}", "main"), has: []string{"web-in-cluster", incomplete, "--clusters"}, lacks: []string{"web-edge"}},
		"given clusters":              {archive: set(prod, "main"), args: "-f . --clusters laptop/cluster.yaml", has: []string{"ready    Application argocd/web-edge"}, lacks: []string{incomplete}},
		"a file that has no clusters": {archive: set(prod, "main"), args: "-f . --clusters set.yaml", has: []string{"is not a Secret with the label"}},
		"an empty file of clusters":   {archive: set(prod, "main") + archived("none", ""), args: "-f . --clusters none", has: []string{"none is empty"}},
		"a missing parameter": {
			archive: set(prod, "{{metadata.annotations.revision}}"), args: "-f . --clusters laptop/cluster.yaml", has: []string{"no value for {{metadata.annotations.revision}}"},
		},
		"objects beside a root": {
			archive: web + archived("clusters/prod/a.yaml", kustomizationText("web", "web", "")) + archived("clusters/prod/b.yaml", configMapText("")),
			has:     []string{incomplete, "clusters/prod is not in the files, so no add-on deploys ConfigMap flux-system/settings"},
		},
		"apps in a folder that does not build": {
			archive: archived("ks.yaml", kustomizationText("apps", "apps", "")) + archived("apps/kustomization.yaml", "resources: [gone.yaml, web.yaml]") +
				archived("apps/web.yaml", releaseText("")),
			has: []string{"blocked  HelmRelease web/web: apps/web.yaml is part of a folder", "apps could not be built"},
		},
		"apps below one that is not deployed": {
			archive: web + archived("ks.yaml", kustomizationText("apps", "apps", "")) + archived("apps/kustomization.yaml", "resources: [a.yaml]") +
				archived("apps/a.yaml", kustomizationText("a", "web", "")) + archived("apps/old.yaml", kustomizationText("old", "old", "")) + archived("old/web.yaml", releaseText("")),
			has: []string{"skipped  Kustomization flux-system/old", "skipped  HelmRelease web/web"},
		},
		"roots that list each other": {
			archive: web + archived("apps/kustomization.yaml", "resources: [web.yaml, a.yaml, b.yaml]") + archived("apps/web.yaml", applicationText("web", "path: web")) +
				archived("apps/a.yaml", applicationText("a", "path: apps")) + archived("apps/b.yaml", applicationText("b", "path: apps")),
			has: []string{"1 ready, 0 blocked, 2 skipped"}, lacks: []string{incomplete},
		},
		"a checkout of another repository": {
			archive: web + archived("a.yaml", applicationText("web", "path: web")) + archived(".git/HEAD", "ref: refs/heads/main") +
				archived(".git/config", "[remote \"origin\"]\nurl = https://git.example/b"),
			has: []string{"repo: https://git.example/a", incomplete, "git.example/a was not read"},
		},
		"a source without a path": {
			archive: web + archived("a.yaml", applicationText("web", "path: web")) + archived("b.yaml", applicationText("typo", "targetRevision: main")),
			has:     []string{"ready    Application argocd/web", "blocked  Application argocd/typo: its source git.example/a has no path or chart"},
		},
		"a hidden folder": {
			archive: archived("a.yaml", plainApp) + archived(".archive/web.yaml", releaseText("")), has: []string{"skipped  HelmRelease web/web: .archive/web.yaml is in a hidden"},
		},
		"a hidden folder on request":         {archive: archived(".archive/web.yaml", releaseText("")), args: "-f .archive", has: []string{"ready    HelmRelease web/web"}},
		"an app in a file named like a list": {archive: web + archived("a/kustomization.yaml", kustomizationText("web", "web", "")), has: []string{"ready    Kustomization flux-system/web"}},
		"malformed JSON": {
			archive: archived("a.json", `{"apiVersion": "argoproj.io/v1alpha1", "kind": "Application",`), has: []string{"blocked  File a.json", incomplete},
		},
	})
}

func TestLargeFilesAreNamed(t *testing.T) {
	r := checkOut(t, archived("a.yaml", plainApp)+archived("big.yaml", plainApp))
	r.must(os.Truncate("big.yaml", 33<<20))
	if got := r.imports("-f", "."); !strings.Contains(got, incomplete+":\n- big.yaml was not read: it is larger than 32 MiB") {
		t.Errorf("the report does not name big.yaml:\n%s", got)
	}
}

func TestReadyMeansThatTheCheckCanPass(t *testing.T) {
	host := archived("web/cm.yaml", configMapText("host: '${HOST}', mode: '${MODE:=fast}'"))
	withVariables := func(postBuild string) string {
		return host + archived("ks.yaml", kustomizationText("web", "web", "postBuild: "+postBuild))
	}
	app := archived("a.yaml", applicationText("web", "path: web"))
	runCases(t, map[string]importCase{
		"a defined variable":    {archive: withVariables("{substitute: {HOST: a}}"), has: []string{"1 ready", "strict: true"}},
		"an undefined variable": {archive: withVariables("{substitute: {A: a}}"), has: []string{"0 ready", "${HOST} in ConfigMap flux-system/settings is not defined"}},
		"an allowed one": {
			archive: withVariables("{substitute: {A: a}}"), args: "-f . --allow-undefined-variables", has: []string{"1 ready", "becomes empty", "strict: false"},
		},
		"an older Flux": {
			archive: withVariables("{substitute: {A: a}}") + archived("flux.yaml", "image: ghcr.io/fluxcd/kustomize-controller:v1.8.5"), has: []string{"1 ready", "strict: false"},
		},
		"a source that is not in git":   {archive: withVariables("{substituteFrom: [{kind: Secret, name: s}]}"), has: []string{"1 ready", "must come from Secret flux-system/s"}},
		"a variable of an unknown root": {archive: withVariables("{substitute: {HOST: '${STAGE}'}}"), has: []string{"0 ready", "it has ${STAGE}, but"}},
		"an undefined variable in values": {
			archive: archived("ks.yaml", kustomizationText("web", "web", "postBuild: {substitute: {A: a}}")) + archived("web/a.yaml", releaseText("values: {a: '${B}'}")),
			has:     []string{"blocked  HelmRelease web/web: ${B}"},
		},
		"a missing file beside a remote base": {
			archive: app + archived("web/kustomization.yaml", "resources: ['https://git.example/b', gone.yaml]"), has: []string{"web/gone.yaml is not in the checkout"},
		},
		"a missing values file of a remote chart": {
			archive: app + archived("web/kustomization.yaml", "helmCharts: [{name: a, repo: 'https://charts.example', valuesFile: gone.yaml}]"),
			has:     []string{"web/gone.yaml is not in the checkout"},
		},
		"a duplicate object": {archive: app + host + archived("web/again.yaml", configMapText("")), has: []string{"0 ready", "remove one of them"}},
		"a chart that lacks a value": {
			archive: app + archived("web/Chart.yaml", "{apiVersion: v2, name: c, version: 1.0.0}") + archived("web/templates/a.yaml", `{{ required "set size" .Values.size }}`),
			has:     []string{"0 ready", "set size"},
		},
	})
}
