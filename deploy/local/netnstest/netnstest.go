// Package netnstest runs a test in a network namespace of its own, where a public address is safe to dial.
package netnstest

import (
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"testing"

	"example.com/fairlead/deploy/local/testcluster"
)

// Addresses that the namespace has, besides loopback.
const (
	Public  = "203.0.113.7"
	Private = "10.0.0.7"
)

const variable = "FAIRLEAD_TEST_NETNS"

// setup takes the content of /etc/hosts and of /etc/resolv.conf, a directory, and the command to run.
const setup = `ip link set lo up
ip address add ` + Public + `/32 dev lo
ip address add ` + Private + `/32 dev lo
printf %s "$1" >"$3/hosts"
printf %s "$2" >"$3/resolv.conf"
mount --bind "$3/hosts" /etc/hosts
mount --bind "$3/resolv.conf" /etc/resolv.conf
shift 3
exec "$@"`

// Inside reports whether t runs in the namespace. If not, it runs the top-level test t again in one, with the given
// /etc/hosts and /etc/resolv.conf, and the caller must return. It skips t on a machine without user namespaces.
func Inside(t *testing.T, hosts, resolvConf string) bool {
	t.Helper()

	if os.Getenv(variable) != "" {
		return true
	}

	unshare := func(command ...string) *exec.Cmd {
		return exec.CommandContext(t.Context(), "unshare", append([]string{"--map-root-user", "--net", "--mount"}, command...)...) //nolint:gosec // the test runs itself
	}

	if err := unshare("true").Run(); err != nil {
		t.Skip("cannot create a network namespace:", err)
	}

	cmd := unshare("sh", "-ec", setup, "sh", hosts, resolvConf, t.TempDir(), os.Args[0], "-test.run=^"+t.Name()+"$")

	// The API server that the packages share is outside the namespace.
	cmd.Env = append(os.Environ(), variable+"=1", testcluster.KubeconfigEnv+"=")

	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("in the network namespace: %v\n%s", err, out)
	}

	return false
}

// Serve serves handler on all addresses of the namespace until the test ends. It returns the port, as in ":8090".
func Serve(t *testing.T, handler http.HandlerFunc) string {
	t.Helper()

	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", ":0") // #nosec G102 -- only the namespace reaches it
	if err != nil {
		t.Fatal(err)
	}

	server := httptest.NewUnstartedServer(handler)
	_ = server.Listener.Close() // it was never used
	server.Listener = listener
	server.Start()
	t.Cleanup(server.Close)

	_, port, _ := net.SplitHostPort(listener.Addr().String()) // a TCP address has one

	return ":" + port
}
