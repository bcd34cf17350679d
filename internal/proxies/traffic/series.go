package traffic

import (
	"cmp"
	"slices"
	"time"

	"example.com/fairlead/api/client"
)

// window is a reporting period, such as the last hour. The field length is its duration, and the fields fine and
// coarse are its two bucket sizes, all in seconds. A window starts at a multiple of the coarse size. Fine and
// coarse buckets thus cover the same time span, and add up to the same totals.
type window struct {
	name                 client.Window
	length, fine, coarse int64
}

var windows = [...]window{
	{client.LastHour, 60 * 60, 60, 5 * 60},
	{client.LastDay, 24 * 60 * 60, 15 * 60, 60 * 60},
}

func (w window) start(now time.Time) int64 { return now.Unix()/w.coarse*w.coarse - w.length }

func (w window) step(fine bool) int64 {
	if fine {
		return w.fine
	}
	return w.coarse
}

// series holds, for each window, the buckets that had traffic, oldest first.
type series [len(windows)][]bucket

type bucket struct {
	// start is in Unix seconds.
	start int64
	counts
}

func (s *series) add(now time.Time, fine bool, c *counts) {
	for i, w := range windows {
		buckets, step := s[i], w.step(fine)
		// Start a new bucket only for a later time. If the clock went back, c is added to the latest bucket.
		if start := now.Unix() / step * step; len(buckets) == 0 || buckets[len(buckets)-1].start < start {
			buckets = slices.Delete(buckets, 0, len(buckets)-len(s.since(i, w.start(now))))
			if len(buckets) == cap(buckets) { // grow manually, because append could allocate more than a window ever needs
				buckets = append(make([]bucket, 0, min(2*len(buckets)+1, int((w.length+w.coarse)/step))), buckets...)
			}
			buckets = append(buckets, bucket{start: start})
			s[i] = buckets
		}
		buckets[len(buckets)-1].add(c)
	}
}

func (s *series) since(window int, start int64) []bucket {
	first, _ := slices.BinarySearchFunc(s[window], start, func(b bucket, start int64) int { return cmp.Compare(b.start, start) })
	return s[window][first:]
}

// entry is what a table tracks for one key.
type entry struct {
	series
	streak
	// refusal is the latest refusal, in a table of refusals.
	refusal *client.Refusal
	// service is set for a site, or a site and a proxy, once it has been tried.
	service *Service
	// active is the time of the latest traffic in Unix nanoseconds, in a table of runs.
	active int64
	weight int64
}

// table tracks the traffic of a bounded number of keys, such as sites or proxies. It prefers the keys with the
// highest weight, which is a score of their traffic (see counts.weight). It uses the Space-Saving algorithm: a new
// key starts with the highest weight among the keys that were last evicted, instead of 0. Without that head start,
// a new key would usually be evicted before it could overtake old keys that have a high weight but no more traffic.
type table[K comparable] struct {
	// limit is the maximum number of entries. keep is the number that remain after a full table has evicted
	// entries to admit a new key.
	keep, limit int
	// fine selects the resolution of the series.
	fine          bool
	entries       map[K]*entry
	evictedWeight int64
}

func newTable[K comparable](keep, limit int, fine bool) table[K] {
	return table[K]{keep: keep, limit: limit, fine: fine, entries: map[K]*entry{}}
}

// add counts c for key and returns the key's entry. evicted reports whether other keys were evicted to make
// space.
func (t *table[K]) add(key K, now time.Time, c *counts) (e *entry, evicted bool) {
	if e = t.entries[key]; e == nil {
		if evicted = len(t.entries) >= t.limit; evicted {
			t.evict()
		}
		e = &entry{weight: t.evictedWeight}
		t.entries[key] = e
	}
	e.weight += c.weight()
	e.add(now, t.fine, c)
	return e, evicted
}

// evict shrinks the table to t.keep entries. It prefers to retain failing entries, and then the heaviest.
func (t *table[K]) evict() {
	type ranked struct {
		key             K
		failing, weight int64
	}
	all := make([]ranked, 0, len(t.entries))
	for key, e := range t.entries {
		r := ranked{key, min(e.FailingSince, 1), e.weight}
		if e.service != nil && e.service.Stalled() {
			r.failing = 1
		}
		all = append(all, r)
	}
	slices.SortFunc(all, func(a, b ranked) int {
		return cmp.Or(cmp.Compare(b.failing, a.failing), cmp.Compare(b.weight, a.weight))
	})
	t.evictedWeight = all[t.keep].weight
	for _, r := range all[t.keep:] {
		delete(t.entries, r.key)
	}
}

// age halves the weights, and deletes the entries that had no traffic in the longest window.
func (t *table[K]) age(now time.Time) {
	const longest = len(windows) - 1
	t.evictedWeight /= 2
	for key, e := range t.entries {
		if e.weight /= 2; len(e.since(longest, windows[longest].start(now))) == 0 {
			delete(t.entries, key)
		}
	}
}
