package gateway

import (
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"example.com/fairlead/internal/proxies/traffic"
)

func TestResponsesAreCountedByEntryAndResult(t *testing.T) {
	const targets = `targets: [{target: shop.example, includeSubdomains: true, plain: true}, {target: "*.cdn.example", plain: true}]`

	inVirtualTime(t, targets, func(t *testing.T, s *virtualSite) {
		s.addProxies(10, func(w http.ResponseWriter, r *http.Request, _ string) {
			if r.URL.Path == "/limited" {
				w.WriteHeader(http.StatusTooManyRequests)
			}
		}, "a")

		for _, page := range []string{"shop.example/", "a.shop.example/", "a.cdn.example/", "one.example/", "two.example/", "b.cdn.example/limited"} {
			s.do(anyProxy, http.MethodGet, "http://"+page, "\r\n")
		}

		time.Sleep(time.Second)
		equal(t, "responses", s.countedResponses(), map[string]float64{"ok shop.example": 2, "ok *.cdn.example": 1, "rate_limited *.cdn.example": 1, "ok *": 2})

		// The API reloads the file, and SetBudgets makes it send a snapshot.
		check(os.WriteFile(s.targetsFile, []byte(`targets: [{target: shop.example, plain: true}]`), 0o600))
		time.Sleep(10 * time.Second)
		s.elector.SetBudgets(nil)
		time.Sleep(time.Second)
		equal(t, "responses after an entry's deletion", s.countedResponses(), map[string]float64{"ok shop.example": 2, "ok *": 2})
	})
}

// countedResponses returns the series that are above 0, by their labels.
func (w *testEnv) countedResponses() map[string]float64 {
	counted := map[string]float64{}

	for _, family := range must(w.metrics.Gather()) {
		for _, m := range family.GetMetric() {
			if n := m.GetCounter().GetValue(); n > 0 && family.GetName() == "fairlead_gateway_responses_total" {
				counted[m.GetLabel()[0].GetValue()+" "+m.GetLabel()[1].GetValue()] = n
			}
		}
	}

	return counted
}

func TestCountingAResponseAllocatesNothing(t *testing.T) {
	m := must(newMetrics(prometheus.NewRegistry()))

	equal(t, "allocations", testing.AllocsPerRun(100, func() { m.responses.Inc("shop.example", traffic.OK) }), 0.0)
}
