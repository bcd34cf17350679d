package sopstest

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// ShortDir returns a temporary directory whose path is short enough for a Unix socket.
func ShortDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "sops")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// StartService runs `sops keyservice` with only the given environment until the test ends, and returns its address.
func StartService(t *testing.T, env ...string) string {
	t.Helper()
	dir := ShortDir(t)
	socket := filepath.Join(dir, "s")
	cmd := exec.CommandContext(t.Context(), localtest.Program(t, "sops"), "keyservice", "--network", "unix", "--address", socket) // #nosec G204 -- a test tool
	cmd.Env = append([]string{"HOME=" + dir, "GNUPGHOME=" + dir}, env...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	eventually.Until(t, "the key service listens", func() bool {
		conn, err := new(net.Dialer).DialContext(t.Context(), "unix", socket)
		return err == nil && conn.Close() == nil
	})
	return "unix://" + socket
}
