package bench

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// BenchmarkLeasePage runs `fairlead api` with 10,000 leases on 1,000 proxies. It reports the response times of the
// console's leases page, and of its search.
func BenchmarkLeasePage(b *testing.B) {
	const proxies, targets, leasesPerTarget = 1000, 100, 100

	w := newWorld(b)
	w.seedPool("vendor", proxies)

	address := w.reserveAddress()
	base := "http://" + address
	w.start("api", []string{
		fairlead(b), "api", "--kubeconfig", localtest.Kubeconfig(b, w.rest), "--namespace", w.namespace, "--log-level=warn", "--http-address", address,
		"--temporal-address", w.temporalAddress, "--temporal-namespace", w.temporalNamespace, "--leases", filepath.Join(b.TempDir(), "leases.db"),
		"--tokens", testutil.TokensFile(b),
	})
	w.awaitListener(address)
	eventually.Within(b, "the API is ready", waitTimeout, func() bool {
		_, err := callAPI(http.MethodGet, base+"/readyz", nil)
		return err == nil
	})
	w.signIn(base)

	for i := range targets {
		_, err := callAPI(http.MethodPost, base+"/v1/leases", fmt.Appendf(nil, `{"target": %q, "count": %d, "ttlSeconds": 3600}`, benchHost(i), leasesPerTarget))
		w.must("acquire leases", err)
	}

	for _, page := range []struct{ name, query, want string }{
		{"first", "", "1–100 of 10000"},
		{"last", "page=100", "9901–10000 of 10000"},
		{"target", "target=" + benchHost(7), "1–100 of 100"},
		{"proxy", "proxy=" + w.namespace + "/" + numbered("p", 7), "1–10 of 10"},
		{"pool", "pool=" + w.namespace + "/vendor", "1–100 of 10000"},
	} {
		took := make([]time.Duration, *consoleSamples)
		for i := range took {
			start := time.Now()
			text, err := callAPI(http.MethodGet, base+"/leases?"+page.query, nil)
			took[i] = time.Since(start)

			if err != nil || !strings.Contains(text, page.want) {
				b.Fatalf("%s: %v; want %q in\n%s", page.name, err, page.want, text)
			}
		}

		slices.Sort(took)
		b.ReportMetric(millis(percentile(took, 50)), page.name+"-ms-p50")
		b.ReportMetric(millis(percentile(took, 99)), page.name+"-ms-p99")
	}

	b.ReportMetric(0, "ns/op")
}
