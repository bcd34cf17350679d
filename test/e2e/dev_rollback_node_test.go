//go:build node

package e2e

import (
	"strings"
	"testing"

	"example.com/fairlead/deploy/local/localtest"
)

// TestNodeRollsBackACrashingUpgrade uses a container that has no readiness probe and runs briefly
// before it exits, so its Deployment is available between crashes.
func TestNodeRollsBackACrashingUpgrade(t *testing.T) {
	localtest.Alone(t)
	s := newStack(t)
	s.flags = append(s.flags, "--node", "--node-subnet=78")
	s.start()
	url, _ := chartRepository(t, "test/e2e/testdata/crasher")
	s.createObject(`{apiVersion: rendimiento.ai/v1alpha1, kind: Addon, metadata: {name: crasher}, spec: {namespace: crasher, createNamespace: true,
  remediation: {rollback: true, timeout: 10s}, source: {helm: {repo: %q, chart: crasher, version: 1.2.3}}}}`, url)
	s.kubectl("wait", "--for=condition=Ready", "radd/crasher", "--timeout=120s")

	s.kubectl("patch", "radd", "crasher", "--type=merge", `--patch={"spec":{"values":"crash: true"}}`)
	s.kubectl("wait", "--for=jsonpath={.status.releases[?(@.number==3)].healthy}=true", "radd/crasher", "--timeout=180s")
	got := s.kubectl("get", "radd", "crasher", `-o=jsonpath={.status.phase}{range .status.releases[*]}; {.description} {.outcome}{end}`)
	if want := "OutOfSync; install Succeeded; upgrade Failed; rollback to 1 Succeeded"; strings.TrimSpace(got) != want {
		t.Errorf("the status is %q, want %q", got, want)
	}
	image := s.kubectl("-n", "crasher", "get", "deployment", "web", "-o=jsonpath={.spec.template.spec.containers[0].image}")
	if strings.TrimSpace(image) != "localhost/pause:dev" {
		t.Errorf("the Deployment runs %q", image)
	}
	s.stop()
}
