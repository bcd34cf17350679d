//go:build soak

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
)

// checkRotatingImport imports an endpoint whose exit address changes with each connection, as the README would.
func (s *stack) checkRotatingImport() {
	var connections atomic.Int32

	// Only the probes use this proxy, so it answers for the echo server.
	vendor := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintf(w, "192.0.2.%d", connections.Add(1)%250+1)
	}))
	s.t.Cleanup(vendor.Close)

	rotating := vendor.Listener.Addr().String()
	fixed := s.members("demo", "{.status.ip}:{.status.port}")[0]
	dir := s.t.TempDir()

	const (
		marked  = "is now marked as rotating"
		warned  = "import the list again with --rotating"
		divided = "a pool of their own, with --rotating"
	)

	write(s.t, dir, map[string]string{"rotating": rotating, "mixed": rotating + "\n" + fixed})

	expect := func(says, pool, list string, flags ...string) {
		out, err := s.tryFairlead(append([]string{"pool", "import", pool, filepath.Join(dir, list), "--timeout=3m"}, flags...)...)
		if err != nil || !strings.Contains(out, says) {
			s.t.Errorf("import %s %v: error %v, want %q in:\n%s", pool, flags, err, says, out)
		}
	}

	var imports sync.WaitGroup

	imports.Go(func() { expect(marked, "residential", "rotating", "--kubeconfig", s.kubeconfig) })
	imports.Go(func() { expect(marked, "remote", "rotating", "--api-url", s.http) })
	imports.Go(func() { expect(divided, "mixed", "mixed", "--kubeconfig", s.kubeconfig) })
	imports.Go(func() {
		expect(warned, "declared", "rotating", "--kubeconfig", s.kubeconfig, "--rotating=false")
		expect(warned, "declared", "rotating", "--api-url", s.http)
	})
	imports.Wait()

	got := s.kubectl("get", "proxypools", "-o", "jsonpath={.items[?(@.spec.template.spec.rotating==true)].metadata.name}")
	if want := "remote residential"; got != want {
		s.t.Errorf("the rotating pools are %q, want %q", got, want)
	}

	if out := s.fairlead("pool", "ls"); !strings.Contains(out, "Warning: default/declared: ") || strings.Contains(out, "Warning: default/residential") {
		s.t.Errorf("want a warning only for the pools that are not marked:\n%s", out)
	}

	s.kubectl("delete", "proxypools", "residential", "remote", "declared", "mixed", "--timeout=3m")
	s.kubectl("delete", "secrets", "residential-list", "remote-list", "declared-list", "mixed-list")
}
