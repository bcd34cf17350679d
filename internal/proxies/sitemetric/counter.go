// Package sitemetric has a Prometheus counter by site, whose series follow the entries of the targets file. The gateway
// and the API share it.
package sitemetric

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"example.com/fairlead/internal/proxies/hostname"
	"example.com/fairlead/internal/proxies/reservation"
)

// Counter counts by site and by one further label. A site is the target of an entry, or "*" for all other hosts. Every
// series is exported from 0, because Prometheus would miss the increase that creates one. It is safe for concurrent use.
type Counter[V ~string] struct {
	desc   *prometheus.Desc
	values []V

	// bySite holds a count for each of values. SetSites replaces the map under mu, and never changes it.
	mu     sync.Mutex
	bySite atomic.Pointer[map[string][]atomic.Uint64]
}

// NewCounter returns a Counter without entries. The labels of desc are the site, and one that has the given values.
func NewCounter[V ~string](desc *prometheus.Desc, values ...V) *Counter[V] {
	c := &Counter[V]{desc: desc, values: values}
	c.bySite.Store(&map[string][]atomic.Uint64{hostname.Any: make([]atomic.Uint64, len(values))})

	return c
}

// SetSites adds the series of new entries, and deletes those of the entries that the rules no longer name.
func (c *Counter[V]) SetSites(rules map[string]reservation.Rules) {
	c.mu.Lock()
	defer c.mu.Unlock()

	before := *c.bySite.Load()
	after := map[string][]atomic.Uint64{hostname.Any: before[hostname.Any]}

	for _, r := range rules {
		if counts := before[r.Site]; counts != nil {
			after[r.Site] = counts
		} else if r.Site != "" {
			after[r.Site] = make([]atomic.Uint64, len(c.values))
		}
	}

	c.bySite.Store(&after)
}

// Inc counts an event, without a lock or an allocation. An unknown value is ignored. If the site's entry has just
// been deleted, the event counts for the entry that now matches it.
func (c *Counter[V]) Inc(site string, value V) {
	counts, _ := hostname.Match(*c.bySite.Load(), cmp.Or(site, hostname.Any))

	if i := slices.Index(c.values, value); i >= 0 {
		counts[i].Add(1)
	}
}

// Describe implements prometheus.Collector.
func (c *Counter[V]) Describe(ch chan<- *prometheus.Desc) { ch <- c.desc }

// Collect implements prometheus.Collector.
func (c *Counter[V]) Collect(ch chan<- prometheus.Metric) {
	for site, counts := range *c.bySite.Load() {
		for i, value := range c.values {
			ch <- prometheus.MustNewConstMetric(c.desc, prometheus.CounterValue, float64(counts[i].Load()), site, string(value))
		}
	}
}
