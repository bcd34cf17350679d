//go:build node

package process_test

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/process"
	"example.com/fairlead/activities/provider/process/forward"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/tunnel"
)

const exitHosts = `
198.51.100.1 dual.test ipv4.test
2001:db8:f::1 dual.test
10.9.0.1 private.test
203.0.113.2 own.test
2001:db8:1::2 own.test
127.0.0.1 loopback.test
::1 loopback.test
`

// TestNodeExits runs itself again in new network and mount namespaces, as a machine with five additional IPv4
// addresses and a routed /64. A second network namespace is its router and a site.
func TestNodeExits(t *testing.T) {
	const isolated = "FAIRLEAD_TEST_ISOLATED"
	if os.Getenv(isolated) == "" {
		cmd := exec.Command(os.Args[0], "-test.run=^TestNodeExits$")
		cmd.Env = append(os.Environ(), isolated+"=1")
		cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v:\n%s", err, out)
		}
		return
	}
	buildNetwork(t)
	t.Run("each proxy has its own source", testOwnSources)
	t.Run("released addresses are reused last", testReuse)
	t.Run("missing addresses name their command", testMissingExits)
	t.Run("destinations", testDestinations)
	t.Run("proxies share a process", testSharedProcess)
	t.Run("addresses outlive that process", testSharedProcessKilled)
	t.Run("proxies resume after a reboot", testResume)
	t.Run("a separate process is adopted", testSeparateProcess)
	t.Run("new proxies run an upgraded program", testUpgradedProgram)
}

func buildNetwork(t *testing.T) {
	hosts := filepath.Join(t.TempDir(), "hosts")
	must(t, os.WriteFile(hosts, []byte(exitHosts), 0o600))
	must(t, syscall.Mount(hosts, "/etc/hosts", "", syscall.MS_BIND, ""))
	// The site's namespace gets this one as a file, because a PID would name the namespace of the main thread.
	machine, err := os.Open("/proc/thread-self/ns/net")
	must(t, err)
	t.Cleanup(func() { _ = machine.Close() })
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // The thread is never unlocked, so no other goroutine runs in the site's namespace.
		if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
			done <- err
			return
		}
		done <- errors.Join(serveSource(t), ip(fmt.Sprintf(`link set lo up
			link add site type veth peer name uplink netns /proc/%d/fd/%d
			link set site up
			address add 203.0.113.1/24 dev site
			address add 2001:db8:1::1/64 dev site nodad
			address add 198.51.100.1/32 dev lo
			address add 10.9.0.1/32 dev lo
			address add 2001:db8:f::1/128 dev lo
			route add 2001:db8:64::/64 via 2001:db8:1::2 dev site`, os.Getpid(), machine.Fd())))
	}()
	must(t, <-done)
	must(t, ip(`link set lo up
		link set uplink up
		address add 203.0.113.2/24 dev uplink
		address add 203.0.113.10/32 dev uplink
		address add 203.0.113.11/32 dev uplink
		address add 203.0.113.12/32 dev uplink
		address add 203.0.113.13/32 dev uplink
		address add 203.0.113.14/32 dev uplink
		address add 10.9.0.2/32 dev uplink
		address add 2001:db8:1::2/64 dev uplink nodad
		route add default via 203.0.113.1
		route add default via 2001:db8:1::1
		route add local 2001:db8:64::/64 dev lo`))
	// A service of the machine itself, which no proxy may reach.
	must(t, serveSource(t))
}

func ip(commands string) error {
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(commands + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("ip: %w: %s", err, out)
	}
	return nil
}

// serveSource answers with the client's address, on port 80 of the current thread's network namespace.
func serveSource(t *testing.T) error {
	for network, address := range map[string]string{"tcp4": "0.0.0.0:80", "tcp6": "[::]:80"} {
		l, err := net.Listen(network, address)
		if err != nil {
			return err
		}
		t.Cleanup(func() { _ = l.Close() })
		go func() {
			_ = http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set(tunnel.HeaderUnroutable, "::1") // The proxy must not pass this on.
				_, _ = io.WriteString(w, netip.MustParseAddrPort(r.RemoteAddr).Addr().String())
			}))
		}()
	}
	return nil
}

// withExits builds a provider as the providers file would.
func (b *backend) withExits(exits string, allowDestinations ...string) provider.Provider {
	b.t.Helper()
	settings, err := json.Marshal(map[string][]string{"exits": strings.Fields(exits), "allowDestinations": allowDestinations})
	must(b.t, err)
	p, err := process.Builder(b.options)("own", settings)
	must(b.t, err)
	return p
}

// visit fetches a host's page through inst, both with and without CONNECT. It returns the source address that the
// host saw, or the proxy's refusal.
func visit(t *testing.T, inst provider.Instance, host string) string {
	t.Helper()
	var results []string
	for _, tun := range []bool{false, true} {
		conn, err := net.Dial("tcp", net.JoinHostPort(inst.Host, strconv.Itoa(int(inst.Port))))
		must(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		reader := bufio.NewReader(conn)
		send := func(method, target string) *http.Response {
			_, err := fmt.Fprintf(conn, "%s %s HTTP/1.1\r\nHost: %s\r\n\r\n", method, target, host)
			must(t, err)
			resp, err := http.ReadResponse(reader, &http.Request{Method: method})
			must(t, err)
			return resp
		}
		var resp *http.Response
		if !tun {
			resp = send("GET", "http://"+host+"/")
		} else if resp = send("CONNECT", host+":80"); resp.StatusCode == http.StatusOK {
			resp = send("GET", "/")
			resp.Header.Del(tunnel.HeaderUnroutable)
		}
		body, err := io.ReadAll(resp.Body)
		must(t, err)
		switch {
		case resp.Header.Get(tunnel.HeaderUnroutable) != "":
			body = []byte("unroutable")
		case resp.Header.Get(tunnel.HeaderDenied) != "":
			body = []byte("denied")
		}
		results = append(results, string(body))
	}
	return strings.Join(slices.Compact(results), ", but in a tunnel ")
}

func testOwnSources(t *testing.T) {
	for _, exits := range []string{"203.0.113.10 203.0.113.11-203.0.113.14", "2001:db8:64::/64"} {
		b := newBackend(t)
		p, sources := b.withExits(exits), map[string]bool{}
		for uid := range strings.SplitSeq("abcde", "") {
			inst := create(t, p, b.request(uid))
			source := visit(t, inst, "dual.test")
			if source != inst.ExitIP || !netip.MustParseAddr(inst.Host).IsLoopback() || sources[source] {
				t.Errorf("the proxy on %s with exit %s came from %s, after %v", inst.Host, inst.ExitIP, source, sources)
			}
			sources[source] = true
		}
	}
	// The proxies are still running, and another state directory has no record of them.
	other := newBackend(t)
	if _, err := other.withExits("203.0.113.10-203.0.113.14").Create(t.Context(), other.request("f")); !errors.Is(err, provider.ErrQuotaExceeded) {
		t.Errorf("a sixth proxy on five addresses: error = %v, want a quota error", err)
	}
}

func testReuse(t *testing.T) {
	const exits = "203.0.113.10 203.0.113.11 203.0.113.12"

	// The previous test's process claims its addresses until it has exited.
	for addr := range strings.FieldsSeq(exits) {
		eventually.Until(t, addr+" is free", func() bool { return !forward.IsExitClaimed(netip.MustParseAddr(addr)) })
	}

	b := newBackend(t)
	req := b.request("a")
	var got []string
	for range 5 { // Each call has a new provider, as after a restart.
		must(t, b.withExits(exits).Delete(t.Context(), req.ID))
		got = append(got, create(t, b.withExits(exits), req).ExitIP)
	}
	b.kill()
	rebooted(&b.options)
	// The halted proxy retains its address, so another proxy must wait.
	if _, err := b.withExits("203.0.113.11").Create(t.Context(), b.request("b")); !errors.Is(err, provider.ErrQuotaExceeded) {
		t.Errorf("error = %v, want a quota error", err)
	}
	got = append(got, visit(t, create(t, b.withExits(exits), req), "dual.test"))
	must(t, b.withExits(exits).Delete(t.Context(), req.ID))
	got = append(got, create(t, b.withExits("203.0.113.11"), req).ExitIP)
	want := strings.Fields(exits + " 203.0.113.10 203.0.113.11 203.0.113.11 203.0.113.11")
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("exits of five instances, after a reboot, and with no other address (-want +got):\n%s", diff)
	}
}

func testMissingExits(t *testing.T) {
	// These settings make every bind succeed.
	must(t, os.WriteFile("/proc/sys/net/ipv4/ip_nonlocal_bind", []byte("1"), 0o600))
	must(t, os.WriteFile("/proc/sys/net/ipv6/ip_nonlocal_bind", []byte("1"), 0o600))
	commands := map[string]string{
		"203.0.113.20":     "address add 203.0.113.20/32 dev uplink",
		"2001:db8:65::/64": "route add local 2001:db8:65::/64 dev lo",
	}

	for _, exits := range slices.Sorted(maps.Keys(commands)) {
		command := commands[exits]

		b := newBackend(t)
		p, says := b.withExits(exits), "`ip "+command+"`"
		_, err := p.Create(t.Context(), b.request("a"))
		if status := p.Check(t.Context())[0]; status.Ready || !strings.Contains(status.Message, says) || err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("Create() = %v, Check() = %+v; want both to say %s", err, status, says)
		}
		must(t, ip(command))
		create(t, p, b.request("a"))
	}
	b := newBackend(t)
	if inst := create(t, b.withExits("203.0.113.21 203.0.113.10"), b.request("a")); inst.ExitIP != "203.0.113.10" {
		t.Errorf("exit = %s, want the address that is configured", inst.ExitIP)
	}
}

func testDestinations(t *testing.T) {
	for _, tt := range []struct{ exit, allow, reachable, denied, unroutable string }{
		{
			"203.0.113.10", "", "dual.test ipv4.test [::ffff:198.51.100.1]",
			"private.test own.test loopback.test 0.0.0.0 [::] 127.0.0.1 203.0.113.10 203.0.113.11 [::ffff:203.0.113.2] [::ffff:10.9.0.1]", "[2001:db8:f::1]",
		},
		{"2001:db8:64::5", "", "dual.test", "own.test loopback.test [::] [2001:db8:64::99]", "ipv4.test 198.51.100.1 [::ffff:127.0.0.1]"},
		{"203.0.113.11", "10.9.0.0/16 203.0.113.12", "private.test 203.0.113.12", "10.9.0.2 own.test", ""},
	} {
		b := newBackend(t)
		inst := create(t, b.withExits(tt.exit, strings.Fields(tt.allow)...), b.request("a"))
		for want, hosts := range map[string]string{tt.exit: tt.reachable, "denied": tt.denied, "unroutable": tt.unroutable} {
			for host := range strings.FieldsSeq(hosts) {
				if got := visit(t, inst, host); got != want {
					t.Errorf("%s from %s: got %q, want %q", host, tt.exit, got, want)
				}
			}
		}
	}
}
