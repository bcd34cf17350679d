//go:build soak

package e2e

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/compat"
)

// The limits of the sites in checkGatewayWithAPI, and the size of its pool.
const (
	mixedPerMinute = 240
	mixedPerProxy  = 5
	mixedProxies   = 2
)

// TestSoakCompatGatewayAndAPIOneReleaseApart covers both orders of an upgrade. Only the latest release must pass.
func TestSoakCompatGatewayAndAPIOneReleaseApart(t *testing.T) {
	t.Parallel()
	compat.Only(compat.Newest).Run(t, func(t *testing.T, release compat.Release) {
		released := localtest.Program(t, release.Program())
		t.Run("released gateway", func(t *testing.T) { checkGatewayWithAPI(t, released, program) })
		t.Run("released API", func(t *testing.T) { checkGatewayWithAPI(t, program, released) })
	})
}

func checkGatewayWithAPI(t *testing.T, gatewayProgram, apiProgram string) {
	t.Parallel()

	w, dir := newWeb(t), t.TempDir()
	// Each host has its own limit, so each case below uses a new one.
	targets := "targets:\n"
	for i := range 3 {
		targets += fmt.Sprintf("  - {target: 127.0.21.1%d, perMinute: %d}\n  - {target: 127.0.21.2%[1]d, perProxyPerMinute: %[3]d}\n", i, mixedPerMinute, mixedPerProxy)
	}
	write(t, dir, map[string]string{"targets.yaml": targets})
	s := newStackOnSharedTemporal(t)
	s.program = apiProgram
	s.flags = append(s.flags, "--only=proxies", "--targets", filepath.Join(dir, "targets.yaml"))
	s.start()
	s.apply("deploy/examples/pool.yaml", "replicas: 3", fmt.Sprint("replicas: ", mixedProxies))
	s.awaitPool("demo", fmt.Sprintf("Ready ready=%d updated=%[1]d draining=0", mixedProxies))
	exits := s.members("demo", "{.status.ip}")
	calls := watchPaceCalls(t, s.http)
	address := s.startGateway(gatewayProgram, calls.url, w.caFile)

	for i, mode := range []struct {
		name, user string
		serve      func(t *testing.T, host string, h http.Handler) string
		// refuses is false if the gateway cannot respond itself, so that a request waits for its turn.
		refuses bool
	}{
		{"plain", "any", servePlainOn, true},
		{"intercepted tunnel", "any,intercept", w.serveOn, true},
		{"opaque tunnel", "any", w.serveOn, false},
	} {
		proxy := s.gatewayURL(mode.user)
		proxy.Host = address
		authorities := []string{w.caFile, filepath.Join(s.dir, "gateway-ca.crt")}

		t.Run(mode.name+", perMinute", func(t *testing.T) {
			const requests = 12
			site := mode.serve(t, fmt.Sprint("127.0.21.1", i), &shop{limit: requests})
			start := time.Now()
			c := newKeepAliveClient(t, proxy, authorities)
			c.wantPages(site, requests)
			// Under perProxyPerMinute below, the gateway may end a tunnel, because its turns are far apart.
			if n := c.connections.Load(); n != 1 {
				t.Errorf("%d requests used %d connections, want 1", requests, n)
			}
			// A request under a gateway's share may coincide with one that the API grants.
			const least = (requests - 2) * time.Minute / mixedPerMinute
			if took := time.Since(start); took < least {
				t.Errorf("%d requests took %s, want at least %s", requests, took, least)
			}
		})
		t.Run(mode.name+", perProxyPerMinute", func(t *testing.T) {
			store := &shop{limit: mixedPerProxy}
			site := mode.serve(t, fmt.Sprint("127.0.21.2", i), store)
			c := newKeepAliveClient(t, proxy, authorities)

			if !mode.refuses {
				c.wantPages(site, mixedPerProxy)
				return
			}

			// The requests through a proxy are evenly spaced, and the interval is longer than --gateway-wait.
			start := time.Now()
			c.wantPages(site, mixedProxies)
			code, body := http.StatusOK, ""
			for code == http.StatusOK {
				code, body = c.get(site + "/more")
			}
			if code != http.StatusServiceUnavailable || !strings.Contains(body, "perProxyPerMinute") {
				t.Errorf("beyond the limit, the response is %d %q, want the gateway's 503 for perProxyPerMinute", code, body)
			}

			most := 1 + int(time.Since(start)*mixedPerProxy/time.Minute)
			for _, exit := range exits {
				if got := store.requestsFrom(exit); got < 1 || got > most {
					t.Errorf("the site got %d requests from %s, want 1 to %d", got, exit, most)
				}
			}
		})
	}

	t.Run("limits that the gateways find", func(t *testing.T) { s.checkPacing(t, address, calls) })
}

// startGateway runs a further gateway for the stack's API until the test ends, and returns its address.
func (s *stack) startGateway(binary, apiURL, targetCA string) string {
	s.t.Helper()
	free := testutil.ReserveAddresses(s.t, 2)
	cmd := exec.CommandContext(s.t.Context(), binary, "gateway", "--api-url", apiURL, // #nosec G204 -- the program under test
		"--gateway-address", free[0], "--health-address", free[1], "--gateway-wait=5s", "--gateway-target-ca", targetCA,
		"--gateway-ca-cert", filepath.Join(s.dir, "gateway-ca.crt"), "--gateway-ca-key", filepath.Join(s.dir, "gateway-ca.key"))
	cmd.Stderr = s.t.Output()
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = cmd.Wait() }) // reports the kill
	awaitStatus(s.t, "http://"+free[1]+"/readyz", http.StatusOK)
	return free[0]
}

func servePlainOn(t *testing.T, host string, h http.Handler) string {
	t.Helper()
	listener, err := net.Listen("tcp", host+":0")
	if err != nil {
		t.Fatal(err)
	}
	site := &httptest.Server{Listener: listener, Config: &http.Server{Handler: h, ReadHeaderTimeout: poolTimeout}}
	site.Start()
	t.Cleanup(site.Close)
	return site.URL
}
