//go:build verify

package e2e

import (
	"maps"
	"net/http"
	"net/url"
	"os/exec"
	"slices"
	"testing"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
)

// testDevUsesAnExistingClusterAndTemporal uses an existing control plane, Temporal server and external proxy.
func testDevUsesAnExistingClusterAndTemporal(t *testing.T) {
	s := newStackOnSharedTemporal(t)
	s.kubeconfig = localtest.Kubeconfig(t, localtest.ControlPlane(t))
	s.flags = append(s.flags, "--kubeconfig", s.kubeconfig)
	s.start()
	if children := s.children(); len(children) > 0 {
		t.Errorf("the stack started its own servers: %v", children)
	}
	unmanaged := startProxy(t)

	s.kubectl("apply", "-f", "deploy/examples/proxy-process.yaml")
	s.apply("deploy/examples/proxy-external.yaml", "8888", unmanaged.Port())
	regions := map[string]string{"demo": "local", "external": "elsewhere"}

	for _, name := range slices.Sorted(maps.Keys(regions)) {
		region := regions[name]

		s.kubectl("wait", "--for=condition=Ready", "proxy/"+name, "--timeout=60s")
		lease, proxy := s.acquire(`{"selector":{"region":"` + region + `"},"ttlSeconds":60}`)
		if got := getThrough(t, proxy, s.echo); got != proxy.Hostname() {
			t.Errorf("the echo target sees %s, want the address of %s, %s", got, name, proxy.Hostname())
		}
		if external := proxy.Host == unmanaged.Host; external != (name == "external") {
			t.Errorf("the lease for %s has proxy %s", name, proxy)
		}
		s.release(lease)
		s.kubectl("delete", "proxy", name, "--timeout=3m")
	}
	if got := getThrough(t, unmanaged, s.echo); got != "127.0.0.1" {
		t.Errorf("after the deletion, the external proxy returns %s", got)
	}
	s.stop()
	s.kubectl("get", "namespace", "default") // the control plane is still running
}

// startProxy runs an unmanaged forward proxy until the test ends.
func startProxy(t *testing.T) *url.URL {
	t.Helper()
	address := testutil.ReserveAddress(t)
	cmd := exec.Command(program, "proxy", "--listen", address) // #nosec G204 -- the program under test
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // reports the kill
	})
	awaitStatus(t, "http://"+address, http.StatusBadRequest) // a proxy rejects a direct request
	return &url.URL{Scheme: "http", Host: address}
}
