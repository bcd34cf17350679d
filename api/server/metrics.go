package server

import (
	"fmt"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/sitemetric"
)

var (
	proxiesDesc = prometheus.NewDesc("proxy_operator_proxies", "Proxy objects, by phase.", []string{"phase"}, nil)
	leasesDesc  = prometheus.NewDesc("proxy_operator_leases_active", "Active leases. Exported by the leader only.", nil, nil)
	waitingDesc = prometheus.NewDesc("lease_waiting", "Requests waiting for a lease. Exported by the leader only.", nil, nil)

	cooldownsDesc = prometheus.NewDesc("fairlead_cooldowns_total",
		"Cooldowns that have started, by the target of the site's entry and by cause: banned, rate_limited or operator.", []string{"site", "cause"}, nil)
)

// metrics holds the metrics of lease requests and cooldowns.
type metrics struct {
	requests *prometheus.CounterVec
	// granted caches the counter that `requests` holds for the outcome "granted". That outcome is the most
	// frequent, so caching saves a label lookup on most requests.
	granted prometheus.Counter
	wait    prometheus.Histogram
	grant   prometheus.Histogram

	cooldowns *sitemetric.Counter[lease.Cause]
}

func newMetrics() metrics {
	m := metrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "lease_requests_total", Help: "Requests for a lease, by outcome.",
		}, []string{"outcome"}),
		wait: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "lease_wait_seconds", Help: "Time that granted requests waited for a free proxy.",
			Buckets: prometheus.ExponentialBucketsRange(0.001, 60, 15),
		}),
		grant: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "lease_grant_seconds", Help: "Time to grant and persist a lease, excluding the wait for a free proxy.",
			Buckets: prometheus.ExponentialBucketsRange(0.0001, 5, 15),
		}),
		cooldowns: sitemetric.NewCounter(cooldownsDesc, lease.CauseBanned, lease.CauseRateLimited, lease.CauseOperator),
	}
	m.granted = m.requests.WithLabelValues("granted")
	for _, outcome := range []string{"no_match", "quota", "budget", "key", "invalid", "unavailable", "cancelled"} {
		m.requests.WithLabelValues(outcome)
	}
	return m
}

func (s *server) registerMetrics() error {
	m := s.metrics
	for _, c := range []prometheus.Collector{m.requests, m.wait, m.grant, &collector{s}, poolCollector{s.Elector}} {
		if err := s.Metrics.Register(c); err != nil {
			return fmt.Errorf("register the metrics of the API: %w", err)
		}
	}
	return nil
}

// metricsHandler serves the metrics. They name the pools and count the leases of all namespaces.
func (s *server) metricsHandler() http.HandlerFunc {
	handler := promhttp.HandlerFor(s.Metrics, promhttp.HandlerOpts{})
	return func(w http.ResponseWriter, r *http.Request) {
		if err := httpapi.AllNamespacesOnly(r, httpapi.CallerOf(r).Visible(), "view metrics"); err != nil {
			s.fail(w, r, err)
			return
		}
		handler.ServeHTTP(w, r)
	}
}

// CountCooldown is the lease engine's Options.CooldownStarted.
func (a *API) CountCooldown(target string, cause lease.Cause) {
	a.server.currentCooldowns().Inc(a.server.Targets.RulesOf(target).Site, cause)
}

// currentCooldowns returns the counter of cooldowns, with the series of the current entries.
func (s *server) currentCooldowns() *sitemetric.Counter[lease.Cause] {
	_, rules := s.Targets.GatewayRules()
	s.metrics.cooldowns.SetSites(rules)

	return s.metrics.cooldowns
}

// count records the outcome of a lease request. A nil err means that it was granted.
func (m *metrics) count(err error) {
	if err == nil {
		m.granted.Inc()
		return
	}
	m.requests.WithLabelValues(outcomeOf(err)).Inc()
}

// observe records the latency of a grant. The parameter took is the total time, and waited is the part of it that
// was spent waiting for a free proxy.
func (m *metrics) observe(waited, took time.Duration) {
	m.wait.Observe(waited.Seconds())
	m.grant.Observe(max(0, took-waited).Seconds())
}

// collector computes gauges from the current state at each scrape, because incrementally updated gauges drift.
type collector struct{ server *server }

// Describe implements prometheus.Collector.
func (c *collector) Describe(ch chan<- *prometheus.Desc) {
	ch <- proxiesDesc
	ch <- leasesDesc
	ch <- waitingDesc
	ch <- cooldownsDesc
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(ch chan<- prometheus.Metric) {
	c.server.currentCooldowns().Collect(ch)

	phases := map[crawl.Phase]int{}
	for _, p := range c.server.fleet.All() {
		phase := p.Status.Phase
		if phase == "" { // not reconciled yet
			phase = crawl.PhasePending
		}
		phases[phase]++
	}
	for phase, n := range phases {
		ch <- prometheus.MustNewConstMetric(proxiesDesc, prometheus.GaugeValue, float64(n), string(phase))
	}

	e, err := c.server.Elector.Engine()
	if err != nil {
		return
	}
	active, waiting := e.Totals()
	ch <- prometheus.MustNewConstMetric(leasesDesc, prometheus.GaugeValue, float64(active))
	ch <- prometheus.MustNewConstMetric(waitingDesc, prometheus.GaugeValue, float64(waiting))
}
