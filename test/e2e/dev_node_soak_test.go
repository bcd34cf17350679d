//go:build soak && node

package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"example.com/fairlead/deploy/local/localtest"
)

// TestSoakNodeDevRunsPods runs the scenarios that need real pods on one stack, which is expensive to start.
func TestSoakNodeDevRunsPods(t *testing.T) {
	const subnet = 79
	s := newNodeStack(t, subnet)
	s.flags = append(s.flags, "--cluster-name=staging", "--notify=ops")
	s.start()

	runSquidExample(t, s, subnet)

	b := newBrowser(t)
	b.open(s.loginLink(), "staging")
	notifyOfFailingPods(t, s, b)
	runHooksInPods(t, s)
	rollBackCrashingUpgrade(t, s, b)

	s.stop()

	if out, err := exec.Command("ip", "route", "show", fmt.Sprintf("10.244.%d.0/24", subnet)).CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("a route to pods is left: %s%v", out, err)
	}
}

// runSquidExample leases and deletes the example proxy that is a Squid pod.
func runSquidExample(t *testing.T, s *stack, subnet int) {
	_, port, _ := strings.Cut(strings.TrimPrefix(s.echo, "http://"), ":")
	echo := fmt.Sprintf("http://10.200.%d.2:%s", subnet, port)
	if !strings.Contains(s.out.String(), "for pods     "+echo+"\n") {
		t.Errorf("the banner lacks the echo target for pods, %s:\n%s", echo, s.out)
	}

	s.kubectl("apply", "-f", s.example("proxy-squid.yaml"))
	s.kubectl("wait", "--for=condition=Ready", "proxy/squid", "--timeout=120s")
	lease, proxy := s.acquire(`{"selector":{"kind":"pod"},"target":"example.test","ttlSeconds":60}`)
	if got := getThrough(t, proxy, echo); got != proxy.Hostname() {
		t.Errorf("the echo target sees %s, want the address of the pod, %s", got, proxy.Hostname())
	}
	s.release(lease)
	s.kubectl("delete", "proxy", "squid", "--timeout=3m")
	if left := s.kubectl("get", "pods", "--output=name"); left != "" {
		t.Errorf("pods are left: %s", left)
	}
}

// newNodeStack returns a stack with a node, once no other test has one.
func newNodeStack(t *testing.T, subnet int) *stack {
	t.Helper()

	dir := localtest.AloneWithStack(t)
	s := newStack(t)
	s.dir = dir
	s.kubeconfig = filepath.Join(dir, "kubeconfig")
	s.flags = append(s.flags, "--state-dir", dir, "--node", fmt.Sprintf("--node-subnet=%d", subnet))

	return s
}
