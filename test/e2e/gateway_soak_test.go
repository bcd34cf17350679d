//go:build soak

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"example.com/fairlead/deploy/local"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestSoakTerminatedPoolWorkflowFinishesItsDrain(t *testing.T) {
	t.Parallel()

	s := newStackOnSharedTemporal(t)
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
	t.Parallel()

	s := newStackOnSharedTemporal(t)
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
		local.EchoHandler().ServeHTTP(w, r)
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

// The bounds are those of "When a gateway crashes" in the manual, with 3 s for a loaded machine.
func TestSoakKilledGatewayReleasesItsCapacityTimed(t *testing.T) {
	const capacity, margin = 10, 3 * time.Second
	s := newStack(t)
	s.flags = append(s.flags, "--only=proxies")
	s.start()
	s.apply("deploy/examples/pool.yaml", "replicas: 3", "replicas: 1", "maxLeases: 100", fmt.Sprint("maxLeases: ", capacity))
	s.awaitPool("demo", "Ready ready=1 updated=1 draining=0")
	site := s.serveSites(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}))[0]
	start := func(address, grace string) *exec.Cmd {
		gateway := exec.CommandContext(t.Context(), program, "gateway", "--gateway-address", address, "--api-url", s.http, "--gateway-wait=1m", "--gateway-grace", grace) // #nosec G204 -- the program under test
		if err := gateway.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = gateway.Wait() }) // It reports the kill.
		awaitStatus(t, "http://"+address, http.StatusBadRequest)
		return gateway
	}
	// occupy starts n responses that never end. The returned function closes them.
	occupy := func(address string, n int) (release func()) {
		proxy := s.gatewayURL("any")
		proxy.Host = address
		client := &http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(proxy)}}
		ctx, cancel := context.WithCancel(t.Context())
		for range n {
			req, _ := http.NewRequestWithContext(ctx, http.MethodGet, site, nil)
			resp, err := client.Do(req)
			if err != nil || resp.StatusCode != http.StatusOK {
				t.Fatalf("GET through the gateway: %+v, %v", resp, err)
			}
			t.Cleanup(func() { _ = resp.Body.Close() })
		}
		return cancel
	}

	for _, tt := range []struct {
		name, grace string
		// busy is the number of requests that the killed gateway carried, and wanted that of its successor.
		busy, wanted            int
		terminated, sameAddress bool
		bound                   time.Duration
	}{
		{name: "restarted in place", grace: "2m", busy: capacity, wanted: capacity, sameAddress: true, bound: 5 * time.Second},
		{name: "killed after SIGTERM", grace: "2m", busy: capacity, wanted: capacity, terminated: true, bound: 21 * time.Second},
		{name: "killed, the capacity in use", grace: "5s", busy: capacity, wanted: capacity, bound: 17 * time.Second},
		{name: "killed, the other capacity", grace: "2m", busy: 3, wanted: capacity - 3, bound: 2 * time.Second},
	} {
		address := testutil.ReserveAddress(t)
		gateway := start(address, tt.grace)
		release := occupy(address, tt.busy)
		if tt.terminated {
			_ = gateway.Process.Signal(syscall.SIGTERM) // if this fails, the bound is missed
			time.Sleep(time.Second)
		}
		if err := gateway.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		killed := time.Now()
		_ = gateway.Wait() // It reports the kill.
		release()

		if !tt.sameAddress {
			address = testutil.ReserveAddress(t)
		}
		successor := start(address, tt.grace)
		release = occupy(address, tt.wanted)
		held := time.Since(killed)
		t.Logf("%s: the successor carried %d requests after %.1f s", tt.name, tt.wanted, held.Seconds())
		if held > tt.bound+margin {
			t.Errorf("%s: want at most %s", tt.name, tt.bound)
		}
		release()
		_ = successor.Process.Signal(syscall.SIGTERM)
		if err := successor.Wait(); err != nil {
			t.Fatal(err)
		}
	}
}
