//go:build soak && node

package e2e

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// rollBackCrashingUpgrade uses a container that has no readiness probe and runs briefly
// before it exits, so its Deployment is available between crashes.
func rollBackCrashingUpgrade(t *testing.T, s *stack, b *browser) {
	url, _ := chartRepository(t, "test/e2e/testdata/crasher")
	s.createObject(`{apiVersion: rendimiento.ai/v1alpha1, kind: Addon, metadata: {name: crasher}, spec: {namespace: crasher, createNamespace: true,
  remediation: {rollback: true, timeout: 30s}, source: {helm: {repo: %q, chart: crasher, version: 1.2.3}}}}`, url)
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
	findCrashInConsole(s, b)
}

// findCrashInConsole navigates from the add-on's page to the crashing container. It does so twice: after the
// rollback has deleted the pod, and after an upgrade that is not rolled back.
func findCrashInConsole(s *stack, b *browser) {
	b.open(s.http, "crasher")
	b.click(`.name[href="/addons/crasher"]`, "Rolled back to revision 1", "container web exited with code 1")
	b.click(`#inventory [href*="/Deployment.apps/web"]`, "Running", "Live YAML")
	browse(b, chromedp.Evaluate[bool](`document.getElementById("all-events").open = true`))
	b.await(`image "localhost/squid:dev"`) // an Event of the deleted pod
	b.checkLayout("object-rolled-back")

	s.kubectl("patch", "radd", "crasher", "--type=merge", `--patch={"spec":{"remediation":null,"values":"crash: always"}}`)
	b.open(s.http+"/addons/crasher", "Objects that need attention")
	b.checkLayout("addon-unhealthy")
	b.click(`#inventory [href*="/Deployment.apps/web"]`, "Container web exited with code 1", "kubectl -n crasher logs web-")
	b.checkLayout("object")
	if out := s.fairlead("addon", "objects", "crasher", "deployment/web"); !strings.Contains(out, "exited with code 1") {
		s.t.Errorf("the CLI does not show the crash:\n%s", out)
	}
}
