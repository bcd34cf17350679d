//go:build soak

package e2e

import (
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/echo"
	"example.com/fairlead/deploy/local/ports/porttest"
	"example.com/fairlead/internal/pkg/eventually"
)

func TestSoakTerminatedPoolWorkflowFinishesItsDrain(t *testing.T) {
	s := newStack(t)
	s.flags = append(s.flags, "--only=proxies")
	s.start()
	s.apply("deploy/examples/pool.yaml", "replicas: 3", "replicas: 1")
	s.awaitPool("demo", "Ready ready=1 updated=1 draining=0")
	lease, _ := s.acquire(`{}`)
	s.kubectl("scale", "proxypool/demo", "--replicas=0")
	s.awaitPool("demo", "Ready ready=0 updated=0 draining=1")
	id := s.kubectl("get", "proxypool/demo", "-o", "jsonpath=pool/default/demo/{.metadata.uid}")
	if err := s.temporal().TerminateWorkflow(t.Context(), id, "", "test"); err != nil {
		t.Fatal(err)
	}
	s.release(lease)
	s.awaitPool("demo", "Ready ready=0 updated=0 draining=0")
}

func TestSoakScrapyLosesNoPageWhileAProxyDiesAndThePoolRolls(t *testing.T) {
	s := newStack(t)
	s.flags = append(s.flags, "--only=proxies")
	s.start()
	// Scrapy keeps its tunnels open, so drains end by timeout.
	s.apply("deploy/examples/pool.yaml", "maxLeases: 100", "replacement: {drainTimeout: 3s}")
	s.awaitPool("demo", "Ready ready=3 updated=3 draining=0")

	var served atomic.Int32
	var rolled atomic.Bool
	sites := s.serveSites(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if served.Add(1) > 100 && !rolled.Load() {
			time.Sleep(time.Second) // makes the crawl outlast the rollout
		}
		echo.Handler().ServeHTTP(w, r)
	}))
	crawled := make(chan []string, 1)
	go func() { crawled <- s.runScrapy("pool=demo", sites, 500) }()
	eventually.Within(t, "100 pages", poolTimeout, func() bool { return served.Load() > 100 })
	var pid int
	if _, err := fmt.Sscanf(s.processes()[0], "/proc/%d", &pid); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	s.patchPoolTemplate(`{"attributes": {"revision": "2"}}`)
	s.awaitPool("demo", "Ready ready=3 updated=3 draining=0")
	rolled.Store(true)
	during := served.Load()

	exits := <-crawled
	t.Logf("%d pages from %d requests; the rollout ended after request %d", len(exits), served.Load(), during)
	if len(exits) != 1000 || during >= 1000 || slices.Contains(exits, "127.0.0.1") {
		t.Error("want 1000 pages, all through proxies, and a rollout that ends during the crawl")
	}
}

// A restart at the same address frees the capacity long before the grace period ends.
func TestSoakKilledGatewayReleasesItsCapacity(t *testing.T) {
	const capacity, limit = 10, 15 * time.Second
	s := newStack(t)
	s.flags = append(s.flags, "--only=proxies")
	s.start()
	s.apply("deploy/examples/pool.yaml", "replicas: 3", "replicas: 1", "maxLeases: 100", fmt.Sprint("maxLeases: ", capacity))
	s.awaitPool("demo", "Ready ready=1 updated=1 draining=0")
	proxy := s.gatewayURL("any")
	proxy.Host = porttest.Address(t)
	start := func() *exec.Cmd {
		gateway := exec.CommandContext(t.Context(), program, "gateway", "--gateway-address", proxy.Host, "--api-url", s.http) // #nosec G204 -- the program under test
		if err := gateway.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = gateway.Wait() }) // It reports the kill.
		awaitStatus(t, "http://"+proxy.Host, http.StatusBadRequest)
		return gateway
	}
	gateway := start()

	// Responses that never end use up the proxy's capacity.
	site := s.serveSites(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}))[0]
	client := &http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(proxy), ResponseHeaderTimeout: time.Minute}}
	for range capacity {
		resp, err := client.Get(site)
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("GET through the gateway: %+v, %v", resp, err)
		}
		t.Cleanup(func() { _ = resp.Body.Close() })
	}
	s.wantNoMatch(`{}`, noMatch{AtCapacity: 1})

	if err := gateway.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	killed := time.Now()
	_ = gateway.Wait() // It reports the kill.
	start()
	resp, err := client.Get(site)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("GET through the restarted gateway: %+v, %v", resp, err)
	}
	_ = resp.Body.Close()
	held := time.Since(killed)
	t.Logf("the killed gateway held capacity for %.1f s", held.Seconds())
	if held > limit {
		t.Errorf("want at most %s", limit)
	}
}
