package server

import (
	"github.com/prometheus/client_golang/prometheus"

	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/lease/leader"
)

// poolAttribute is the proxy attribute that holds the name of the proxy's pool.
const poolAttribute = "pool"

var (
	poolActiveDesc      = poolDesc("fairlead_pool_leases_active", "Active leases on the proxies of a pool, in any namespace. The leader alone exports the pool metrics.", "pool")
	poolCapacityDesc    = poolDesc("fairlead_pool_lease_capacity", "Sum of maxLeases over the proxies of a pool that can be leased.", "pool")
	poolUtilizationDesc = poolDesc("fairlead_pool_lease_utilization", "Fraction of a pool's lease capacity in use, from 0 to 1. It is 1 if there is demand but no capacity.", "pool")
	poolWaitersDesc     = poolDesc("fairlead_pool_lease_waiters", "Number of leases requested from a pool by waiting requests. Exported at zero replicas if the selector names the pool.", "pool")
)

func poolDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, labels, nil)
}

// poolCollector exports the demand on each pool, for autoscalers. Only the leader has values.
type poolCollector struct{ elector *leader.Elector }

// Describe implements prometheus.Collector.
func (poolCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- poolActiveDesc
	ch <- poolCapacityDesc
	ch <- poolUtilizationDesc
	ch <- poolWaitersDesc
}

// Collect implements prometheus.Collector.
func (c poolCollector) Collect(ch chan<- prometheus.Metric) {
	e, err := c.elector.Engine()
	if err != nil {
		return
	}

	for pool, u := range e.UsageBy("", poolAttribute) {
		ch <- prometheus.MustNewConstMetric(poolActiveDesc, prometheus.GaugeValue, float64(u.Active), pool)
		ch <- prometheus.MustNewConstMetric(poolCapacityDesc, prometheus.GaugeValue, float64(u.Capacity), pool)
		ch <- prometheus.MustNewConstMetric(poolUtilizationDesc, prometheus.GaugeValue, utilization(u), pool)
		ch <- prometheus.MustNewConstMetric(poolWaitersDesc, prometheus.GaugeValue, float64(u.Waiting), pool)
	}
}

// utilization returns the fraction of a pool's capacity that is in use. A pool without capacity counts as full
// if there is any demand for it.
func utilization(u lease.Usage) float64 {
	if u.Capacity == 0 {
		return float64(min(u.Active+u.Waiting, 1))
	}
	return float64(u.Used) / float64(u.Capacity)
}
