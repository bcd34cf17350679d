package traffic

import (
	"maps"
	"sync"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/recent"
)

// rememberedBatches is the minimum number of recent batch IDs that are remembered in order to ignore retries.
const rememberedBatches = 4096

// Store holds the traffic of the last day. It is safe for concurrent use.
type Store struct {
	created time.Time
	poolOf  func(proxy string) (pool string, known bool)

	mu      sync.Mutex
	total   series
	pools   table[string]
	proxies table[string]
	sites   table[string]
	// pairs holds the traffic of each combination of host and proxy. It covers only the hosts in the sites table.
	pairs    table[Key]
	batches  recent.Map[string, struct{}]
	lastAged time.Time
}

// NewStore returns an empty Store. poolOf returns the namespace/name of a proxy's pool, or "" if it has none,
// and whether the proxy is known. An unknown proxy's traffic counts only toward the site and the total.
func NewStore(now time.Time, poolOf func(proxy string) (pool string, known bool)) *Store {
	return &Store{
		created: now, lastAged: now, poolOf: poolOf, batches: recent.Map[string, struct{}]{Limit: rememberedBatches},
		pools: newTable[string](200, 400, true), proxies: newTable[string](20_000, 24_000, false),
		sites: newTable[string](500, 1000, true), pairs: newTable[Key](8000, 10_000, false),
	}
}

// AddBatch counts the samples of a batch as traffic that occurred at time `now`. It ignores the batch if one with
// the same ID was added recently, so that a retry is not counted twice.
func (s *Store) AddBatch(id string, b Batch, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, seen := s.batches.Get(id); seen {
		return
	}
	s.batches.Set(id, struct{}{})
	for i := range b.Samples {
		sample := &b.Samples[i]
		s.add(sample.Key, &sample.counts, sample.shifted(now.UnixNano()-b.Now, now.UnixNano()), now)
	}
}

// Add counts one event.
func (s *Store) Add(e *Event) {
	var sample Sample
	sample.Add(e)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.add(e.Key, &sample.counts, sample.streak, e.At)
}

func (s *Store) add(key Key, c *counts, update streak, now time.Time) {
	if now.Sub(s.lastAged) >= time.Hour {
		s.age(now)
	}
	s.total.add(now, true, c)
	pool, known := s.poolOf(key.Proxy)
	if known {
		s.proxies.add(key.Proxy, now, c)
	}
	if pool != "" {
		s.pools.add(pool, now, c)
	}
	if key.Host == "" {
		return
	}
	if _, evicted := s.sites.add(key.Host, now, c); evicted {
		maps.DeleteFunc(s.pairs.entries, func(k Key, _ *entry) bool { return s.sites.entries[k.Host] == nil })
	}
	if known {
		pair, _ := s.pairs.add(key, now, c)
		pair.merge(update)
	}
}

func (s *Store) age(now time.Time) {
	s.lastAged = now
	s.pools.age(now)
	s.proxies.age(now)
	s.sites.age(now)
	s.pairs.age(now)
}

// Traffic returns a time series, which is all zero for an unknown pool, proxy or site.
func (s *Store) Traffic(q client.TrafficQuery, now time.Time) client.Traffic {
	s.mu.Lock()
	defer s.mu.Unlock()
	p, e := s.period(q.Window, now), &entry{series: s.total}
	switch {
	case q.Pool != "":
		e = s.pools.entries[q.Pool]
	case q.Proxy != "":
		e = s.proxies.entries[q.Proxy]
	case q.Site != "":
		e = s.sites.entries[q.Site]
	}
	step := windows[p.index].step(q.Proxy == "")
	points := make([]sum, (now.Unix()-p.From.Unix())/step+1)
	for _, b := range p.buckets(e) {
		points[min(int((b.start-p.From.Unix())/step), len(points)-1)].add(&b.counts, 1)
	}
	t := client.Traffic{TrafficPeriod: p.TrafficPeriod, Total: p.sum(e).view(), StepSeconds: int(step)}
	for i := range points {
		t.Points = append(t.Points, points[i].view())
	}
	return t
}

// Sites returns the tracked sites that had traffic in window w, in any order. `failing` has an entry for each
// proxy that is failing for a host, with the time when those failures began. Each site's count of failing proxies
// is left at zero, for the caller to fill in from that map.
func (s *Store) Sites(w client.Window, now time.Time) (list client.SiteList, failing map[Key]time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.period(w, now)
	other := p.sum(&entry{series: s.total})
	for host, e := range s.sites.entries {
		if p.subtract(other, e) {
			list.Sites = append(list.Sites, client.Site{Host: host, TrafficCounts: p.sum(e).view()})
		}
	}
	failing = map[Key]time.Time{}
	for key, e := range s.pairs.entries {
		if e.FailingSince != 0 && len(p.buckets(e)) > 0 {
			failing[key] = timeOf(e.FailingSince)
		}
	}
	list.TrafficPeriod, list.Other = p.TrafficPeriod, other.view()
	return list, failing
}

// Site returns a site with its tracked proxies, in any order.
func (s *Store) Site(host string, w client.Window, now time.Time) client.SiteDetails {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.period(w, now)
	other := p.sum(s.sites.entries[host])
	site := client.SiteDetails{TrafficPeriod: p.TrafficPeriod, Site: client.Site{Host: host, TrafficCounts: other.view()}}
	for key, e := range s.pairs.entries {
		if key.Host != host || !p.subtract(other, e) {
			continue
		}
		row := client.SiteProxy{Proxy: key.Proxy, TrafficCounts: p.sum(e).view(), LastSuccess: timeOf(e.LastSuccess)}
		if e.FailingSince != 0 {
			row.FailingSince, row.Failure = timeOf(e.FailingSince), string(e.Failure)
		}
		site.Proxies = append(site.Proxies, row)
	}
	site.Other = other.view()
	return site
}

// FailingSince returns when a proxy's current run of failures for a host began, regardless of any window. It
// returns the zero time if the proxy is not failing.
func (s *Store) FailingSince(key Key) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.pairs.entries[key]; e != nil {
		return timeOf(e.FailingSince)
	}
	return time.Time{}
}

// period is the time range that a window, such as the last hour, covers at the time of a query.
type period struct {
	client.TrafficPeriod
	index int
}

func (s *Store) period(name client.Window, now time.Time) period {
	var p period
	for i, w := range windows {
		if w.name == name {
			p.index = i
		}
	}
	w := windows[p.index]
	p.TrafficPeriod = client.TrafficPeriod{Window: w.name, From: time.Unix(w.start(now), 0).UTC(), CountingSince: timeOf(s.created.UnixNano())}
	return p
}

// buckets returns the buckets of e that are within the period. e may be nil.
func (p period) buckets(e *entry) []bucket {
	if e == nil {
		return nil
	}
	return e.since(p.index, p.From.Unix())
}

func (p period) sum(e *entry) *sum {
	total := &sum{}
	for _, b := range p.buckets(e) {
		total.add(&b.counts, 1)
	}
	return total
}

// subtract reduces `total` by the traffic that e had in the period, and reports whether there was any.
func (p period) subtract(total *sum, e *entry) bool {
	buckets := p.buckets(e)
	for i := range buckets {
		total.add(&buckets[i].counts, -1)
	}
	return len(buckets) > 0
}

// timeOf converts Unix nanoseconds to a time, truncated to whole seconds. It returns the zero time for 0.
func timeOf(nanos int64) time.Time {
	if nanos == 0 {
		return time.Time{}
	}
	return time.Unix(nanos/int64(time.Second), 0).UTC()
}
