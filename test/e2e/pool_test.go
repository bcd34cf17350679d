//go:build verify

package e2e

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

const poolTimeout = 3 * time.Minute

// TestProxies runs one scenario of each proxy feature on one stack.
func TestProxies(t *testing.T) {
	t.Parallel()
	w := newWeb(t)
	s := newCrawlStack(t, w)
	s.flags = append(s.flags, "--gcp-emulator")

	// The stack must start although the gateway's default port is taken, by us or by another stack.
	if taken, err := net.Listen("tcp", "127.0.0.1:8091"); err == nil {
		t.Cleanup(func() { _ = taken.Close() })
	}
	s.start()

	// Each step requires that no Proxy exists.
	s.step("settings commands", func() { checkSettingsCommands(s.t, s) })
	s.step("virtual machine", func() { runGCPExample(s.t, s) })
	s.step("drain", func() { replaceLeasedProxy(s.t, s, 2*time.Minute) })
	s.kubectl("delete", "proxies", "--all", "--timeout=3m")
	s.step("pools", func() { checkPools(s.t, s) })
	s.step("real crawls", func() { checkRealCrawls(s.t, s, w, crawlSize{proxies: 5, pages: 50, pagesPerAddress: 15}) })
}

func checkPools(t *testing.T, s *stack) {
	s.apply("deploy/examples/pool.yaml")
	s.awaitPool("demo", "Ready ready=3 updated=3 draining=0")
	if got := s.members("demo", "{.spec.replacement.unhealthyAfter}"); got[0] != "10m0s" {
		t.Errorf("unhealthyAfter = %v, want 10m", got)
	}
	s.step("gateway clients", s.checkGatewayClients)
	s.step("connect", s.checkConnect)
	s.step("import", s.checkPoolImport)
	s.step("edit", s.checkPoolEdit)
	s.step("rollout", s.checkPoolRollout)
	s.step("autoscale", s.checkPoolAutoscale)
	eventually.Sees(t, "usage counts the probes", poolTimeout, func() (bool, string) {
		out := s.fairlead("usage", "--period=all", "--pool=vendor")
		return strings.Contains(out, "(probes)"), out
	})

	s.kubectl("delete", "proxypools", "--all", "--timeout=3m")
	if left := s.kubectl("get", "proxies,secrets", "-o", "name"); left != "secret/vendor-list\n" || len(s.processes()) > 0 {
		t.Errorf("after deleting the pools: objects %q, processes %v", left, s.processes())
	}

	s.kubectl("delete", "secret/vendor-list")
}

// checkPoolImport imports the demo pool's proxies as if a vendor ran them.
func (s *stack) checkPoolImport() {
	addresses := s.members("demo", "{.status.ip}:{.status.port}")
	importing := func(lines ...string) []string {
		file := filepath.Join(s.t.TempDir(), "list.txt")
		if err := os.WriteFile(file, []byte(strings.Join(lines, "\r\n")), 0o600); err != nil {
			s.t.Fatal(err)
		}

		return []string{"pool", "import", "vendor", file, "--kubeconfig", s.kubeconfig, "--timeout=3m"}
	}
	importList := func(lines ...string) string { return s.fairlead(importing(lines...)...) }
	out := importList(addresses[0]+":user:s3cret", addresses[1], "127.0.0.1:0:user:s3cret") + s.kubectl("get", "proxypools,proxies,events", "-o", "yaml")
	if !strings.Contains(out, "skipped line 3") || !strings.Contains(out, "2 of 2 proxies are Ready") || strings.Contains(out, "s3cret") {
		s.t.Errorf("want line 3 skipped, 2 proxies Ready and no password:\n%s", out)
	}
	if !strings.Contains(out, "health probes will use") || !strings.Contains(out, "mark the pool as metered") {
		s.t.Errorf("want the size of the probes and how to reduce it:\n%s", out)
	}
	const identity = "{.metadata.uid}/{.metadata.generation}"
	before := s.members("vendor", identity)
	importList(addresses[1], "user:rotated@"+addresses[0])
	if after := s.members("vendor", identity); !slices.Equal(before, after) {
		s.t.Errorf("a new order and password changed the members from %v to %v", before, after)
	}
	if got := s.kubectl("get", "secrets", "-l", "crawl.example.com/pool=vendor", "-o", "go-template={{range .items}}{{base64decode .data.password}}{{end}}"); got != "rotated" {
		s.t.Errorf("the member's password is %q", got)
	}

	replacing := importing(addresses[2] + ":user:other")
	stored := s.kubectl("get", "secret/vendor-list", "-o", "yaml")

	out, err := s.tryFairlead(replacing...)
	if changed := stored != s.kubectl("get", "secret/vendor-list", "-o", "yaml"); err == nil || changed {
		s.t.Errorf("replace the list without --yes: error = %v, changed = %t, want a refusal:\n%s", err, changed, out)
	}

	s.fairlead(append(replacing, "--yes")...)
	s.awaitPool("vendor", "Ready ready=1 updated=1 draining=0")
}

func (s *stack) checkPoolRollout() {
	lease, leased := s.acquire(`{"selector": {"pool": "demo"}, "ttlSeconds": 3600}`)
	s.kubectl("scale", "proxypool/demo", "--replicas=1")
	s.awaitPool("demo", "Ready ready=1 updated=1 draining=0")
	old := s.members("demo", "{.metadata.name}")[0]
	s.patchPoolTemplate(`{"provider": "missing"}`)
	s.awaitPool("demo", "RolloutStalled ready=1 updated=1 draining=0")
	s.patchPoolTemplate(`{"provider": "process", "port": 3129}`)
	s.awaitPool("demo", "Ready ready=1 updated=1 draining=1")
	if got := getThrough(s.t, leased, s.echo); got != leased.Hostname() {
		s.t.Errorf("the leased proxy %s returned %q while draining", leased, got)
	}
	s.release(lease)
	s.awaitPool("demo", "Ready ready=1 updated=1 draining=0")
	s.awaitRun(wire.WorkflowPool, "create to replace outdated members", "RolloutStalled: ", "missing", "drain, outdated: "+old, "delete after the drain: "+old)
}

func (s *stack) patchPoolTemplate(spec string) {
	s.kubectl("patch", "proxypool/demo", "--type=merge", `--patch={"spec": {"template": {"spec": `+spec+`}}}`)
}

// members evaluates a JSONPath template for each member of a pool.
func (s *stack) members(pool, template string) []string {
	return strings.Fields(s.kubectl("get", "proxies", "-l", "crawl.example.com/pool="+pool, "-o", "jsonpath={range .items[*]}"+template+" {end}"))
}

func (s *stack) awaitPool(name, want string) {
	s.t.Helper()
	c := s.client()
	eventually.Sees(s.t, "pool "+name+" is "+want, poolTimeout, func() (bool, string) {
		var p crawl.ProxyPool
		err := c.Get(s.t.Context(), client.ObjectKey{Namespace: "default", Name: name}, &p)
		ready := meta.FindStatusCondition(p.Status.Conditions, crawl.ConditionReady)
		if ready == nil || ready.ObservedGeneration != p.Generation {
			return false, fmt.Sprintln("not reconciled:", err, s.out)
		}
		got := fmt.Sprintf("%s ready=%d updated=%d draining=%d", ready.Reason, p.Status.ReadyReplicas, p.Status.UpdatedReplicas, p.Status.DrainingReplicas)
		return got == want, got + ": " + ready.Message
	})
}
