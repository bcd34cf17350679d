package importer_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// These tests read saved objects. The commands themselves are run against an API server in test/addons.

var handoverAction = regexp.MustCompile(`(?m)^kubectl -n \S+ patch \S+ (\S+) --type=merge [^&\n]*$|^kubectl [^&]* && kubectl -n \S+ delete \S+ (\S+)` +
	`|^# \w+ \S+/(\S+) (?:would create these again|is still running|needs no change)|^# \w+ \S+/(\S+) deploys both`)

// liveApp returns a saved Application. Each resource in its status is an Application's name, or KIND/NAME.
func liveApp(name, metadata string, resources ...string) string {
	for i, resource := range resources {
		resources[i] = "{group: argoproj.io, kind: Application, namespace: argocd, name: " + resource + "}"
		if kind, name, found := strings.Cut(resource, "/"); found {
			resources[i] = "{kind: " + kind + ", namespace: " + map[bool]string{true: "''", false: "shop"}[kind == "Namespace"] + ", name: " + name + "}"
		}
	}
	return fmt.Sprintf("---\napiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {uid: a, namespace: argocd, name: %s, %s}\n"+
		"spec: {destination: {namespace: shop}, source: {repoURL: 'https://git.example/a', path: a}}\nstatus: {resources: [%s]}\n",
		name, metadata, strings.Join(resources, ", "))
}

func liveRelease(name, metadata, repository, spec string) string {
	return fmt.Sprintf("---\n{apiVersion: source.toolkit.fluxcd.io/v1, kind: HelmRepository, metadata: {namespace: shop, name: %[1]s}, spec: {%[3]s}}\n"+
		"---\napiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata: {uid: a, namespace: shop, name: %[1]s, %[2]s}\n"+
		"spec: {chart: {spec: {chart: web, sourceRef: {kind: HelmRepository, name: %[1]s}}}, %[4]s}\n", name, metadata, repository, spec)
}

// importSaved returns the report on saved objects, followed by the definitions.
func importSaved(t *testing.T, objects, names string) string {
	r, file := checkOut(t, ""), filepath.Join(t.TempDir(), "cluster.yaml")
	r.write(file, objects)
	args := append(strings.Fields(names), "-f", file)
	if out, err := r.try(args...); err != nil {
		return out + err.Error()
	}
	return r.imports(args...)
}

func TestHandOverCoversEveryAncestor(t *testing.T) {
	web, db := liveApp("web", ""), liveApp("db", "")
	const whole = "pause root, pause web, delete root, delete web"
	for name, c := range map[string]struct{ objects, names, want string }{
		"a root that lists itself": {objects: web + liveApp("root", "", "root", "web"), want: whole},
		"a root selected by name":  {objects: web + liveApp("root", "", "root", "web"), names: "root", want: whole},
		"the tracking annotation": {
			objects: liveApp("web", "annotations: {argocd.argoproj.io/tracking-id: 'argocd_root:argoproj.io/Application:argocd/web'}") + liveApp("root", ""), want: whole,
		},
		"the tracking label":            {objects: liveApp("web", "labels: {app.kubernetes.io/instance: root}") + liveApp("root", ""), want: whole},
		"the label of Argo CD's chart":  {objects: liveApp("web", "labels: {argocd.argoproj.io/instance: root}") + liveApp("root", ""), want: whole},
		"a label with the app's name":   {objects: liveApp("web", "labels: {app.kubernetes.io/instance: web}"), want: "pause web, delete web"},
		"a child that was not saved":    {objects: web + liveApp("root", "", "web", "db"), want: "pause root, pause web, delete web, resume root"},
		"a root with another child":     {objects: web + db + liveApp("root", "", "web", "db"), names: "web", want: "pause root, pause web, delete web, resume root"},
		"a namesake in another cluster": {objects: web + strings.Replace(liveApp("root", "", "web"), "namespace: shop", "name: prod", 1), want: "pause web, delete web"},
		"two roots that list each other": {
			objects: web + liveApp("root", "", "twin", "web") + liveApp("twin", "", "root", "web"),
			want:    "pause twin, pause root, pause web, delete twin, delete root, delete web",
		},
		"a chain": {
			objects: web + db + liveApp("team", "", "web") + liveApp("root", "", "team", "db"), names: "web",
			want: "pause root, pause team, pause web, delete team, delete web, resume root",
		},
		"an imported parent with a blocked child": {
			objects: web + liveApp("db", "labels: {kapp.k14s.io/app: a}") + liveApp("team", "", "web", "db", "Secret/a") + liveApp("root", "", "team"),
			want:    "pause root, pause team, pause web, delete web, hold root, hold team",
		},
		"a HelmRelease whose chart has the app": {
			objects: liveApp("web", "annotations: {meta.helm.sh/release-name: root, meta.helm.sh/release-namespace: shop}") + liveRelease("root", "", "url: 'https://charts.example'", ""),
			want:    whole,
		},
	} {
		t.Run(name, func(t *testing.T) {
			out := importSaved(t, c.objects, c.names)
			var got []string
			for _, match := range handoverAction.FindAllStringSubmatch(out, -1) {
				for i, action := range []string{"pause", "delete", "resume", "hold"} {
					if match[i+1] != "" {
						got = append(got, action+" "+match[i+1])
					}
				}
			}
			if diff := cmp.Diff(c.want, strings.Join(got, ", ")); diff != "" {
				t.Errorf("hand-over (-want +got):\n%s\n%s", diff, out)
			}
		})
	}
}

func TestUnknownParentBlocksEveryAppBelowIt(t *testing.T) {
	for parent, metadata := range map[string]string{
		"Tenant a":                        "ownerReferences: [{kind: Tenant, name: a}]",
		"ApplicationSet argocd/gone":      "ownerReferences: [{kind: ApplicationSet, name: gone}]",
		"Application hub":                 "annotations: {argocd.argoproj.io/tracking-id: 'hub:argoproj.io/Application:argocd/root'}",
		"Application old":                 "labels: {app.kubernetes.io/instance: old}",
		"Kustomization hub/apps":          "labels: {kustomize.toolkit.fluxcd.io/name: apps, kustomize.toolkit.fluxcd.io/namespace: hub}",
		"ResourceSet a/b":                 "labels: {resourceset.fluxcd.controlplane.io/name: b, resourceset.fluxcd.controlplane.io/namespace: a}",
		"Helm release argocd/apps":        "annotations: {meta.helm.sh/release-name: apps, meta.helm.sh/release-namespace: argocd}",
		"Rancher Fleet":                   "annotations: {objectset.rio.cattle.io/id: a}",
		"Crossplane":                      "labels: {crossplane.io/composite: a}",
		"a Fairlead add-on":               "labels: {rendimiento.ai/addon: a}",
		"acme":                            "labels: {app.kubernetes.io/managed-by: acme}",
		"the field manager HashiCorp":     "managedFields: [{manager: HashiCorp, operation: Update}]",
		"the field manager acme-operator": "managedFields: [{manager: acme-operator, operation: Apply, fieldsV1: {'f:spec': {}}}]",
	} {
		t.Run(parent, func(t *testing.T) {
			out := importSaved(t, liveApp("web", "")+liveApp("root", metadata, "web"), "web")
			want := "blocked  Application argocd/web: Application argocd/root is managed by " + parent + ","
			if !strings.Contains(out, want) || strings.Contains(out, "# Hand-over") {
				t.Errorf("want %q and no hand-over:\n%s", want, out)
			}
		})
	}
}

func TestHandOverNamesWhatTheUserMustDo(t *testing.T) {
	const charts, login = "url: 'https://charts.example'", "url: 'oci://registry.example', secretRef: {name: login}"
	secret := func(data string) string {
		return "---\n{apiVersion: v1, kind: Secret, metadata: {namespace: shop, name: login}, stringData: {" + data + "}}\n"
	}
	operator := "---\n{apiVersion: fluxcd.controlplane.io/v1, kind: ResourceSet, metadata: {uid: a, namespace: shop, name: set}, status: {inventory: {entries: [" +
		"{id: shop_web_helm.toolkit.fluxcd.io_HelmRelease}, {id: shop_data__PersistentVolumeClaim}]}}}\n"
	for name, c := range map[string]struct{ objects, names, has, lacks string }{
		"objects beside the app": {
			objects: liveApp("web", "") + liveApp("root", "", "web", "Secret/a", "Namespace/other"), names: "web", lacks: "namespace/other",
			has: "kubectl -n shop annotate --overwrite --field-manager=hand-over secret/a argocd.argoproj.io/sync-options=Prune=false,Delete=false\n",
		},
		"a Namespace of an unrelated app": {objects: liveApp("web", "") + liveApp("infra", "", "Namespace/shop"), names: "web", has: " namespace/shop ", lacks: " infra "},
		"objects of a ResourceSet": {
			objects: operator + liveRelease("web", "", charts, ""), has: "persistentvolumeclaim/data fluxcd.controlplane.io/prune=disabled\n", lacks: "delete resourcesets",
		},
		"a ResourceSet in an imported app": {
			objects: strings.Replace(operator, "uid: a", "uid: a, labels: {argocd.argoproj.io/instance: root}", 1) + liveRelease("web", "", charts, "") + liveApp("root", ""),
			has:     "- group: fluxcd.controlplane.io\n  kind: ResourceSet\n  name: set\n",
		},
		"an Application in an imported chart": {
			objects: liveApp("web", "labels: {helm.toolkit.fluxcd.io/name: root, helm.toolkit.fluxcd.io/namespace: shop}") + liveRelease("root", "", charts, ""),
			has:     "$patch: delete",
		},
		"an Application that an adoption would prune": {
			objects: liveApp("web", "labels: {helm.toolkit.fluxcd.io/name: root, helm.toolkit.fluxcd.io/namespace: shop}") + liveRelease("root", "", charts, ""),
			has:     " application.argoproj.io/web helm.sh/resource-policy=keep\n",
		},
		"a dependent that stays": {
			objects: liveRelease("db", "", charts, "") + liveRelease("web", "", charts, "dependsOn: [{name: db}]"), names: "db",
			has: "HelmRelease shop/web waits for HelmRelease shop/db",
		},
		"an app that deploys nothing else": {
			objects: liveApp("web", "") + strings.Replace(liveApp("sources", "", "a"), "argoproj.io, kind: Application", "source.toolkit.fluxcd.io, kind: Bucket", 1),
			has:     "argocd/sources is left running",
		},
		"a cycle":    {objects: liveApp("a", "", "b", "web") + liveApp("b", "", "a") + liveApp("web", ""), has: "deploy each other"},
		"a password": {objects: liveRelease("web", "", login, "") + secret("username: me"), has: "patch secret login --dry-run", lacks: "expires"},
		"a token of Azure": {
			objects: liveRelease("web", "", login, "") + secret("username: 00000000-0000-0000-0000-000000000000"), has: "get secret shop-login\n", lacks: "patch secret",
		},
		"a token of AWS": {
			objects: liveRelease("web", "", strings.Replace(login, "registry", "1.dkr.ecr.eu-west-1", 1), ""), has: "get secret shop-login\n", lacks: "patch secret",
		},
		"a workload identity": {objects: liveRelease("web", "", charts+", provider: aws", ""), has: "get secret shop-web-token\n", lacks: "patch secret"},
		"credentials for another cluster": {
			objects: strings.Replace(liveApp("web", ""), "namespace: shop", "name: prod", 1) + "---\n{apiVersion: v1, kind: Secret, stringData: {url: 'https://git.example/a', password: a}, " +
				"metadata: {namespace: argocd, name: git, labels: {argocd.argoproj.io/secret-type: repository}}}",
			has: "| kubectl -n fairlead-system --context=prod create",
		},
	} {
		t.Run(name, func(t *testing.T) {
			out := importSaved(t, c.objects, c.names)
			if !strings.Contains(out, c.has) || c.lacks != "" && strings.Contains(out, c.lacks) {
				t.Errorf("want %q and not %q:\n%s", c.has, c.lacks, out)
			}
		})
	}
}

func TestNamesReachKubectlUnchanged(t *testing.T) {
	const name = "a;b'c $(d)\ne"
	out := importSaved(t, strings.Replace(liveApp("web", ""), "namespace: argocd", fmt.Sprintf("namespace: %q", name), 1), "")
	report, _, _ := strings.Cut(out, "-- out/")
	_, script, _ := strings.Cut(report, "# Hand-over")
	got, err := exec.CommandContext(t.Context(), "sh", "-ec", `fairlead() { :; }; kubectl() { printf '<%s>' "$2"; }; #`+script).CombinedOutput()
	if want := strings.Repeat("<"+name+">", 3); err != nil || string(got) != want {
		t.Errorf("kubectl got the namespaces %q (%v), want %q", got, err, want)
	}
}
