//go:build verify

package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"strings"
	"testing"
	"time"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const victim = `{apiVersion: crawl.example.com/v1alpha1, kind: Proxy, metadata: {name: victim, namespace: default},
  spec: {provider: process, healthCheck: {interval: 2s}}}`

func init() { afterTour = continueTour }

// continueTour runs further scenarios on the stack of TestTour.
func continueTour(s *stack) {
	// This stage must follow the signal examples with the real Temporal CLI.
	localtest.Program(s.t, "temporal")

	// The history's checks count the operations since the README, and need its lease before it expires. So repeat it.
	s.kubectl("patch", "proxy/demo", "--type=merge", "-p", `{"spec": {"replacement": {"drainTimeout": "1s"}}}`)
	s.kubectl("annotate", "radd/hello", "rendimiento.ai/uninstall=true")
	s.kubectl("delete", "proxy/demo", "radd/hello", "--timeout=3m")

	readmeStarted := time.Now()
	s.step("README again", s.followReadme)
	s.step("operation history", func() { checkOperationHistory(s.t, s, readmeStarted) })
	s.step("examples", func() { checkExamples(s.t, s) })
	s.kubectl("delete", "proxies,addons", "--all", "--timeout=3m")
	s.step("kill with leases", s.killWithLeases)
}

// checkExamples runs the commands that the banner suggests, and checks what the tutorial leaves out. The stack must
// have a short --addon-sweep-interval.
func checkExamples(t *testing.T, s *stack) {
	s.runPrintedExamples()
	checkExampleProxy(t, s)
	checkExampleAddons(t, s)
}

func checkExampleProxy(t *testing.T, s *stack) {
	lease, proxy := s.acquire(`{"selector":{"region":"local"},"target":"example.test","ttlSeconds":60}`)
	if got := getThrough(t, proxy, s.echo); got != proxy.Hostname() {
		t.Errorf("the echo target sees %s, want the proxy's own address %s", got, proxy.Hostname())
	}
	s.release(lease)
	t.Run("lease exec runs a command through a leased proxy", func(t *testing.T) {
		out := s.fairlead("lease", "exec", "--selector", "region=local", "--target", "example.test", "--", "sh", "-c", `echo "$HTTP_PROXY"`)
		if leased, err := url.Parse(strings.TrimSpace(out)); err != nil || getThrough(t, leased, s.echo) != proxy.Hostname() {
			t.Errorf("HTTP_PROXY is %q (%v), want %s", out, err, proxy)
		}
		if out := s.fairlead("lease", "ls", "-o", "json"); strings.Contains(out, proxy.Hostname()) {
			t.Errorf("a lease is left: %s", out)
		}
	})
	t.Run("one endpoint has the metrics of all components", func(t *testing.T) {
		_, data := s.request(http.MethodGet, "/metrics", "")
		for _, name := range []string{"controller_runtime_reconcile_total", "healthcheck_duration_seconds", "lease_requests_total"} {
			if !strings.Contains(string(data), "\n"+name) {
				t.Errorf("/metrics lacks %s:\n%s", name, data)
			}
		}
	})
	t.Run("a second start reports the running stack", func(t *testing.T) {
		out, err := exec.Command(program, s.flags...).CombinedOutput() // #nosec G204 -- the program under test
		if err == nil || !strings.Contains(string(out), "already running") || !strings.Contains(string(out), s.http) {
			t.Errorf("second start: %v\n%s", err, out)
		}
	})
	s.kubectl("delete", "proxy", "demo", "--timeout=3m")
	if left := s.processes(); len(left) > 0 {
		t.Errorf("processes left behind: %v", left)
	}
}

// killWithLeases kills the whole stack while a lease is held. TestSoakKillDuringReplacementAndDeletion covers the
// other moments.
func (s *stack) killWithLeases() {
	s.createObject(victim)
	before := s.createLeaseState("victim")
	s.killAndRecover()
	s.checkLeaseState(before)
}

// killAndRecover kills and restarts the stack, and checks that the Proxy "victim" then has exactly one working
// instance.
func (s *stack) killAndRecover() {
	s.t.Helper()
	s.kill()
	s.start()
	var p *crawl.Proxy
	eventually.Sees(s.t, "Ready again", 3*time.Minute, func() (bool, string) {
		p = s.proxy("victim")
		return p.Status.Phase == crawl.PhaseReady && p.Status.ObservedGeneration == p.Generation, fmt.Sprintf("%+v", p.Status)
	})
	if got := s.processes(); len(got) != 1 {
		s.t.Errorf("processes = %v, want one", got)
	}
	proxy := &url.URL{Scheme: "http", Host: fmt.Sprintf("%s:%d", p.Status.IP, p.Status.Port)}
	if got := getThrough(s.t, proxy, s.echo); got != p.Status.IP {
		s.t.Errorf("the echo target sees %s, want %s", got, p.Status.IP)
	}
}
