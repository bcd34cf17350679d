package bench

import (
	"flag"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/ports"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const importedMaxLeases = 10_000

var importSize = flag.Int("imported", 500, "how many proxies BenchmarkPoolImport500 imports")

// BenchmarkPoolImport500 reports s-to-ready, the time until `fairlead pool import` reports 500 proxies as Ready.
// Each has its own credentials, and the health check has its defaults.
func BenchmarkPoolImport500(b *testing.B) {
	w := newWorld(b)
	upstream := w.stubUpstream()
	w.startComponents(upstream)
	w.importPool("warm-up", []string{upstream})
	var list []string
	for i := range *importSize {
		list = append(list, fmt.Sprintf("%s:user-%d:password", upstream, i))
	}
	for i := 0; b.Loop(); i++ {
		start := time.Now()
		w.importPool(numbered("vendor", i), list)
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(time.Since(start).Seconds(), "s-to-ready")
	}
}

// startComponents runs the worker, starter and API, and returns the API's URL.
func (w *world) startComponents(probeTarget string, apiFlags ...string) string {
	providers, _ := w.providersFile("process")
	api, _ := w.startPoolComponents(providers, probeTarget, apiFlags...)
	return api
}

func (w *world) importPool(name string, list []string) {
	if out := w.importList(name, list); !strings.Contains(out, fmt.Sprintf("%d of %[1]d proxies are Ready", len(list))) {
		w.tb.Fatalf("import:\n%s", out)
	}
}

func (w *world) importList(name string, list []string, flags ...string) string {
	cmd := exec.Command(fairlead(w.tb), append([]string{
		"pool", "import", name, "-", "--kubeconfig", localtest.Kubeconfig(w.tb, w.rest), "-n", w.namespace, fmt.Sprint("--max-leases=", importedMaxLeases),
	}, flags...)...)
	cmd.Stdin = strings.NewReader(strings.Join(list, "\n"))
	out, err := cmd.CombinedOutput()
	if err != nil {
		w.tb.Fatalf("import: %v\n%s", err, out)
	}
	return string(out)
}

// stubUpstream starts a proxy that answers every request itself, so that it uses little CPU. It returns 1 KiB
// per request, and 1 MiB for each byte that it receives in a tunnel.
func (w *world) stubUpstream() (address string) {
	data := make([]byte, 1<<20)
	s := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect {
			rw.Header().Set("Content-Type", "text/html")
			_, _ = rw.Write(data[:1<<10])
			return
		}
		conn, reader, err := http.NewResponseController(rw).Hijack()
		if err != nil {
			return
		}
		defer func() { _ = conn.Close() }()
		for reply := []byte("HTTP/1.1 200 OK\r\n\r\n"); err == nil; reply = data {
			if _, err = conn.Write(reply); err == nil {
				_, err = reader.ReadByte()
			}
		}
	}))
	w.tb.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func (w *world) reserveAddress() string {
	reserved, err := ports.Reserve(1)
	w.must("reserve a port", err)
	w.tb.Cleanup(reserved.Release)
	return fmt.Sprint("127.0.0.1:", reserved.Ports[0])
}

func (w *world) awaitListener(address string) {
	eventually.Within(w.tb, address+" accepts connections", waitTimeout, func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
}
