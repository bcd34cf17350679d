package checker_test

import (
	"strings"
	"testing"

	"example.com/fairlead/internal/pkg/testutil"
)

func TestAChangedTestHookIsListed(t *testing.T) {
	hook := func(name, image string) string {
		return "{apiVersion: v1, kind: Pod, metadata: {name: '" + name + "', annotations: {helm.sh/hook: test}}, spec: {containers: [{name: main, image: '" + image + "'}]}}"
	}

	// The hook of the add-on random has another name in each render, as in many public charts.
	files := map[string]string{"random/templates/test.yaml": hook("smoke-{{ randAlpha 8 | lower }}", "smoke:1")}

	for name, more := range map[string]string{"tested": "test: true", "untested": "", "random": "test: true"} {
		files["addons/"+name+".yaml"] = definition(name, more)
		files[name+"/Chart.yaml"] = "{apiVersion: v2, name: app, version: 1.0.0}"
		files[name+"/templates/conf.yaml"] = configMap(name, `{served: '{{ .Capabilities.APIVersions.Has "`+name+`.example/v1" }}'}`)
	}

	push := func(image string) map[string]string {
		return map[string]string{"tested/templates/test.yaml": hook("smoke", image), "untested/templates/test.yaml": hook("smoke", image)}
	}

	repo := testutil.NewGitRepo(t, files)
	repo.Push("Add tests", push("smoke:1"))
	repo.Push("Change the tests", push("smoke:2"))

	got := check(t, repo, "HEAD~1")
	wantAll(t, got, "=== tested: changed\n--- Pod (test hook 1 of app/templates/test.yaml)\n", "+  - image: smoke:2\n",
		"ok       addons/tested.yaml: 1 object\n", "--api-versions: tested.example/v1\n", "differ from HEAD~1: 1\n<nil>")

	if strings.Contains(got, "=== random") {
		t.Errorf("a random name counts as a change:\n%s", got)
	}
}
