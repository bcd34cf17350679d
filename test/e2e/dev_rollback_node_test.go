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
  remediation: {rollback: true, timeout: 10s}, source: {helm: {repo: "` + url + `", chart: crasher, version: 1.0.0}}}}`)
	s.kubectl("wait", "--for=condition=Ready", "radd/crasher", "--timeout=120s")

	s.kubectl("patch", "radd", "crasher", "--type=merge", `--patch={"spec":{"values":"script: sleep 2; exit 1"}}`)
	s.kubectl("wait", "--for=jsonpath={.status.releases[2].healthy}=true", "radd/crasher", "--timeout=180s")
	got := s.kubectl("get", "radd", "crasher", `-o=jsonpath={.status.phase}{range .status.releases[*]}; {.description} {.outcome}{end}`)
	if want := "OutOfSync; install Succeeded; upgrade Failed; rollback to 1 Succeeded"; strings.TrimSpace(got) != want {
		t.Errorf("the status is %q, want %q", got, want)
	}
	script := s.kubectl("-n", "crasher", "get", "deployment", "web", "-o=jsonpath={.spec.template.spec.containers[0].command[2]}")
	if strings.TrimSpace(script) != "sleep 3600" {
		t.Errorf("the Deployment runs %q", script)
	}
	s.stop()
}
