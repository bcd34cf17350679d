//go:build verify

package install

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/deploy/local/localtest"
)

// The API renders pull requests, so it must render as the worker does.
func TestWorkerAndAPIHaveTheSameRenderSettings(t *testing.T) {
	t.Parallel()

	const values = `
addons:
  enabled: true
  allowRemoteHosts: [a.example.com, "*.example.org"]
  render: {timeout: 2m, memoryMiB: 600}
  build: {timeout: 7m, memoryMiB: 2000}
`

	var chart, tested struct{ Addons map[string]any }

	check(t, yaml.Unmarshal([]byte(readFile(t, chartDir+"/values.yaml")), &chart))
	check(t, yaml.Unmarshal([]byte(values), &tested))

	if missing := sets.KeySet(chart.Addons).Difference(sets.KeySet(tested.Addons)); missing.Len() > 0 {
		t.Fatalf("this test does not set the values %q of addons", sets.List(missing))
	}

	defaults := podTemplates(t)
	changed := podTemplates(t, "--values", tempFile(t, values))
	want := []string{
		"--allow-remote-hosts=a.example.com,*.example.org", "--build-memory-mib=2000", "--build-timeout=7m", "--render-memory-mib=600", "--render-timeout=2m",
	}

	for _, name := range []string{"worker", "api"} {
		c := changed[name].Spec.Containers[0]
		added := sets.New(c.Args...).Delete(defaults[name].Spec.Containers[0].Args...)

		if diff := cmp.Diff(want, sets.List(added)); diff != "" {
			t.Errorf("arguments of the %s (-want +got):\n%s", name, diff)
		}

		if budget := "--memory-budget=" + c.Resources.Requests.Memory().String(); !slices.Contains(c.Args, budget) {
			t.Errorf("arguments of the %s = %q, want %s", name, c.Args, budget)
		}

		run(t, localtest.Fairlead(t), append(c.Args, "--help")...) // fails on an unknown flag
	}
}

func TestComponentsVariableReplacesTheSharedOne(t *testing.T) {
	t.Parallel()

	pod := podTemplates(t, "--values", tempFile(t, `
env: [{name: A, value: shared}, {name: B, value: $(A)}, {name: C, value: shared}, {name: D, value: shared}, {name: POD_IP, value: 127.0.0.1}]
worker:
  env: [{name: A, value: own}, {name: D, value: own}, {name: C, value: "$(C),$(D)"}]
sops:
  keyService: {enabled: true, env: [{name: HOME, value: /home}]}
`))["worker"].Spec

	got := slices.DeleteFunc(slices.Concat(pod.Containers[0].Env, pod.InitContainers[0].Env), func(v corev1.EnvVar) bool {
		return strings.HasPrefix(v.Name, "TEMPORAL_") || strings.HasPrefix(v.Name, "OTEL_")
	})

	// Kubernetes expands references to earlier entries, so those of A and C are still needed.
	want := []corev1.EnvVar{
		{Name: "A", Value: "shared"}, {Name: "B", Value: "$(A)"}, {Name: "C", Value: "shared"}, {Name: "POD_IP", Value: "127.0.0.1"},
		{Name: "A", Value: "own"}, {Name: "D", Value: "own"}, {Name: "C", Value: "$(C),$(D)"}, {Name: "HOME", Value: "/home"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("env (-want +got):\n%s", diff)
	}
}

func TestAPIRequestsMemoryForARenderWithinItsLimit(t *testing.T) {
	t.Parallel()

	for setting, want := range map[string]string{
		"addons.enabled=true":               "384Mi",
		"addons.enabled=false":              "128Mi",
		"api.resources.limits.memory=256Mi": "128Mi",
		"api.resources.requests.memory=1Gi": "1Gi",
	} {
		if got := podTemplates(t, "--set", setting)["api"].Spec.Containers[0].Resources.Requests.Memory().String(); got != want {
			t.Errorf("with %s, the request = %s, want %s", setting, got, want)
		}
	}
}
