//go:build verify

package addons_test

import (
	"os"
	"path/filepath"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const (
	configMapKind = "ConfigMap.v1."
	syncOptions   = "argocd.argoproj.io/sync-options"
)

func configMapWith(name, annotations string) string {
	return "{apiVersion: v1, kind: ConfigMap, metadata: {name: " + name + ", annotations: {" + annotations + "}}}"
}

// protectsFromTheOldToolOnly checks that spec.protectFrom annotates the objects, and that Fairlead prunes and
// uninstalls as it would without it. TestSoakArgoCDHandOver checks the effect on Argo CD.
func protectsFromTheOldToolOnly(o operator) {
	repo := testutil.NewGitRepo(o, map[string]string{
		"a.yaml": configMapWith("plain", ""), "b.yaml": configMapWith("options", syncOptions+": ServerSideApply=true"),
		"c.yaml": configMapWith("retained", syncOptions+": 'Prune=false,Delete=false'"), "d.yaml": configMapWith("by-hand", ""),
		"e.yaml": configMapWith("last", ""),
	})
	annotation := func(name, key string) string { return o.field(configMapKind, name, "metadata", "annotations", key) }
	o.install(addons.AddonSpec{Source: addons.AddonSource{Git: &addons.GitSource{Repo: repo.Remote, Path: "."}}})
	o.edit(`{"spec":{"protectFrom":"Flux"}}`, addons.PhaseSynced)
	o.wantEqual("Flux's annotation", annotation("plain", "kustomize.toolkit.fluxcd.io/prune"), "disabled")
	o.edit(`{"spec":{"protectFrom":null}}`, addons.PhaseSynced)
	o.wantEqual("the annotations without protectFrom", o.field(configMapKind, "plain", "metadata", "annotations"), "absent")

	o.edit(`{"spec":{"protectFrom":"ArgoCD"}}`, addons.PhaseSynced)
	o.wantEqual("Argo CD's annotation", annotation("plain", syncOptions), "Prune=false,Delete=false")
	o.wantEqual("the manifest's options", annotation("options", syncOptions), "ServerSideApply=true")
	o.wantEqual("the fallback", annotation("options", "helm.sh/resource-policy"), "keep")
	o.run("kubectl", "-n", o.name, "annotate", "configmap/plain", syncOptions+"-")
	o.run("kubectl", "-n", o.name, "annotate", "--overwrite", "configmap/by-hand", syncOptions+"=Prune=false")
	eventually.Within(o, "the protection is restored", timeout, func() bool {
		return annotation("plain", syncOptions) != "absent" && annotation("by-hand", "helm.sh/resource-policy") == "keep"
	})

	remaining := func() string {
		return o.shell("kubectl -n " + o.name + " get configmaps -o jsonpath={..metadata.name}")
	}
	commit := repo.Push("Remove", map[string]string{"a.yaml": "", "b.yaml": "", "c.yaml": "", "d.yaml": ""})
	o.edit(`{"spec":{"source":{"git":{"revision":"`+commit+`"}}}}`, addons.PhaseSynced)
	o.wantEqual("after the prune", remaining(), "by-hand last retained")
	o.remove(true)
	o.wantEqual("after the uninstall", remaining(), "retained")
}

// reportsRecreatedObjects deletes adopted objects, with and without drift correction.
func reportsRecreatedObjects(o operator) {
	repo := testutil.NewGitRepo(o, map[string]string{"a.yaml": configMapWith("settings", ""), "b.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: login}}"})
	o.install(addons.AddonSpec{Source: addons.AddonSource{Git: &addons.GitSource{Repo: repo.Remote, Path: "."}}})
	dir := o.TempDir()
	definition := "# Imported from Application argocd/gone.\n{name: " + o.name + ", namespace: " + o.name + ", git: {path: a}}"
	o.must(os.WriteFile(filepath.Join(dir, "a.yaml"), []byte(definition), 0o600))
	verify := "fairlead addon import --verify --out " + dir
	wantLoss := func(want string) string {
		o.Helper()
		out, err := o.tryShell(verify)
		if err == nil || !strings.Contains(out, "lost     Addon "+o.name+": "+want) {
			o.Errorf("--verify: %v, want a failure with %q:\n%s", err, want, out)
		}
		return out
	}
	awaitRecreated := func(n int) {
		o.await("status.recreated changes", func(s addons.AddonStatus) bool { return len(s.Recreated) == n })
	}
	o.shell(verify)

	o.run("kubectl", "-n", o.name, "delete", "configmap/settings")
	awaitRecreated(1)
	wantLoss("ConfigMap " + o.name + "/settings has a new UID")
	if o.warned("ObjectRecreated", "") {
		o.Error("a recreated ConfigMap caused a warning about data")
	}

	o.edit(`{"spec":{"manualSync":true}}`, addons.PhaseSynced)
	o.run("kubectl", "-n", o.name, "delete", "secret/login")
	o.await("the plan waits", func(s addons.AddonStatus) bool { return s.Phase == addons.PhaseOutOfSync })
	wantLoss("Secret " + o.name + "/login is missing")
	o.edit(`{"spec":{"manualSync":false}}`, addons.PhaseSynced)
	awaitRecreated(2)
	o.awaitEvent("ObjectRecreated", "data may be lost: Secret "+o.name+"/login")
	o.contains(o.cli("diff"), "data may be lost: Secret "+o.name+"/login")

	_, acknowledge, _ := strings.Cut(wantLoss("Secret "+o.name+"/login has a new UID"), "then run: ")
	o.shell(strings.Split(acknowledge, "\n")[0])
	awaitRecreated(0)
	o.shell(verify)
}
