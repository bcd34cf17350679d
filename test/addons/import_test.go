//go:build verify

package addons_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// importedChart has a generated password, a password from its values, and a checksum of both in its pod
// template.
var importedChart = map[string]string{
	"Chart.yaml": "{apiVersion: v2, name: store, version: 1.0.0}",
	"templates/all.yaml": `{{- $generated := randAlphaNum 16 -}}
apiVersion: v1
kind: Secret
metadata: {name: {{ .Release.Name }} }
stringData: {generated: {{ $generated | quote }}, given: {{ .Values.phrase | default "none" | quote }} }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ .Release.Name }}, labels: {chart: {{ .Chart.Version | replace "+" "_" | quote }} } }
spec:
  replicas: {{ .Values.replicas | default 0 }}
  selector: {matchLabels: {app: {{ .Release.Name }} } }
  template:
    metadata:
      labels: {app: {{ .Release.Name }} }
      annotations: {checksum: {{ print $generated .Values.phrase | sha256sum | quote }}, host: {{ .Values.host | default "none" | quote }} }
    spec: {containers: [{name: app, image: app}]}
`,
}

// importedApps are the Flux and Argo CD objects that define the releases "flux" and "argo". Flux's variables
// are already substituted, as they are in a cluster.
const importedApps = `
{apiVersion: v1, kind: Secret, metadata: {name: variables}, stringData: {DOMAIN: canary.example}}
---
{apiVersion: source.toolkit.fluxcd.io/v1, kind: GitRepository, metadata: {name: git}, spec: {interval: 1h, url: "https://git.example/a"}}
---
{apiVersion: source.toolkit.fluxcd.io/v1, kind: HelmRepository, metadata: {name: charts}, spec: {url: "CHARTS", secretRef: {name: login}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {username: user, password: canary-login}}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: apps}
spec: {interval: 1h, prune: true, sourceRef: {kind: GitRepository, name: git}, postBuild: {substituteFrom: [{kind: Secret, name: variables}]}}
status: {inventory: {entries: [{id: NAMESPACE_flux_helm.toolkit.fluxcd.io_HelmRelease, v: v2}]}}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: flux}
spec:
  interval: 1h
  chart: {spec: {chart: store, version: 1.0.0, sourceRef: {kind: HelmRepository, name: charts}}}
  values: {host: "${HOME}.$$.canary.example"}
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: argo, finalizers: [resources-finalizer.argocd.argoproj.io]}
spec:
  project: default
  destination: {namespace: NAMESPACE}
  source: {repoURL: "CHARTS", chart: store, targetRevision: 1.0.0, helm: {releaseName: argo}}
  syncPolicy: {automated: {selfHeal: true}}
`

// importsRunningApps imports Helm releases, a HelmRelease and an Application from the cluster. It runs the
// hand-over commands that the import prints: some before it commits the definitions, and the rest afterwards.
func importsRunningApps(o operator) {
	dir := o.TempDir()
	write := func(name, text string) string {
		name = filepath.Join(dir, name)
		o.must(os.MkdirAll(filepath.Dir(name), 0o700))
		o.must(os.WriteFile(name, []byte(text), 0o600))
		return name
	}
	for name, text := range importedChart {
		write("store/"+name, text)
	}
	_, server := o.serve(filepath.Join(dir, "store"))
	o.run("helm", "repo", "add", "charts", server.URL)
	o.run("helm", "install", "plain", "charts/store")
	o.run("helm", "upgrade", "plain", "charts/store", "--set", "replicas=2")
	o.run("helm", "install", "private", "charts/store", "--set", "phrase=canary-phrase,host=shop")
	o.run("helm", "install", "flux", "charts/store", "--set", "host=${HOME}.$$.canary.example")
	// In the wrong cluster, an app that cannot be found is not known to be deleted.
	elsewhere := write("elsewhere/web.yaml", "# Imported from Application argocd/web.\n{name: web, namespace: elsewhere, git: {path: web}}")
	verdicts, err := o.tryShell("fairlead addon import --verify --out " + filepath.Dir(elsewhere))
	if err == nil || !strings.Contains(verdicts, "0 safe, 0 unsafe, 1 unknown") {
		o.Errorf("--verify without Argo CD: %v, want one unknown app:\n%s", err, verdicts)
	}
	o.installGitOpsCRDs()
	o.createAll(strings.ReplaceAll(importedApps, "CHARTS", server.URL))
	state := func() (all []string) {
		for _, name := range []string{"plain", "private", "flux"} {
			all = append(all, o.field("Deployment.v1.apps", name, "metadata", "uid"), o.field("Deployment.v1.apps", name, "metadata", "generation"),
				o.field("Secret.v1.", name, "data"))
		}
		return all
	}
	before := state()

	repo := testutil.NewGitRepo(o, map[string]string{"addons/.gitkeep": "\n"})
	out := filepath.Join(repo.Git("rev-parse", "--show-toplevel"), "addons")
	report := o.shell(fmt.Sprintf("fairlead addon import --out %s %[2]s/plain %[2]s/private %[2]s/apps %[2]s/argo", out, o.name))
	_, script, _ := strings.Cut(report, "# Hand-over")
	prepare, remove, _ := strings.Cut("#"+script, "#    fairlead addon list")
	if !strings.Contains(report, "4 ready, 0 blocked, 1 skipped") {
		o.Fatal(report)
	}
	o.shell(prepare)
	repo.Push("Import", nil)
	if text := report + repo.Git("show"); strings.Contains(text, "canary") {
		o.Errorf("a secret is in the report or in the commit:\n%s", text)
	}
	sync := &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: o.name}, Spec: addons.GitSyncSpec{Repo: repo.Remote}}
	o.must(o.client.Create(o.Context(), sync))
	o.Cleanup(func() { _ = o.client.Delete(context.Background(), sync) })
	for _, name := range []string{"plain", "private", "flux", "argo"} {
		o.Cleanup(func() {
			_ = o.client.Delete(context.Background(), &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: name}})
		})
		eventually.Sees(o, name+" is Synced", timeout, func() (bool, string) {
			return o.field(addonKind, name, "status", "phase") == "Synced", o.field(addonKind, name, "status", "message")
		})
	}
	o.shell(remove)
	if diff := cmp.Diff(before, state()); diff != "" {
		o.Errorf("the hand-over changed objects (-before +after):\n%s", diff)
	}
	o.wantEqual("old records", o.shell("kubectl -n "+o.name+" get -o name applications,kustomizations,helmreleases; kubectl -n "+o.name+" get -o name secrets -l owner=helm"), "")
}
