//go:build verify

package provider_test

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"example.com/fairlead/activities/provider/squid"
	"example.com/fairlead/internal/pkg/ports"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// Squid asks an allowed client to log in and refuses all others. Logins and denied
// destinations are tested in a guest of the kvm provider.
func TestSquidAdmitsOnlyAllowedClients(t *testing.T) {
	for cidrs, want := range map[string]int{
		"127.9.0.0/16 127.1.2.3/8": http.StatusProxyAuthRequired,
		"0.0.0.0/0":                http.StatusProxyAuthRequired,
		"127.9.0.0/16 ::/0":        http.StatusForbidden,
	} {
		t.Run(cidrs, func(t *testing.T) {
			t.Parallel()
			address := start(t, squid.Access{AllowedClients: strings.Fields(cidrs)}, os.DevNull)
			client := &http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(&url.URL{Scheme: "http", Host: address})}}
			eventually.Until(t, "Squid replies", func() bool {
				resp, err := client.Get("http://" + address)
				if err != nil {
					return false
				}
				if resp.StatusCode != want {
					t.Errorf("status = %d, want %d", resp.StatusCode, want)
				}
				return resp.Body.Close() == nil
			})
		})
	}
}

func TestSquidLogsRequestsButNotTCPProbes(t *testing.T) {
	t.Parallel()
	file, err := os.CreateTemp("", "access.log") // Squid's user cannot enter t.TempDir.
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.Remove(file.Name()) })
	if err := errors.Join(file.Chmod(0o666), file.Close()); err != nil {
		t.Fatal(err)
	}
	if os.Getuid() == 0 { // fs.protected_regular forbids writing to another user's file in /tmp.
		_ = exec.Command("chown", "proxy", file.Name()).Run()
	}
	address := start(t, squid.Access{}, file.Name())
	eventually.Until(t, "a TCP probe passes", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	client := &http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(&url.URL{Scheme: "http", Host: address})}}
	resp, err := client.Get("http://" + address + "/page")
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	var log []byte
	eventually.Until(t, "the request is logged", func() bool {
		log, _ = os.ReadFile(file.Name())
		return strings.Contains(string(log), "/page")
	})
	if strings.Count(string(log), "\n") != 1 {
		t.Errorf("the access log is:\n%s", log)
	}
}

func TestSquidAddsNoCacheControl(t *testing.T) {
	t.Parallel()
	target := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header()["Received"] = r.Header["Cache-Control"]
	}))
	defer target.Close()
	address := start(t, squid.Access{}, os.DevNull, "http_access deny !known_users", "", "http_access deny to_localhost", "")
	client := &http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(&url.URL{Scheme: "http", Host: address})}}
	for _, sent := range [][]string{nil, {"no-cache"}, {"max-age=0"}, {"no-store"}, {`no-transform, x="a b\\%"`}} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, target.URL, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header["Cache-Control"] = sent
		eventually.Until(t, "Squid replies", func() bool {
			resp, err := client.Do(req)
			if err != nil {
				return false
			}
			if got := resp.Header["Received"]; resp.StatusCode != http.StatusOK || !slices.Equal(got, sent) {
				t.Errorf("status = %d, and the target received %q, want 200 and %q", resp.StatusCode, got, sent)
			}
			return resp.Body.Close() == nil
		})
	}
}

// start runs Squid. `edits` are pairs of old and new text in its configuration.
func start(t *testing.T, access squid.Access, accessLog string, edits ...string) (address string) {
	reserved, err := ports.Reserve(1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(reserved.Release)
	port := strconv.Itoa(reserved.Ports[0])
	conf, err := squid.Config{Access: access, Name: "test", UsersFile: os.DevNull, Container: true}.Render()
	if err != nil {
		t.Fatal(err)
	}
	// Squid drops its privileges and could not reopen the test's output.
	conf = strings.NewReplacer("http_port 0", "http_port 127.0.0.1:"+port, "/dev/stdout", accessLog, "/dev/stderr", os.DevNull).Replace(conf)
	conf = strings.NewReplacer(edits...).Replace(conf)
	file := t.TempDir() + "/squid.conf"
	if err := os.WriteFile(file, []byte(conf), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "/usr/sbin/squid", "-N", "-n", "test"+port, "-f", file)
	cmd.Stderr = t.Output()
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	return "127.0.0.1:" + port
}
