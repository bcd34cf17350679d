package lease

import (
	"cmp"
	"fmt"
	"slices"
)

func (c *checker) allWaiters() map[*waiter]*waitQueue {
	all := map[*waiter]*waitQueue{}
	add := func(l *waitQueue) {
		for _, w := range append(l.singles.inOrder(anyTarget), l.batches.inOrder(anyTarget)...) {
			all[w] = l
		}
	}
	for _, cl := range c.fleet.classes {
		if cl.waiting != nil {
			add(cl.waiting)
		}
	}
	for _, p := range c.fleet.proxies {
		add(&p.waiting)
	}
	return all
}

// waiters checks that each waiter is in the right queue and could not be served now.
func (c *checker) waiters() {
	all := c.allWaiters()
	c.equal("waiting", len(all), c.queue.waiting)
	for w, l := range all {
		what := fmt.Sprintf("waiter %d of %s", w.number, w.req.Client)
		right := w.class.waiting
		if w.bound != nil {
			right = &w.bound.waiting
			if c.fleet.proxies[w.bound.UID] != w.bound || !w.bound.matches(w.req.Selector) {
				c.errorf("%s waits for a proxy that was removed or no longer matches", what)
			}
		} else if c.fleet.classes[w.class.key] != w.class {
			c.errorf("%s waits in an evicted class", what)
		}
		if w.done || w.queue != l || l != right || w.client != c.Engine.clients[w.req.Client] {
			c.errorf("%s is in the wrong queue", what)
		}
		if first, _ := (*l.lanesOf(w))[w.laneKey()].byTarget[w.req.Target].Min(); first.number > w.number {
			c.errorf("%s is queued behind a younger request", what)
		}
		c.wantAlarm(what, &w.alarm, w.since+w.req.Wait-min(waitMargin, w.req.Wait/4))
		if w.req.Key != "" {
			if k := c.Engine.clients[w.req.Client].keys[w.req.Key]; k == nil || k.waiting != w.count {
				c.errorf("the key of %s is not in use", what)
			}
		}
		c.cannotBeServed(what, w, l)
		c.reserves(what, w)
	}
	c.lanes()
	for _, cl := range c.fleet.classes {
		if cl.waiting != nil && cl.waiting.reserving != nil && !has(all, cl.waiting.reserving) {
			c.errorf("class %q reserves for a batch that is not queued", cl.key)
		}
	}
}

// lanes checks the fronts of each lane and the count of classes with waiters.
func (c *checker) lanes() {
	waited := 0
	check := func(l *waitQueue) {
		for _, all := range []lanes{l.singles, l.batches} {
			for _, a := range all {
				var fronts []*waiter
				for _, of := range a.byTarget {
					front, _ := of.Min()
					fronts = append(fronts, front)
				}
				slices.SortFunc(fronts, func(a, b *waiter) int { return cmp.Compare(a.number, b.number) })
				if !slices.Equal(fronts, a.fronts.Items()) {
					c.errorf("a lane has %d in front, want %d, or others", a.fronts.Len(), len(fronts))
				}
			}
		}
	}
	for _, cl := range c.fleet.classes {
		if cl.waiting != nil && !cl.waiting.empty() {
			waited++
			check(cl.waiting)
		}
	}
	for _, p := range c.fleet.proxies {
		check(&p.waiting)
	}
	c.equal("classes waited in", waited, c.fleet.classesWithWaiters)
}

func (c *checker) cannotBeServed(what string, w *waiter, l *waitQueue) {
	slots := 0
	for _, p := range c.fleet.proxies {
		if p.matches(w.req.Selector) && w.fits(p) {
			n := p.MaxLeases - p.load()
			if cd := p.cooldowns[w.req.Target]; w.req.Exclusive || cd != nil && cd.strikes > 0 {
				n = 1
			}
			if w.site != nil {
				n = min(n, w.site.remaining(p))
			}
			slots += n
		}
	}
	if s := w.site; s != nil {
		slots = int(min(float64(slots), s.limits.concurrent-float64(s.active)))
	}
	switch {
	case w.count == 1 || l.reserving == w:
		if slots > 0 {
			c.errorf("%s waits, and %d slots are free for it", what, slots)
		}
	case slots >= w.minCount:
		c.errorf("%s waits for %d, and %d slots are free for it", what, w.minCount, slots)
	}
	if w.count > 1 && l.reserving == nil || len(w.reserved) > 0 && l.reserving != w || len(w.reserved) >= w.minCount {
		c.errorf("%s has %d reserved of %d; its queue has a reserving batch: %v", what, len(w.reserved), w.minCount, l.reserving != nil)
	}
}

// reserves checks that every slot that w has reserved could be granted to it.
func (c *checker) reserves(what string, w *waiter) {
	for _, p := range w.reserved {
		if c.fleet.proxies[p.UID] != p || !p.available() || !p.matches(w.req.Selector) {
			c.errorf("%s reserves a slot of %s, which it cannot use", what, p.Key)
		}
		if p.load() > p.MaxLeases {
			c.errorf("%s reserves a slot of %s, which may have %d leases, not %d", what, p.Key, p.MaxLeases, p.load())
		}
	}
}

// limits checks that each site counts exactly its leases and requests, and that an unused site is deleted.
func (c *checker) limits() {
	active, requests := map[*site]int{}, map[*site]int{}
	for _, r := range c.Engine.leases {
		if name, l := c.limitsFor(r.target); r.ended == nil && l.any() && (r.site == nil || r.site != c.sites[name]) {
			c.errorf("%s does not count against the limits of %s", r.id, name)
		}
		active[r.site]++
	}
	for w := range c.allWaiters() {
		if name, l := c.limitsFor(w.req.Target); l.any() && (w.site == nil || w.site != c.sites[name]) {
			c.errorf("waiter %d is not subject to the limits of %s", w.number, name)
		}
		requests[w.site]++
	}
	for name, s := range c.sites {
		c.equal("leases of "+name, active[s], s.active)
		c.equal("requests of "+name, requests[s], len(s.requests))
		if s.turn.pending() {
			c.wantAlarms++
		} else if s.active+len(s.requests)+len(s.usage) == 0 {
			c.errorf("site %q is unused but not deleted", name)
		}
		for uid, all := range s.usage {
			if all.alarm.index > 0 {
				c.wantAlarms++
			}
			total := 0
			for _, u := range all.entries {
				total += u.grants
				c.wantAlarms++
			}
			c.equal("usage of "+uid, total, all.total)
		}
	}
}
