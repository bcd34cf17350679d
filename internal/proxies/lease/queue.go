package lease

// queueCounters counts the waiting requests and numbers them in arrival order.
type queueCounters struct {
	waiting int
	number  uint64
}

// waitQueue holds waiting requests. Each selector has a queue, in class.waiting. Each proxy also has a queue, for
// the requests of the sessions that are bound to that proxy.
type waitQueue struct {
	singles, batches lanes
	// reserving is the only batch (a request for several leases) in the queue that may hold slots on proxies while
	// it waits for more. Two such batches could deadlock, each holding slots that the other needs.
	reserving *waiter
}

func (q *waitQueue) empty() bool { return len(q.singles)+len(q.batches) == 0 }

// lanesOf returns the part of q that w belongs in: the batches or the requests for one lease. Each part is divided
// into lanes, which are groups of similar requests (see laneKey).
func (q *waitQueue) lanesOf(w *waiter) *lanes {
	if w.count > 1 {
		return &q.batches
	}
	return &q.singles
}

// enqueue queues w. It refuses w instead if the client has too many waiting requests, or if too many selectors
// have waiting requests. If w has no time left to wait, it is not queued, and the caller must refuse it.
func (e *Engine) enqueue(w *waiter, now instant) {
	c := e.client(w.req.Client)
	if limit := w.req.Quota.Waiting; limit > 0 && c.waiting >= limit {
		e.refuse(w, &QuotaError{What: "waiting requests", Limit: limit})
		return
	}
	until := w.since + w.req.Wait - min(waitMargin, w.req.Wait/4)
	if until <= now {
		return
	}
	if e.tooManySelectors(w) {
		e.refuse(w, errTooManySelectors)
		return
	}
	e.queue.number++
	w.number = e.queue.number
	if w.req.Key != "" {
		c.addKey(&keyedGrant{key: w.req.Key, fingerprint: w.req.Fingerprint, waiting: w.count})
	}
	w.ready = make(chan struct{})
	c.waiting++
	c.claimed += w.count
	e.queue.waiting++
	e.demandChanged()
	e.schedule(&w.alarm, until)
	e.joinQueue(w)
	if w.count > 1 {
		e.startReserving(w.class.waiting, now)
	}
}

// tooManySelectors reports whether queuing w would exceed the limit on the number of distinct selectors that have
// waiting requests.
func (e *Engine) tooManySelectors(w *waiter) bool {
	return w.bound == nil && w.class.waiting.empty() && e.fleet.classesWithWaiters >= maxWaitedClasses
}

// joinQueue adds w to the queue of its selector. If w's session is bound to a proxy, w can use only that proxy, so
// it joins the proxy's own queue instead. There it does not slow down the requests that can use any matching
// proxy.
func (e *Engine) joinQueue(w *waiter) {
	w.queue = w.class.waiting
	switch {
	case w.bound != nil:
		w.queue = &w.bound.waiting
	case w.queue.empty():
		e.fleet.classesWithWaiters++
	}
	w.queue.lanesOf(w).add(w)
}

// leaveQueue reverts joinQueue.
func (e *Engine) leaveQueue(w *waiter) {
	w.queue.lanesOf(w).remove(w)
	if w.queue == w.class.waiting && w.queue.empty() {
		e.fleet.classesWithWaiters--
	}
	w.queue = nil
}

// dequeue reverts enqueue. It does nothing if w is not queued.
func (e *Engine) dequeue(w *waiter) {
	if w.queue == nil {
		return
	}
	c := e.client(w.req.Client)
	c.waiting--
	c.claimed -= w.count
	e.queue.waiting--
	e.demandChanged()
	e.unschedule(&w.alarm)
	e.leaveQueue(w)
	if k := c.keys[w.req.Key]; w.req.Key != "" && k != nil && k.waiting > 0 {
		c.dropKey(k)
	}
}

// refuseAll fails every waiting request.
func (e *Engine) refuseAll(why error) {
	for _, w := range e.queued() {
		e.refuse(w, why)
	}
	// Only the requests in tunnels are left.
	for _, s := range e.sites {
		for w := range s.requests {
			e.refuse(w, why)
		}
	}
}

// queued returns every waiting request.
func (e *Engine) queued() (all []*waiter) {
	add := func(q *waitQueue) {
		all = append(append(all, q.singles.inOrder(anyTarget)...), q.batches.inOrder(anyTarget)...)
	}
	for _, c := range e.fleet.classes {
		if c.waiting != nil {
			add(c.waiting)
		}
	}
	for _, p := range e.fleet.proxies {
		add(&p.waiting)
	}
	return all
}
