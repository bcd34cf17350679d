package probe

import (
	"fmt"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
)

// Each proxy adds 15 time series, so only maxLabelled proxies get their own label value. The rest share the
// value otherProxies.
const (
	maxLabelled  = 500
	otherProxies = "other"
)

// Metrics receives the result of every probe. A Proxy's status, in contrast, only reflects changes in the results.
type Metrics interface {
	// Probed records the result of one probe.
	Probed(namespace, name string, r Result)
	// Forget drops the data of a proxy that is no longer probed.
	Forget(namespace, name string)
}

type noMetrics struct{}

func (noMetrics) Probed(string, string, Result) {}
func (noMetrics) Forget(string, string)         {}

// Vectors implements Metrics with Prometheus collectors.
type Vectors struct {
	duration *prometheus.HistogramVec
	failures *prometheus.CounterVec
	labelled *labelSet
}

// labelSet holds the proxies that have series of their own.
type labelSet struct {
	mu      sync.Mutex
	proxies map[string]bool
}

// NewVectors registers the metrics of probes.
func NewVectors(r prometheus.Registerer) (*Vectors, error) {
	v := &Vectors{
		labelled: &labelSet{proxies: map[string]bool{}},
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "healthcheck_duration_seconds", Help: "Duration of successful probes, by proxy.",
			Buckets: []float64{.01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30},
		}, []string{"proxy"}),
		failures: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "healthcheck_failures_total", Help: "Failed probes, excluding inconclusive ones, by proxy.",
		}, []string{"proxy"}),
	}
	for _, c := range []prometheus.Collector{v.duration, v.failures} {
		if err := r.Register(c); err != nil {
			return nil, fmt.Errorf("register the metrics of probes: %w", err)
		}
	}
	return v, nil
}

// Probed implements Metrics. It ignores inconclusive results.
func (v *Vectors) Probed(namespace, name string, r Result) {
	switch {
	case r.Verdict.OK():
		v.duration.WithLabelValues(v.label(namespace + "/" + name)).Observe(r.Latency.Seconds())
	case !r.Verdict.inconclusive():
		v.failures.WithLabelValues(v.label(namespace + "/" + name)).Inc()
	}
}

// Forget drops the series of a proxy, which frees its label for another one.
func (v *Vectors) Forget(namespace, name string) {
	proxy := namespace + "/" + name
	v.labelled.mu.Lock()
	defer v.labelled.mu.Unlock()
	delete(v.labelled.proxies, proxy)
	v.duration.DeleteLabelValues(proxy)
	v.failures.DeleteLabelValues(proxy)
}

func (v *Vectors) label(proxy string) string {
	v.labelled.mu.Lock()
	defer v.labelled.mu.Unlock()
	if !v.labelled.proxies[proxy] && len(v.labelled.proxies) >= maxLabelled {
		return otherProxies
	}
	v.labelled.proxies[proxy] = true
	return proxy
}
