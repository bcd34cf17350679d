package lease

import "slices"

// tryBatch tries to finish the batch w at once, and reports whether it did. A batch is a request for several
// leases. If too few slots are free, tryBatch releases the slots that it reserved for w and returns false.
func (e *Engine) tryBatch(w *waiter, now instant) bool {
	e.fill(w)
	if len(w.reserved) < w.minCount {
		e.releaseSlots(w)
		return false
	}
	e.grantReserved(w, now)
	return true
}

// fill reserves free slots for w, up to the requested count.
func (e *Engine) fill(w *waiter) {
	for len(w.reserved) < w.count {
		p := e.pick(w)
		if p == nil {
			return
		}
		e.reserve(w, p)
	}
}

func (e *Engine) reserve(w *waiter, p *proxy) {
	w.reserved = append(w.reserved, p)
	e.updateProxy(p, func() {
		p.reserved = append(p.reserved, w)
		e.fleet.takeTurn(p)
		p.exclusive = w.req.Exclusive
		e.updateTrialBlock(p, w.req.Target)
	})
}

func (e *Engine) unreserveOne(w *waiter, p *proxy) {
	e.updateProxy(p, func() {
		i := slices.Index(p.reserved, w)
		p.reserved = slices.Delete(p.reserved, i, i+1)
		if w.req.Exclusive {
			p.exclusive = false
		}
		e.updateTrialBlock(p, w.req.Target)
	})
}

// releaseSlots frees the slots that w has reserved and returns their proxies. If other requests may be waiting for
// those slots, the caller must pass the proxies to serveWaitersOf.
func (e *Engine) releaseSlots(w *waiter) []*proxy {
	free := w.reserved
	w.reserved = nil
	for _, p := range free {
		e.unreserveOne(w, p)
	}
	return free
}

// grantReserved turns the reserved slots of w into leases.
func (e *Engine) grantReserved(w *waiter, now instant) { e.grant(w, e.releaseSlots(w), now) }

// unreserveProxy cancels the slots that batches have reserved on p, because p may have become unavailable. The
// affected batches then try to reserve other slots.
func (e *Engine) unreserveProxy(p *proxy, now instant) {
	for _, w := range slices.Clone(p.reserved) {
		if w.done {
			continue
		}
		w.reserved = slices.DeleteFunc(w.reserved, func(o *proxy) bool { return o == p })
		for slices.Contains(p.reserved, w) {
			e.unreserveOne(w, p)
		}
		e.fillReserving(w, now)
	}
	e.serveWaiters(p, now)
}

// overtake gives the free slots of p to a queued batch that can finish at once, and reports whether it found one.
//
// Normally a queue serves one batch at a time (waitQueue.reserving). Overtaking keeps p from sitting idle when
// that batch cannot use it, for example because p is in cooldown for the batch's target.
func (e *Engine) overtake(p *proxy, now instant) bool {
	// p.classes has an entry for each selector in use that matches p. Iterate over a copy, because the calls below
	// may add and remove entries.
	for _, c := range slices.Clone(p.classes) {
		if c.perTarget || c.waiting.reserving == nil {
			continue
		}
		for _, l := range c.waiting.batches {
			if w := e.nextOvertaker(l, p); w != nil && e.tryBatch(w, now) {
				return true
			}
		}
	}
	return false
}

// nextOvertaker returns the oldest batch in l that could finish at once: it can use p, and enough slots are free
// for it. It returns nil if there is none. A lane holds batches that differ only in age and target, and l.fronts
// holds the oldest batch of each target.
func (e *Engine) nextOvertaker(l *lane, p *proxy) (next *waiter) {
	l.fronts.Scan(func(w *waiter) bool {
		switch {
		case w == w.class.waiting.reserving || w.blockedOn(p):
			return true
		case w.fits(p) && e.hasCapacity(w):
			next = w
			return false
		}
		// w cannot finish. The other batches in l would fail too, unless the cause is a cooldown or a limit of w's
		// target. Every target that has a cooldown is in e.targets.
		return e.targets[w.req.Target] != nil || w.site != nil
	})
	return next
}

// hasCapacity reports whether enough slots are free for the minimum count of w.
func (e *Engine) hasCapacity(w *waiter) bool {
	c, n := w.class, w.minCount
	if t := e.targets[w.req.Target]; t != nil && len(t.cooling) > maxSkips {
		c = e.class(c.selector, true, t.name)
	}
	if w.site != nil && !w.site.open(w, n-1) {
		return false
	}
	c.free.Scan(func(s slot) bool {
		if w.req.Exclusive && s.load > 0 {
			return false
		}
		n -= w.slotsOf(s.proxy)
		return n > 0
	})
	return n <= 0
}

// slotsOf returns how many slots w may take on p, which must be available.
func (w *waiter) slotsOf(p *proxy) int {
	switch c := p.cooldowns[w.req.Target]; {
	case w.blockedOn(p), w.client.avoids(p):
		return 0
	case w.req.Exclusive || c != nil && c.strikes > 0:
		return 1
	case w.site != nil:
		return min(p.MaxLeases-p.load(), w.site.remaining(p))
	}
	return p.MaxLeases - p.load()
}

// startReserving lets the next batch in the queue start reserving slots, unless another batch is already doing
// so.
func (e *Engine) startReserving(q *waitQueue, now instant) {
	if q.reserving != nil || e.err != nil {
		return
	}
	var next *waiter
	for _, l := range q.batches {
		if w, _ := l.fronts.Min(); w.before(next, now) {
			next = w
		}
	}
	if next == nil {
		return
	}
	q.reserving = next
	e.fillReserving(next, now)
}

func (e *Engine) fillReserving(w *waiter, now instant) {
	e.fill(w)
	if len(w.reserved) >= w.minCount {
		e.grantReserved(w, now)
	}
}

// endReserving offers the slots of the finished batch w to other waiters, and lets the next batch in its queue
// start reserving.
func (e *Engine) endReserving(w *waiter, now instant) {
	free := e.releaseSlots(w)
	next := w.class != nil && w.class.waiting.reserving == w
	if next {
		w.class.waiting.reserving = nil
	}
	e.serveWaitersOf(free, now)
	if next {
		e.startReserving(w.class.waiting, now)
		// Offer the slots again: if the new reserving batch cannot use them, another batch may (see overtake).
		e.serveWaitersOf(free, now)
	}
}
