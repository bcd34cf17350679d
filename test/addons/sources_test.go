//go:build verify

package addons_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func (e env) contains(message string, parts ...string) {
	e.Helper()
	for _, part := range parts {
		if !strings.Contains(message, part) {
			e.Errorf("%q does not contain %q", message, part)
		}
	}
}

func mapsArgoHooks(e env) {
	jobs := e.completeJobs()
	e.contains(e.install(e.repository("argo-hooks")).Warning, "argocd.argoproj.io/sync-options: Replace=true is not supported")
	e.wantFields(snapshot{"Job migrate .kind": "", "ConfigMap a .data.a": "b"})
	installed := jobs()
	e.remove(true)
	e.equal("Jobs", snapshot{"install": "migrate", "uninstall": "helm-uninstall wipe-data"}, snapshot{"install": installed, "uninstall": jobs()})
}

func retainsAnnotatedObjects(e env) {
	spec := e.repository("argo-flux-keep")
	e.install(spec)
	dir := spec.Source.Git.Repo
	e.run("git", "-C", dir, "rm", "argo.yaml", "flux.yaml")
	e.commit(dir)
	e.run("git", "-C", dir, "tag", "second")
	e.contains(e.edit(`{"spec":{"source":{"git":{"revision":"second"}}}}`, addons.PhaseSynced).Message, "1 object matches")
	e.contains(e.edit(`{"spec":{"values":"a: 1"}}`, addons.PhaseError).Message, "require a Helm chart")
	e.remove(true)
	e.wantFields(snapshot{"ConfigMap a .data.a": "", "ConfigMap argo .data.a": "b", "ConfigMap flux .data.a": "b"})
}

func rendersChartInGit(e env) {
	spec := e.repository("chart-in-git")
	_, dependency := e.serve("testdata/charts/drift")
	dir := spec.Source.Git.Repo
	for name, content := range map[string]string{
		"Chart.yaml":          "{apiVersion: v2, name: app, version: 1.0.0, dependencies: [{name: drift, version: ^1, repository: '" + dependency.URL + "'}]}",
		"values.schema.json":  `{"required":["absent"]}`,
		"templates/argo.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: argo, annotations: {argocd.argoproj.io/hook: PreSync}}}",
		".helmignore":         "*.bak",
		"templates/old.bak":   `{{ fail "not ignored" }}`,
	} {
		e.must(os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	e.commit(dir)
	spec.Values, spec.SkipSchemaValidation = "note: two", true
	spec.Patches = []addons.Patch{{Patch: "{kind: ConfigMap, metadata: {name: a}, data: {a: patched}}"}}
	e.contains(e.install(spec).Warning, "argocd.argoproj.io/hook is ignored in a chart")
	e.wantFields(snapshot{"ConfigMap note .data.note": "two", "ConfigMap a .data.a": "patched", "ConfigMap b .data.a": "b"})
	e.contains(e.edit(`{"spec":{"skipSchemaValidation":false,"values":"note: three"}}`, addons.PhaseError).Message, "absent")
}

// warnsOfSloppyCharts installs into a new namespace, where no dry run precedes the sync.
func warnsOfSloppyCharts(e env) {
	spec, _ := e.serve("testdata/charts/sloppy")
	spec.Namespace, spec.CreateNamespace = e.name+"-new", true
	e.install(spec)
	e.awaitEvent("SyncWarning", `unknown field .spec.template.spec.containers[name="web"].unknownTwo`)
	e.awaitEvent("SyncWarning", `duplicate entry [name="A"]`)
}

func warnsOfRegeneratedSecrets(e env) {
	spec, _ := e.serve("testdata/charts/random-secret")
	e.install(spec)
	s := e.edit(`{"spec":{"manualSync":true,"values":"note: two"}}`, addons.PhaseOutOfSync)
	e.contains(fmt.Sprint(s.Plan.Items), "regenerates the random value of ca.crt")
	e.awaitEvent("SecretRegenerated", "of ca.crt in Secret s-regenerated/db")
}

func keepsPasswordsOfRecreatedAddon(e env) {
	const password = "Secret db .data.password"
	spec, _ := e.serve("testdata/charts/is-upgrade")
	e.install(spec)
	want := snapshot{password: e.snapshot(nil)[password]}
	e.remove(false)
	e.install(spec)
	e.wantFields(want)
}
