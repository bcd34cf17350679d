package traffic

import (
	"maps"
	"sync"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/pkg/recent"
)

// rememberedBatches is the minimum number of recent batch IDs that are remembered in order to ignore retries.
const rememberedBatches = 4096

// Store holds the traffic of the last day. It is safe for concurrent use.
type Store struct {
	*shared

	// namespaces limits what the queries cover.
	namespaces access.Namespaces
}

// shared is the state that a Store has in common with the results of Store.In.
type shared struct {
	created time.Time
	poolOf  func(proxy string) (pool string, known bool)

	mu       sync.Mutex
	shards   map[string]*shard
	batches  recent.Map[string, struct{}]
	lastAged time.Time
}

// shard holds the traffic through the proxies of one namespace. Each has its own limits, so that one team's crawl
// cannot evict another's sites.
type shard struct {
	total   entry
	pools   table[string]
	proxies table[string]
	clients table[string]
	sites   table[string]
	// pairs holds the traffic of each combination of host and proxy. It covers only the hosts in the sites table.
	pairs    table[Key]
	refusals table[refusalKey]
	runs     table[runKey]
	// places counts redirects, as successful requests.
	places table[placeKey]
	// failures holds lists in time order, none of which is empty.
	failures map[failureKind][]storedFailure
}

// NewStore returns an empty Store. poolOf returns the namespace/name of a proxy's pool, or "" if it has none,
// and whether the proxy is known. An unknown proxy's traffic counts only toward the site and the total.
func NewStore(now time.Time, poolOf func(proxy string) (pool string, known bool)) *Store {
	return &Store{shared: &shared{
		created: now, lastAged: now, poolOf: poolOf, batches: recent.Map[string, struct{}]{Limit: rememberedBatches}, shards: map[string]*shard{},
	}}
}

// In returns a view of s whose queries cover only the proxies of the given namespaces.
func (s *Store) In(namespaces access.Namespaces) *Store { return &Store{s.shared, namespaces} }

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
		s.add(sample.Key, b.Client, &sample.counts, sample.shifted(now.UnixNano()-b.Now, now.UnixNano()), now)

		t := s.shardOf(access.NamespaceOf(sample.Proxy), now)
		t.addRun(sample, b.Client, now)
		t.addRedirects(sample, now)
	}
	for i := range b.Refusals {
		s.addRefusal(&b.Refusals[i], b.Client, now)
	}
	for i := range b.Failures {
		s.addFailure(&b.Failures[i], &b, now)
	}
}

// Add counts one event.
func (s *Store) Add(e *Event) {
	var sample Sample
	sample.Add(e)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.add(e.Key, e.Client, &sample.counts, sample.streak, e.At)
}

func (s *Store) add(key Key, clientName string, c *counts, update streak, now time.Time) {
	t := s.shardOf(access.NamespaceOf(key.Proxy), now)
	t.add(key.Host, clientName, c, now)
	if site := t.sites.entries[key.Host]; site != nil {
		site.recordService(c, update, now)
	}
	pool, known := s.poolOf(key.Proxy)
	if pool != "" {
		t.pools.add(pool, now, c)
	}
	if !known {
		return
	}
	// A request waits for any proxy, so the one that it finally gets is not to blame.
	ofProxy := *c
	ofProxy.Waits, ofProxy.Wait = 0, 0
	t.proxies.add(key.Proxy, now, &ofProxy)
	if key.Host != "" {
		pair, _ := t.pairs.add(key, now, &ofProxy)
		pair.merge(update)
		pair.recordService(c, update, now)
	}
}

// shardOf finds or creates the shard of a namespace. It requires s.mu.
func (s *Store) shardOf(namespace string, now time.Time) *shard {
	if now.Sub(s.lastAged) >= time.Hour {
		s.age(now)
	}
	if s.shards[namespace] == nil {
		s.shards[namespace] = &shard{
			pools: newTable[string](200, 400, true), proxies: newTable[string](20_000, 24_000, false),
			sites: newTable[string](500, 1000, true), pairs: newTable[Key](8000, 10_000, false),
			clients: newTable[string](200, 400, true), refusals: newTable[refusalKey](1000, 2000, false),
			runs: newTable[runKey](1000, 2000, false), places: newTable[placeKey](500, 1000, false),
			failures: map[failureKind][]storedFailure{},
		}
	}
	return s.shards[namespace]
}

// add counts c for the total, and for the host and the client unless they are empty.
func (t *shard) add(host, clientName string, c *counts, now time.Time) {
	t.total.add(now, true, c)
	if clientName != "" {
		t.clients.add(clientName, now, c)
	}
	if host == "" {
		return
	}
	if _, evicted := t.sites.add(host, now, c); evicted {
		maps.DeleteFunc(t.pairs.entries, func(k Key, _ *entry) bool { return t.sites.entries[k.Host] == nil })
	}
}

func (s *Store) age(now time.Time) {
	s.lastAged = now
	for namespace, t := range s.shards {
		t.pools.age(now)
		t.proxies.age(now)
		t.clients.age(now)
		t.refusals.age(now)
		t.runs.age(now)
		t.places.age(now)
		t.sites.age(now)
		t.pairs.age(now)
		day := s.period(client.LastDay, now)
		maps.DeleteFunc(t.failures, func(_ failureKind, list []storedFailure) bool { return list[len(list)-1].Time.Before(day.From) })
		if len(day.buckets(&t.total)) == 0 && len(t.failures) == 0 {
			delete(s.shards, namespace)
		}
	}
}

// visible iterates over the shards that the queries cover. It requires s.mu.
func (s *Store) visible(yield func(*shard) bool) {
	for namespace, t := range s.shards {
		if s.namespaces.Has(namespace) && !yield(t) {
			return
		}
	}
}

// find returns the entry for q in each visible shard, or nil where there is none. It requires s.mu.
func (s *Store) find(q client.TrafficQuery) (entries []*entry) {
	for t := range s.visible {
		e := &t.total
		switch {
		case q.Pool != "":
			e = t.pools.entries[q.Pool]
		case q.Proxy != "":
			e = t.proxies.entries[q.Proxy]
		case q.Client != "":
			e = t.clients.entries[q.Client]
		case q.Site != "":
			e = t.sites.entries[q.Site]
		}
		entries = append(entries, e)
	}
	return entries
}

// Traffic returns a time series, which is all zero for an unknown pool, proxy, site or client.
func (s *Store) Traffic(q client.TrafficQuery, now time.Time) client.Traffic {
	s.mu.Lock()
	defer s.mu.Unlock()
	p, entries := s.period(q.Window, now), s.find(q)
	step := windows[p.index].step(q.Proxy == "")
	points := make([]sum, (now.Unix()-p.From.Unix())/step+1)
	for _, e := range entries {
		for _, b := range p.buckets(e) {
			points[min(int((b.start-p.From.Unix())/step), len(points)-1)].add(&b.counts, 1)
		}
	}
	t := client.Traffic{TrafficPeriod: p.TrafficPeriod, Total: p.sum(entries...).view(), StepSeconds: int(step), Refusals: s.refusals(q, p)}
	t.Failures = s.failures(q, now)
	t.Runs = s.runs(q, p)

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
	other := p.sum(s.find(client.TrafficQuery{})...)
	byHost := map[string][]*entry{}
	failing = map[Key]time.Time{}
	for t := range s.visible {
		for host, e := range t.sites.entries {
			if p.subtract(other, e) {
				byHost[host] = append(byHost[host], e)
			}
		}
		for key, e := range t.pairs.entries {
			if e.FailingSince != 0 && len(p.buckets(e)) > 0 {
				failing[key] = timeOf(e.FailingSince)
			}
		}
	}
	for host, entries := range byHost {
		list.Sites = append(list.Sites, client.Site{Host: host, TrafficCounts: p.sum(entries...).view()})
	}
	list.TrafficPeriod, list.Other = p.TrafficPeriod, other.view()
	return list, failing
}

// Site returns a site with its tracked proxies, in any order.
func (s *Store) Site(host string, w client.Window, now time.Time) client.SiteDetails {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.period(w, now)
	other := p.sum(s.find(client.TrafficQuery{Site: host})...)
	site := client.SiteDetails{TrafficPeriod: p.TrafficPeriod, Site: client.Site{Host: host, TrafficCounts: other.view()}}
	for t := range s.visible {
		for key, e := range t.pairs.entries {
			if key.Host != host || !p.subtract(other, e) {
				continue
			}
			row := client.SiteProxy{Proxy: key.Proxy, TrafficCounts: p.sum(e).view(), LastSuccess: timeOf(e.LastSuccess)}
			if e.FailingSince != 0 {
				row.FailingSince, row.Failure = timeOf(e.FailingSince), string(e.Failure)
			}
			site.Proxies = append(site.Proxies, row)
		}
	}
	site.Other, site.Refusals = other.view(), s.refusals(client.TrafficQuery{Site: host}, p)
	site.Failures = s.failures(client.TrafficQuery{Site: host, Window: w}, now)
	site.Runs = s.runs(client.TrafficQuery{Site: host}, p)

	// These counts belong to no proxy.
	site.Other.Refused = 0
	site.Other.NoProxy = 0
	site.Other.WaitMillis = 0
	return site
}

// FailingSince returns when a proxy's current run of failures for a host began, regardless of any window. It
// returns the zero time if the proxy is not failing.
func (s *Store) FailingSince(key Key) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	for t := range s.visible {
		if e := t.pairs.entries[key]; e != nil {
			return timeOf(e.FailingSince)
		}
	}
	return time.Time{}
}

// EndRejections ends the runs of bans and rate limits that match, as when an operator clears their cooldowns. A batch
// that is still on its way does not restart them. The counts are retained.
func (s *Store) EndRejections(now time.Time, matches func(Key) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for t := range s.visible {
		for key, e := range t.pairs.entries {
			if matches(key) && e.Failure != Failed {
				e.merge(streak{cleared: now.UnixNano()})
			}
		}
	}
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

func (p period) sum(entries ...*entry) *sum {
	total := &sum{}
	for _, e := range entries {
		for _, b := range p.buckets(e) {
			total.add(&b.counts, 1)
		}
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
