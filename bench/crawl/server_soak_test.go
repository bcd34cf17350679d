//go:build soak

package crawl

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/ports"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/gateway"
)

// serverTimeout bounds the start of the server, its stop, and an import.
const serverTimeout = 5 * time.Minute

func TestMain(m *testing.M) { os.Exit(localtest.Main(m)) }

// installation is a `fairlead server` with default settings. Each crawl has its own pool, site and token on it.
type installation struct {
	binary string
	// env directs the commands to this server.
	env []string
	// siteCA signs the certificates of the sites, and the gateway trusts it.
	siteCA     *gateway.Authority
	siteCAFile string
}

func startServer(t *testing.T) *installation {
	r := &rig{dir: t.TempDir()}
	state := filepath.Join(r.dir, "state")

	reserved := must(ports.Reserve(6))
	t.Cleanup(reserved.Release)

	address := func(n int) string { return fmt.Sprint("127.0.0.1:", reserved.Ports[n]) }

	in := &installation{binary: localtest.Fairlead(t)}
	in.siteCA, in.siteCAFile = r.newCA("site-ca")
	in.env = []string{
		"FAIRLEAD_API_URL=http://" + address(0),
		"FAIRLEAD_TOKEN_FILE=" + filepath.Join(state, "operator.token"),
		"KUBECONFIG=" + filepath.Join(state, "kubeconfig"),
		"XDG_CONFIG_HOME=" + r.dir,
	}

	group := must(child.NewGroup(r.dir))
	process := must(group.Start(child.Spec{Name: "server", Env: []string{"XDG_CONFIG_HOME=" + r.dir}, Grace: time.Minute, Command: []string{
		in.binary, "server", "--state-dir", state, "--bin-dir", localtest.Dir(t), "--gateway-target-ca", in.siteCAFile,
		"--http-address", address(0), "--gateway-address", address(1),
		// The exits answer the probes themselves.
		"--default-probe-url", "http://" + address(2) + probePath,
		fmt.Sprint("--kubernetes-port=", reserved.Ports[3]),
		fmt.Sprint("--etcd-port=", reserved.Ports[4]),
		fmt.Sprint("--temporal-port=", reserved.Ports[5]),
	}}))

	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), serverTimeout)
		defer cancel()

		if err := group.Stop(ctx); err != nil {
			t.Errorf("stop the server: %v", err)
		}
	})

	pace := time.NewTicker(time.Second)
	defer pace.Stop()

	eventually.Sees(t, "the server is ready", serverTimeout, func() (bool, string) {
		select {
		case <-process.Done():
			t.Fatal(process.Exit())
		case <-pace.C:
		}

		_, err := in.run(t.Context(), "status", "--check")

		return err == nil, fmt.Sprint(err)
	})

	return in
}

// run returns the standard output of a fairlead command.
func (in *installation) run(ctx context.Context, args ...string) (string, error) {
	var stderr bytes.Buffer

	cmd := exec.CommandContext(ctx, in.binary, args...)
	cmd.Env = in.env
	cmd.Stderr = &stderr

	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("fairlead %q: %w\n%s%s", args, err, out, &stderr)
	}

	return string(out), nil
}

// output is like run, but fails the test if the command fails.
func (in *installation) output(t *testing.T, args ...string) string {
	t.Helper()

	out, err := in.run(t.Context(), args...)
	if err != nil {
		t.Fatal(err)
	}

	return out
}
