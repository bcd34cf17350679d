package checker_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/addons/checker"
	"example.com/fairlead/internal/pkg/testutil"
)

// encrypted returns YAML in the form of a SOPS file, with `ciphertext` in place of the text's %s. No key opens it.
func encrypted(text string, ciphertext int) string {
	value := fmt.Sprintf("ENC[AES256_GCM,data:%08d,iv:AAAA,tag:AAAA,type:str]", ciphertext)
	return fmt.Sprintf(text, value) + "\nsops:\n    mac: " + value + "\n    version: 3.13.1\n"
}

const secretText = "apiVersion: v1\nkind: Secret\nmetadata: {name: token}\nstringData:\n    token: %s"

func TestSettingsAndCiphertextsAreListed(t *testing.T) {
	const decrypts = "decryption: {secretRef: {name: age}}\n"

	repo := testutil.NewGitRepo(t, map[string]string{
		"addons/web.yaml": definition("web", decrypts+"manualSync: true\ndescription: a\nhookTimeout: 700"),
		"web/token.yaml":  encrypted(secretText, 1),
	})
	repo.Push("Change", map[string]string{
		"addons/web.yaml": definition("web", decrypts+"description: canary\nhookTimeout: 800\nserviceAccountRef: {namespace: shop, name: team}"),
		"web/token.yaml":  encrypted(secretText, 2),
	})

	_, got, _ := strings.Cut(check(t, repo, "HEAD~1"), "\n\n")
	if diff := cmp.Diff(`=== web: changed
setting description: changed
setting hookTimeout: 700 -> 800
setting manualSync: true -> unset
setting serviceAccountRef.name: unset -> "team"
setting serviceAccountRef.namespace: unset -> "shop"
sops    web/token.yaml: the ciphertext changed

add-ons that differ from HEAD~1: 1
<nil>`, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}

	got, _ = checkWith(t, repo, checker.Check{Against: "HEAD~1", Markdown: true})
	wantAll(t, got, "Changed: 1.", "  web (description, hookTimeout, manualSync, ", "web/token.yaml)\n", "setting manualSync: true -> unset\n")
}

func TestValuesThatNoObjectShowsAreListed(t *testing.T) {
	const web = "name: web\nnamespace: shop\ngit: {path: chart}\ndecryption: {secretRef: {name: age}}\n"

	definitionWith := func(fields string) map[string]string { return map[string]string{"addons/web.yaml": web + fields} }

	files := definitionWith("values: {unused: 1}")
	files["chart/Chart.yaml"] = "{apiVersion: v2, name: chart, version: 1.0.0}"
	files["chart/templates/a.yaml"] = configMap("a", "{}")
	files["plain.yaml"] = "unused: 2"
	files["a.yaml"] = encrypted("password: %s", 1)
	files["b.yaml"] = encrypted("password: %s", 2)
	repo := testutil.NewGitRepo(t, files)

	for _, step := range []struct {
		name  string
		files map[string]string
		want  string
	}{
		{"an unused value", definitionWith("values: {unused: 2}"), "input   values: changed"},
		{"the same value in a file", definitionWith("valuesFiles: [plain.yaml]"), "differ from HEAD~1: 0"},
		{"new SOPS files", definitionWith("valuesFiles: [a.yaml, b.yaml]"), "sops    a.yaml: newly read"},
		{"their order", definitionWith("valuesFiles: [b.yaml, a.yaml]"), "input   values: changed"},
	} {
		repo.Push(step.name, step.files)
		wantAll(t, check(t, repo, "HEAD~1"), step.want, "<nil>")
	}
}

func TestTheFixOfAnEmptyFieldIsCompared(t *testing.T) {
	web := func(values string) string {
		return sharedChart("web", "all", "values: {size: 1}\noverrides: [{clusters: [prod-us], values: "+values+"}]")
	}
	repo := clusterRepository(t, map[string]string{"addons/web.yaml": web("")})

	got, _ := checkWith(t, repo, checker.Check{})
	wantAll(t, got, "addons/web.yaml:6: values is empty in an override", "write null [prod-us]", "1 of 1 definitions failed")

	repo.Push("Fix", map[string]string{"addons/web.yaml": web("{}")})
	got, _ = checkWith(t, repo, checker.Check{Against: "HEAD~1"})
	wantAll(t, got, "=== web in prod-us: shown in full, because it fails at HEAD~1", "<nil>")
}

func TestTheFixOfAClustersEntryRemovesNothing(t *testing.T) {
	lab := func(variables string) map[string]string {
		return map[string]string{"clusters.yaml": threeClusters + "  - {name: lab, variables: {" + variables + "}}\n"}
	}
	repo := clusterRepository(t, map[string]string{"addons/web.yaml": sharedChart("web", "all", ""), "addons/db.yaml": sharedChart("db", "[staging]", "")})
	repo.Push("Add a cluster", lab("env: lab, <<: {env: prod}"))
	repo.Push("Fix", lab("<<: {env: prod}, env: lab"))

	got, _ := checkWith(t, repo, checker.Check{Against: "HEAD~1"})
	wantAll(t, got, "=== db in lab: not selected;", "=== web in lab: shown in full", "<nil>")
}

func TestLikelyMistakesAreWarnings(t *testing.T) {
	const placeholder = "has the text ${{ cluster"

	repo := clusterRepository(t, map[string]string{
		"values.yaml":          "host: '${{cluster.domain}}'",
		"secret/a.yaml":        "{apiVersion: v1, kind: Secret, metadata: {name: a}, data: {a: Y2FuYXJ5ICR7eyBjbHVzdGVyLmVudiB9fQ==}}",
		"addons/escaped.yaml":  sharedChart("escaped", "all", "values: {a: '$${{ cluster.env }}'}"),
		"addons/file.yaml":     sharedChart("file", "[staging]", "valuesFiles: [values.yaml]"),
		"addons/merge.yaml":    "name: merge\nnamespace: shop\ngit: {path: chart}\nvalues: {a: 1, <<: {a: 2}}",
		"addons/pattern.yaml":  sharedChart("pattern", "[staging]", "valuesFiles: ['v/*.yaml', absent.yaml]\nignoreMissingValuesFiles: true"),
		"addons/secret.yaml":   definition("secret", ""),
		"addons/selector.yaml": sharedChart("selector", "[{env: prod}]", ""),
		"addons/typo.yaml":     sharedChart("typo", "[staging]", "values: {a: '$${{ cluster.env }} ${{ clusters.env }}'}"),
	})
	repo.Push("Add a cluster", map[string]string{"clusters.yaml": threeClusters + "  - {name: prod-ap}\n"})

	got, _ := checkWith(t, repo, checker.Check{})
	want := []string{
		"addons/file.yaml: ConfigMap file " + placeholder, "addons/typo.yaml: ConfigMap typo " + placeholder, "addons/secret.yaml: Secret a " + placeholder,
		"addons/pattern.yaml: spec.valuesFiles[0]: v/*.yaml is skipped: patterns are not supported",
		"addons/selector.yaml:4: cluster prod-ap lacks the variable env", `addons/merge.yaml:4: "a" is overwritten by a later merge key`,
	}
	wantAll(t, got, append(want, "<nil>")...)

	if n := strings.Count(got, "warning  "); n != len(want) || strings.Contains(got, "canary") {
		t.Errorf("got %d warnings, want %d and no secret:\n%s", n, len(want), got)
	}

	repo.Push("Require the files", map[string]string{"addons/pattern.yaml": sharedChart("pattern", "[staging]", "valuesFiles: ['v/*.yaml']")})
	got, _ = checkWith(t, repo, checker.Check{})
	wantAll(t, got, "v/*.yaml does not exist: patterns are not supported", "1 of 7 definitions failed")
}
