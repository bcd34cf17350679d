package checker_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/addons/checker"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/pkg/testutil"
)

func configMap(name, data string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: %s}, data: %s}", name, data)
}

func definition(name, more string) string {
	return fmt.Sprintf("name: %s\nnamespace: shop\ngit: {path: %[1]s}\n%s", name, more)
}

func check(t *testing.T, repo *testutil.GitRepo, against string) string {
	top := repo.Git("rev-parse", "--show-toplevel")
	c := checker.Check{Dir: filepath.Join(top, "addons"), Repo: top, Against: against, Renderer: &source.Offline{Git: &git.Reader{Dir: t.TempDir()}}}
	var out strings.Builder
	err := c.Run(t.Context(), &out)
	return strings.ReplaceAll(fmt.Sprint(out.String(), err), top+"/", "")
}

func TestEveryProblemIsReported(t *testing.T) {
	repo := testutil.NewGitRepo(t, map[string]string{
		"addons/a.yaml":        definition("a", "dependsOn: [{name: b}, {name: elsewhere}]"),
		"addons/b.yaml":        definition("b", "dependsOn: [{name: a}]"),
		"addons/copy.yaml":     definition("a", ""),
		"addons/missing.yaml":  definition("missing", ""),
		"addons/nested/c.yaml": definition("c", ""),
		"addons/ok.yaml":       definition("ok", ""),
		"addons/typo.yaml":     definition("typo", "prun: true"),
		"a/a.yaml":             configMap("a", "{}"), "b/b.yaml": configMap("b", "{}"), "ok/a.yaml": configMap("a", "{}"),
	})
	got := check(t, repo, "")
	for _, want := range []string{
		"error    addons/a.yaml: dependsOn has a cycle: a, b, a", "it depends on elsewhere, which is not defined here",
		"error    addons/copy.yaml: the add-on a is also defined in a.yaml", "error    addons/missing.yaml: render folder missing",
		"ok       addons/ok.yaml: 1 object\n", "is also in the add-on a", `error    addons/typo.yaml:4: unknown field "prun"`,
		"warning  addons/nested/c.yaml is not read", "5 of 6 definitions failed",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the output lacks %q:\n%s", want, got)
		}
	}
	if got := check(t, repo, "nowhere"); !strings.Contains(got, "does not have revision nowhere") {
		t.Errorf("with an unknown revision: %s", got)
	}
}

func TestChangesShowNeitherSecretsNorRandomValues(t *testing.T) {
	repo := testutil.NewGitRepo(t, map[string]string{
		"addons/db.yaml":           definition("db", "values: {password: first-canary}"),
		"addons/old.yaml":          definition("old", ""),
		"addons/random.yaml":       definition("random", ""),
		"addons/settings.yaml":     definition("settings", ""),
		"addons/web.yaml":          definition("web", "substitute: {from: [{configMapRef: {name: settings, namespace: shop}}]}"),
		"db/Chart.yaml":            "{apiVersion: v2, name: db, version: 1.0.0}",
		"db/templates/secret.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: db}, stringData: {password: '{{ .Values.password }}'}}",
		"random/Chart.yaml":        "{apiVersion: v2, name: random, version: 1.0.0}",
		"random/templates/a.yaml":  configMap("random", "{a: '{{ randAlphaNum 20 }}'}"),
		"old/a.yaml":               configMap("old", "{}"),
		"settings/a.yaml":          configMap("settings", "{HOST: a}"),
		"web/a.yaml":               configMap("web", "{host: '${HOST}'}"),
	})
	repo.Push("Change", map[string]string{
		"addons/db.yaml": definition("db", "values: {password: second-canary}"), "addons/old.yaml": "", "settings/a.yaml": configMap("settings", "{HOST: b}"),
	})
	var changes []string
	for line := range strings.Lines(check(t, repo, "HEAD~1")) {
		if strings.HasPrefix(line, "=== ") || strings.HasPrefix(line, "- ") || strings.HasPrefix(line, "+ ") || strings.Contains(line, "canary") {
			changes = append(changes, strings.TrimSpace(line))
		}
	}
	want := []string{
		"=== db: changed", "-  password: <secret>", "+  password: <secret> (changed)",
		"=== old: removed; its objects keep running unless the commit has the trailer Fairlead-Uninstall",
		"=== settings: changed", "-  HOST: a", "+  HOST: b", "=== web: changed", "-  host: a", "+  host: b",
	}
	if diff := cmp.Diff(want, changes); diff != "" {
		t.Errorf("changes (-want +got):\n%s", diff)
	}
}

func TestDroppedObjectsAreListedAsDeletedOrRetained(t *testing.T) {
	const (
		claim = "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}}"
		kept  = "{apiVersion: v1, kind: ConfigMap, metadata: {name: kept, annotations: {helm.sh/resource-policy: keep}}}"
		role  = "{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: moved}}"
		pod   = "{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {volumes: [{configMap: {name: used}}, {configMap: {name: gone, optional: true}}]}}"
		rbac  = `{apiVersion: v1, kind: ServiceAccount, metadata: {name: deployer}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: edit}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: edit},
  roleRef: {kind: Role, name: edit}, subjects: [{kind: ServiceAccount, name: deployer}]}`
	)
	repo := testutil.NewGitRepo(t, map[string]string{
		"addons/lax.yaml": definition("lax", ""), "lax/a.yaml": configMap("lax", "{}"), "lax/b.yaml": configMap("left", "{}"),
		"addons/old.yaml": definition("old", "serviceAccountRef: {namespace: shop, name: deployer}"), "old/a.yaml": configMap("old", "{}"), "old/b.yaml": rbac,
		"addons/web.yaml": definition("web", "prune: true"), "web/a.yaml": configMap("web", "{}"),
		"web/b.yaml": configMap("gone", "{}"), "web/c.yaml": claim, "web/d.yaml": kept, "web/e.yaml": role,
		"web/f.yaml": configMap("used", "{}"), "web/g.yaml": pod,
	})
	repo.Git("tag", "-a", "-m", "Release", "shop@1.2.0")
	repo.Push("Drop objects", map[string]string{
		"addons/old.yaml": "", "lax/b.yaml": "", "web/b.yaml": "", "web/c.yaml": "", "web/d.yaml": "", "web/e.yaml": "", "web/f.yaml": "",
		"addons/new.yaml": "name: new\nnamespace: other\ngit: {path: new}", "new/a.yaml": role,
	})
	want := []string{
		"retain  ConfigMap shop/left: spec.prune is false",
		"--- ClusterRole.rbac.authorization.k8s.io moved",
		"delete  ConfigMap shop/old",
		"retain  Role.rbac.authorization.k8s.io shop/edit: the uninstall needs it to act as ServiceAccount deployer",
		"retain  RoleBinding.rbac.authorization.k8s.io shop/edit: the uninstall needs it to act as ServiceAccount deployer",
		"retain  ServiceAccount shop/deployer: the uninstall needs it to act as ServiceAccount deployer",
		"delete  ConfigMap shop/gone",
		"retain  ClusterRole.rbac.authorization.k8s.io moved: the add-on new takes it over",
		"retain  ConfigMap shop/kept: helm.sh/resource-policy is keep",
		"retain  ConfigMap shop/used: Pod shop/web requires it",
		"retain  PersistentVolumeClaim shop/data: a PersistentVolumeClaim is never pruned",
		"--- ConfigMap shop/gone",
	}
	for _, revision := range []string{"shop@1.2.0", "shop@1.2.0~0", "HEAD@{1}", "@^"} {
		output := check(t, repo, revision)
		var got []string
		for line := range strings.Lines(output) {
			if strings.HasPrefix(line, "delete ") || strings.HasPrefix(line, "retain ") || strings.HasPrefix(line, "--- ") {
				got = append(got, strings.TrimSpace(line))
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("against %s (-want +got):\n%s\n%s", revision, diff, output)
		}
	}
}

func TestObjectsOfContainedAddonsAreListed(t *testing.T) {
	children := testutil.NewGitRepo(t, map[string]string{"loki/a.yaml": configMap("loki", "{}"), "graf/a.yaml": configMap("graf", "{}")})
	child := func(name, uninstall string) string {
		return fmt.Sprintf(`{apiVersion: rendimiento.ai/v1alpha1, kind: Addon, metadata: {name: %s, annotations: {rendimiento.ai/uninstall: %q}},
  spec: {namespace: logs, source: {git: {repo: %q, path: %[1]s}}}}`, name, uninstall, children.Git("rev-parse", "--show-toplevel"))
	}
	repo := testutil.NewGitRepo(t, map[string]string{
		"addons/infra.yaml": definition("infra", ""), "addons/web.yaml": definition("web", ""), "web/a.yaml": configMap("web", "{}"),
		"infra/a.yaml": child("loki", "true"), "infra/b.yaml": child("graf", "false"), "infra/c.yaml": child("missing", "true"),
	})
	repo.Push("Remove infra", map[string]string{"addons/infra.yaml": ""})
	const want = `with the trailer:
delete  Addon.rendimiento.ai graf: its objects keep running
delete  Addon.rendimiento.ai loki: it is uninstalled too
  delete  ConfigMap logs/loki
delete  Addon.rendimiento.ai missing: it is uninstalled too
  the objects of add-on missing cannot be listed, because it fails to render
`
	if got := check(t, repo, "HEAD~1"); !strings.Contains(got, want) {
		t.Errorf("output:\n%s\nwant in it:\n%s", got, want)
	}
}

func TestAddonsMayShareANamespaceUnlessTheyDisagree(t *testing.T) {
	files := map[string]string{}
	for name, labels := range map[string]string{"a": "{tier: one}", "b": "{tier: one, team: b}", "c": "{tier: two}"} {
		files["addons/"+name+".yaml"] = definition(name, "")
		files[name+"/ns.yaml"] = "{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: " + labels + "}}"
	}

	got := check(t, testutil.NewGitRepo(t, files), "")
	if strings.Count(got, "is also in") != 1 || !strings.Contains(got, "with another value for tier") {
		t.Errorf("want one warning, about tier:\n%s", got)
	}
}

func TestCheckWarnsAboutAPIsThatAChartWasNotGiven(t *testing.T) {
	const template = `{{- $api := print "networking.k8s.io/v1/" "Ingress" }}
{{- if and .Values.ingress (.Capabilities.APIVersions.Has $api) }}{{ fail "served" }}{{ end }}
{{- if .Values.unused }}{{ .Capabilities.APIVersions.Has "unused.example/v1" }}{{ end }}
{apiVersion: v1, kind: ConfigMap, metadata: {name: web}, data: {apps: "{{ .Capabilities.APIVersions.Has "apps/v1" }}"}}`
	const warning = "with --api-versions: networking.k8s.io/v1/Ingress\n"

	repo := testutil.NewGitRepo(t, map[string]string{
		"addons/web.yaml": definition("web", "values: {ingress: true}"),
		"web/Chart.yaml":  "{apiVersion: v2, name: web, version: 1.0.0}", "web/templates/a.yaml": template,
	})
	if got := check(t, repo, ""); !strings.Contains(got, warning) {
		t.Errorf("the output lacks %q:\n%s", warning, got)
	}

	// Now only the earlier revision asks, and the comparison misses its Ingress.
	repo.Push("Remove the Ingress", map[string]string{"addons/web.yaml": definition("web", "")})

	if got := check(t, repo, "HEAD^"); !strings.Contains(got, warning) {
		t.Errorf("the comparison lacks %q:\n%s", warning, got)
	}

	if got := check(t, repo, ""); strings.Contains(got, "warning") {
		t.Errorf("a chart that got its APIs has a warning:\n%s", got)
	}
}

func TestASubmoduleIsRefusedInTheWorkingCopyAsInACommit(t *testing.T) {
	repo := testutil.NewGitRepo(t, map[string]string{
		"addons/base.yaml":                   definition("base", ""),
		"addons/committed.yaml":              "{name: committed, namespace: shop, git: {path: base, revision: HEAD}}",
		"addons/deep.yaml":                   "{name: deep, namespace: shop, git: {path: vendor/lib/deep}}",
		"addons/ok.yaml":                     definition("vendor", ""),
		"base/kustomization.yaml":            "resources: [../vendor/lib]",
		"vendor/a.yaml":                      configMap("a", "{}"),
		"vendor/lib/kustomization.yaml":      "resources: [deep]",
		"vendor/lib/deep/kustomization.yaml": "configMapGenerator: [{name: b}]",
	})
	repo.Git("rm", "-r", "--cached", "vendor/lib")
	repo.Git("update-index", "--add", "--cacheinfo", "160000,"+repo.Git("rev-parse", "HEAD")+",vendor/lib")
	repo.Git("commit", "--message=submodule")

	got := check(t, repo, "")
	if strings.Count(got, "lib is a git submodule") != 3 || !strings.Contains(got, "3 of 4 definitions failed") {
		t.Errorf("output = %s\nwant 3 of 4 definitions refused because of the submodule", got)
	}
}

func TestANameStartsNoLineInADiff(t *testing.T) {
	repo := testutil.NewGitRepo(t, map[string]string{"addons/web.yaml": definition("web", ""), "web/a.yaml": configMap("web", "{}")})
	repo.Push("Add a role", map[string]string{"web/b.yaml": `{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: "r\nFORGED"}}`})

	if out := check(t, repo, "HEAD~1"); strings.Contains(out, "\nFORGED") || !strings.Contains(out, "r FORGED") {
		t.Errorf("want the name on one line in:\n%s", out)
	}
}
