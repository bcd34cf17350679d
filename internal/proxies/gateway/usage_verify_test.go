//go:build verify

package gateway

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// startSquid returns the address of a Squid, and a function that sums the bytes that it has logged for a port.
func startSquid(t *testing.T) (address string, logged func(port string) int64) {
	// Squid may run as another user, who cannot enter t.TempDir.
	dir := must(os.MkdirTemp("", "gateway-squid-"))
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	check(os.Chmod(dir, 0o777)) // #nosec G302 -- for Squid's log
	address = testutil.ReserveAddress(t)
	config := filepath.Join(dir, "squid.conf")
	check(os.WriteFile(config, fmt.Appendf(nil, `http_port %s
pid_filename none
pinger_enable off
shutdown_lifetime 0 seconds
visible_hostname usage-test
dns_nameservers 127.0.0.1
logformat bytes %%>rP %%>st %%<st
access_log stdio:%s/access.log bytes
cache_log /dev/null
cache deny all
http_access allow all
`, address, dir), 0o644)) // #nosec G306 -- Squid reads it as its own user
	// The service name prefixes Squid's shared memory segments, which an interrupt removes.
	cmd := exec.CommandContext(t.Context(), "squid", "-N", "-n", "usage"+portOf(address), "-f", config)
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(os.Interrupt) }, 10*time.Second
	check(cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	eventually.Until(t, "Squid listens", func() bool {
		conn, err := new(net.Dialer).DialContext(context.Background(), "tcp", address)
		return err == nil && conn.Close() == nil
	})
	return address, func(port string) (sum int64) {
		for line := range strings.Lines(string(must(os.ReadFile(filepath.Join(dir, "access.log"))))) {
			var to string
			var in, out int64
			if _, err := fmt.Sscan(line, &to, &in, &out); err == nil && to == port {
				sum += in + out
			}
		}
		return sum
	}
}

func portOf(address string) string { return address[strings.LastIndex(address, ":")+1:] }

// TestUsageMatchesSquidAcrossARestart uses pages of two bytes, so that headers and handshakes are nearly all of the
// traffic.
func TestUsageMatchesSquidAcrossARestart(t *testing.T) {
	page := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok") })
	sites := map[string]*httptest.Server{"pages": httptest.NewServer(page), "tunnels": httptest.NewTLSServer(page), "intercepted": httptest.NewTLSServer(page)}
	trust := &tls.Config{RootCAs: x509.NewCertPool()}
	trust.RootCAs.AddCert(sites["tunnels"].Certificate())
	w := newBillingEnv(t, func(o *Options) {
		cert, key := filepath.Join(t.TempDir(), "ca.crt"), filepath.Join(t.TempDir(), "ca.key")
		check(EnsureAuthority(cert, key))
		trust.RootCAs.AppendCertsFromPEM(must(os.ReadFile(cert)))
		o.Authority = must(LoadAuthority(cert, key))
		o.TargetRoots = trust.RootCAs
	})
	squid, logged := startSquid(t)
	proxy := w.add("squid", "http://"+squid, 30)
	const each = 10
	crawlAll := func() {
		for name, user := range map[string]string{"pages": "any", "tunnels": "any", "intercepted": "any,intercept"} {
			gateway := &url.URL{Scheme: "http", Host: w.address, User: url.UserPassword(user, name)}
			c := &http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(gateway), TLSClientConfig: trust, DisableKeepAlives: true}}
			for _, got := range fetch(c, http.MethodGet, sites[name].URL, each) {
				equal(t, name, strings.Fields(got)[0], "200")
			}
		}
	}
	awaitCounts := func(n int64) {
		for name := range sites {
			eventually.Sees(t, "the requests of "+name+" are stored", time.Minute, func() (bool, string) {
				u := w.usage(name)
				return u.Requests == n || u.Tunnels == n, fmt.Sprintf("%+v", u)
			})
		}
	}
	crawlAll()
	awaitCounts(each)

	// The API dies before the second crawl is reported. It writes no usage when it stops, so this equals a kill.
	w.dropReports.Store(true)
	crawlAll()
	w.handler.Store(nil)
	w.stopElector()
	eventually.Until(t, "a report has failed", func() bool { return w.lostReports.Load() > 0 })
	w.dropReports.Store(false)
	w.startAPI(proxy)
	awaitCounts(2 * each)

	// Squid logs a tunnel when it closes.
	for _, site := range sites {
		site.Close()
	}
	for name, site := range sites {
		eventually.Sees(t, "the bytes of "+name+" are within 2% of Squid's", time.Minute, func() (bool, string) {
			stored, counted := w.usage(name).Bytes(), logged(portOf(site.URL))
			return math.Abs(float64(stored-counted)) <= 0.02*float64(counted), fmt.Sprintf("stored %d, Squid %d", stored, counted)
		})
		t.Logf("%s: stored %d bytes, Squid counted %d", name, w.usage(name).Bytes(), logged(portOf(site.URL)))
	}
}
