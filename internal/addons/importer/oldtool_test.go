package importer_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/addons/source"
)

func TestTheOldToolGetsNoAddon(t *testing.T) {
	argoChart := strings.Replace(plainApp, "chart: web", "chart: argo-cd", 1)
	operator := strings.Replace(releaseText(""), "chart: web", "chart: flux-operator", 1)
	root := gitRemote + archived("root.yaml", kustomizationText("root", "root", ""))

	runCases(t, map[string]importCase{
		"Argo CD's chart": {
			archive: archived("a.yaml", argoChart) + archived("out/README", ""), has: []string{"skipped  Application argocd/web: the import leaves out Argo CD itself"},
		},
		"unless it is named": {archive: archived("a.yaml", argoChart), args: "-f . web", has: []string{"chart: argo-cd", "note: it deploys Argo CD itself"}},
		"Argo CD's manifests": {
			archive: archived("saved.yaml", kubectlList(fluxSource)+liveApp("root", "", "self", "web")+liveApp("web", "")+
				liveApp("self", "", "Deployment/argocd-server", "ConfigMap/argocd-cm", "CustomResourceDefinition/applications.argoproj.io")),
			args: "-f saved.yaml", has: []string{"1 ready", "argocd/self is left running", "delete applications.argoproj.io root"},
		},
		"a source that may be a chart": {
			archive: archived("saved.yaml", kubectlList(fluxSource)+liveApp("self", "", "Deployment/argocd-server", "Secret/repository")),
			args:    "-f saved.yaml", has: []string{"1 ready", "note: the import leaves out Argo CD itself", "$patch: delete"},
		},
		"the Flux Operator's chart beside other objects": {
			archive: root + archived("root/a.yaml", operator) + archived("root/b.yaml", configMapText("")),
			has:     []string{"skipped  HelmRelease web/web: the import leaves out Flux itself", "-- out/root.yaml"}, lacks: []string{"chart: flux-operator"},
		},
		"a release that includes the tool": {
			archive: archived("saved.yaml", kubectlList(releaseText("")+"status: {inventory: {entries: [{id: web_argocd-server_apps_Deployment}]}}")),
			args:    "-f saved.yaml", has: []string{"1 ready", "its chart includes Argo CD itself"},
		},
	})
}

func TestOnlyTheUsersObjectsRemainBesideTheOldTool(t *testing.T) {
	const objects = `{apiVersion: v1, kind: Namespace, metadata: {name: argocd}}
{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: argocd-application-controller}}
{apiVersion: apps/v1, kind: Deployment, metadata: {name: prod-argocd-repo-server}}
{apiVersion: apps/v1, kind: Deployment, metadata: {name: argo-server}}
{apiVersion: apps/v1, kind: Deployment, metadata: {name: flux-operator}}
{apiVersion: apps/v1, kind: Deployment, metadata: {name: notification-controller}}
{apiVersion: v1, kind: ConfigMap, metadata: {name: argocd-rbac-cm}}
{apiVersion: v1, kind: ConfigMap, metadata: {name: grafana-argocd-metrics}}
{apiVersion: v1, kind: Secret, metadata: {name: argocd-server-token}}
{apiVersion: apps/v1, kind: Deployment, metadata: {name: argocd-server-backup}}
{apiVersion: v1, kind: Secret, metadata: {name: repository, labels: {app.kubernetes.io/part-of: argocd}}}
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: appprojects.argoproj.io}}
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: rollouts.argoproj.io}}
{apiVersion: fluxcd.controlplane.io/v1, kind: FluxInstance, metadata: {name: flux}}
{apiVersion: notification.toolkit.fluxcd.io/v1beta3, kind: Alert, metadata: {name: chat}}
{apiVersion: image.toolkit.fluxcd.io/v1, kind: ImagePolicy, metadata: {name: web}}`

	text := strings.ReplaceAll(objects, "\n", "\n---\n")
	for name, files := range map[string]string{
		"a folder": archived("self/a.yaml", text),
		"a chart":  archived("self/templates/a.yaml", text) + archived("self/Chart.yaml", "{apiVersion: v2, name: self, version: 1.0.0}"),
	} {
		t.Run(name, func(t *testing.T) {
			r := checkOut(t, gitRemote+files+archived("app.yaml", applicationText("self", "path: self")))
			r.imports("-f", ".")
			r.wantObjects("out/self.yaml", "ConfigMap/grafana-argocd-metrics", "CustomResourceDefinition/rollouts.argoproj.io", "Deployment/argo-server",
				"Deployment/argocd-server-backup", "Deployment/notification-controller", "Namespace/argocd", "Secret/argocd-server-token", "Secret/repository")
		})
	}
}

func TestSkippingTheDryRunOfAWholeApplicationIsNamed(t *testing.T) {
	app := strings.Replace(plainApp, "spec: {", "spec: {syncPolicy: {syncOptions: [SkipDryRunOnMissingResource=true]}, ", 1)
	runCases(t, map[string]importCase{
		"true":  {archive: archived("a.yaml", app), has: []string{"# Note: the sync option SkipDryRunOnMissingResource=true", "argocd.argoproj.io/sync-options"}},
		"false": {archive: archived("a.yaml", strings.Replace(app, "=true", "=false", 1)), has: []string{"1 ready"}, lacks: []string{"SkipDryRun"}},
	})
}

// wantObjects renders a definition, and compares its objects as a sorted list of KIND/NAME.
func (r repo) wantObjects(file string, want ...string) {
	r.Helper()
	d, err := definition.Parse(file, []byte(read(r.T, file)))
	r.must(err)
	out, err := (&source.Offline{}).Render(r.Context(), d.Addon(), os.DirFS("."))
	r.must(err)

	var got []string
	for _, o := range out.Set.Objects {
		got = append(got, o.GetKind()+"/"+o.GetName())
	}

	slices.Sort(got)

	if diff := cmp.Diff(want, got); diff != "" {
		r.Errorf("objects of %s (-want +got):\n%s", file, diff)
	}
}
