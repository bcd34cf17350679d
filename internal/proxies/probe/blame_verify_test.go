//go:build verify

package probe_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/proxies/probe"
)

func startDaemon(t *testing.T, address, name string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	waitForListener(t, address, func() error { return nil })
}

func startTinyproxy(t *testing.T, extra string) probe.Endpoint {
	address := testutil.ReserveAddress(t)
	path := filepath.Join(t.TempDir(), "tinyproxy.conf")
	e := endpoint(t, "http://"+address)
	if err := os.WriteFile(path, fmt.Appendf(nil, "Listen %s\nPort %d\nBasicAuth robot s3cret\n%s\n", e.Host, e.Port, extra), 0o600); err != nil {
		t.Fatal(err)
	}
	startDaemon(t, address, "tinyproxy", "-d", "-c", path)
	return e
}

func startMicrosocks(t *testing.T) probe.Endpoint {
	address := testutil.ReserveAddress(t)
	e := endpoint(t, "socks5://"+address)
	startDaemon(t, address, "microsocks", "-i", e.Host, "-p", fmt.Sprint(e.Port), "-u", "robot", "-P", "s3cret")
	return e
}

func TestBlameWithRealProxies(t *testing.T) {
	t.Parallel()
	plain := serve(t, echo)
	closed := testutil.ReserveAddress(t)
	hung := serve(t, func(_ http.ResponseWriter, _ *http.Request) { <-t.Context().Done() })
	headers := serve(t, func(w http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(w).Encode(map[string]any{"origin": r.RemoteAddr, "headers": r.Header})
	})
	secure := httptest.NewTLSServer(http.HandlerFunc(echo))
	t.Cleanup(secure.Close)
	for name, proxy := range map[string]probe.Endpoint{"squid": startSquid(t), "tinyproxy": startTinyproxy(t, ""), "microsocks": startMicrosocks(t)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			through := func(u, password string) probe.Target {
				target := targetFor(t, proxy, u, trusting(secure))
				target.Credentials = url.UserPassword("robot", password)
				if u == hung {
					target.Check.Timeout = 5 * time.Second
				}
				return target
			}
			for _, u := range []string{plain, secure.URL} {
				diagnose(t, through(u, "s3cret"), probe.Healthy)
				diagnose(t, through(u, "wrong"), probe.Auth)
				diagnose(t, through(u+"/status/401", "s3cret"), probe.Blocked)
				diagnose(t, through(u+"/status/403", "s3cret"), probe.Blocked)
			}
			for _, u := range []string{"http://" + closed, "https://" + closed, plain + "/status/503", plain + "/status/404", hung} {
				diagnose(t, through(u, "s3cret"), probe.TargetDown)
			}
			expecting401 := through(plain+"/status/401", "wrong")
			expecting401.Check.ExpectedStatus = 401
			diagnose(t, expecting401, probe.Auth)

			echoing, want := through(plain, "s3cret"), probe.Healthy
			echoing.Check.Exit = probe.Exit{EchoURL: headers, Unique: true}
			if name == "squid" { // sends X-Forwarded-For by default
				want = probe.LeaksClient
			}
			diagnose(t, echoing, want)
		})
	}
}

func TestTargets403IsNotMistakenForAConnectRule(t *testing.T) {
	target := targetFor(t, startTinyproxy(t, "ConnectPort 443"), serve(t, echo)+"/status/403")
	target.Credentials = url.UserPassword("robot", "s3cret")
	diagnose(t, target, probe.Blocked)
}
