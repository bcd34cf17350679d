package lease

import (
	"maps"
	"slices"
	"time"
)

// maxRemovals is the number of removed proxies for which EndedByRemoval has an answer. It is the largest size of a pool.
const maxRemovals = 20_000

// Sync replaces the fleet with the given proxies. The first call enables grants and starts engine time, the clock
// by which leases expire.
//
// A proxy that is missing from the list is removed at once. The exception is a proxy that was loaded at startup
// from the journal (the engine's durable store), and that no Sync or Put has confirmed yet. It is retained for
// staleViewGrace, because the caller's list may be older than the journal.
func (e *Engine) Sync(candidates []Candidate) {
	e.mu.Lock()
	defer e.unlock()
	if e.err != nil {
		return
	}
	if !e.synced {
		e.synced, e.started = true, e.Clock.Now()
	}
	now := e.fireDueAlarms()
	present := make(map[string]bool, len(candidates))
	for _, c := range candidates {
		present[c.UID] = true
		e.put(c, now)
	}
	for uid, p := range e.fleet.proxies {
		switch {
		case p.unconfirmed != nil:
			e.beginGrace(p.unconfirmed, now)
		case !present[uid]:
			e.removeProxy(p, now)
		}
	}
	select {
	case e.wake <- struct{}{}: // engine time may have just started, so make runAlarms recompute its timer
	default:
	}
}

// Put adds or updates a proxy.
func (e *Engine) Put(c Candidate) {
	e.mu.Lock()
	defer e.unlock()
	if e.err == nil {
		e.put(c, e.fireDueAlarms())
	}
}

// Remove takes a proxy out of the fleet and ends its leases.
func (e *Engine) Remove(uid string) {
	e.mu.Lock()
	defer e.unlock()
	if p := e.fleet.proxies[uid]; p != nil && e.err == nil {
		now := e.fireDueAlarms()
		e.endedByRemoval.Set(uid, len(p.leases))
		e.removeProxy(p, now)
	}
}

// EndedByRemoval returns how many leases Remove has ended for a proxy. The count is not in the journal, so known is false
// unless this engine has removed the proxy.
func (e *Engine) EndedByRemoval(uid string) (count int, known bool) {
	e.mu.Lock()
	defer e.unlock()

	return e.endedByRemoval.Get(uid)
}

// SetAside excludes proxies from new leases for d, even if they are healthy.
func (e *Engine) SetAside(uids []string, d time.Duration) {
	e.mu.Lock()
	defer e.unlock()
	if e.err != nil {
		return
	}
	now := e.fireDueAlarms()
	for _, uid := range uids {
		if p := e.fleet.proxies[uid]; p != nil {
			e.updateProxy(p, func() { e.schedule(&p.setAside, now+d) })
			e.reevaluateWaiters(p, now)
		}
	}
}

// fire ends the exclusion that SetAside started. It runs when the alarm p.setAside is due.
func (p *proxy) fire(e *Engine, now instant) {
	// A proxy counts as set aside while this alarm is scheduled. fireDueAlarms has already unscheduled it, without
	// updating the counts of available proxies. Put the alarm back, then remove it inside updateProxy, which
	// updates them.
	e.schedule(&p.setAside, now)
	e.updateProxy(p, func() { e.unschedule(&p.setAside) })
	e.serveWaiters(p, now)
}

func (e *Engine) put(c Candidate, now instant) {
	p := e.fleet.proxies[c.UID]
	switch {
	case p == nil:
	case c.Version != 0 && c.Version < p.Version:
		p.unconfirmed.storeView(c)
		return
	case c.Host == "":
		// The proxy has lost its address and is unusable. It retains its bans, because it may get the same
		// address back.
		e.endLeases(p, now)
		c.Scheme, c.Host, c.Port, c.ProviderExitIP, c.Healthy = p.Scheme, p.Host, p.Port, p.ProviderExitIP, false
	case !p.sameAddress(c):
		e.removeProxy(p, now) // bans and leases belong to the old address
		p = nil
	}
	if p == nil {
		p = newProxy(Candidate{UID: c.UID})
	}
	e.confirm(p)
	was := p.Candidate
	// The fleet indexes proxies by the selectors that their attributes match. The attributes may change here, so
	// remove p from the fleet before the update, and add it again afterwards.
	e.updateProxy(p, func() {
		e.fleet.remove(p)
		p.Candidate, p.snapshot = c, nil
		e.fleet.add(p)
	})
	e.locate(p, now)
	e.feed.recordChange(p)
	if !p.available() || c.restricts(was) {
		e.reevaluateWaiters(p, now)
	}
	if p.Draining != was.Draining || p.Bans != was.Bans {
		e.noticeIfDrained(p)
		e.noticeIfBanned(p, now)
	}
	e.serveWaiters(p, now)
}

// restricts compares c with the proxy's previous state. It reports whether the update may exclude a request that
// the proxy could serve before.
func (c Candidate) restricts(was Candidate) bool {
	return c.MaxLeases < was.MaxLeases || c.RevealsClient != was.RevealsClient ||
		!maps.Equal(was.Attributes, c.Attributes) || !slices.Equal(was.Placeholders, c.Placeholders)
}

// reevaluateWaiters re-evaluates the waiting requests that depend on p. These are the batches (requests for
// several leases) that have reserved capacity on p, and the requests whose session is bound to p.
func (e *Engine) reevaluateWaiters(p *proxy, now instant) {
	e.unreserveProxy(p, now)
	e.requeueSessions(p, anyTarget, now)
}

// removeProxy ends the leases of p, deletes its cooldowns and bans, and removes it from the fleet. The cooldowns
// are still remembered for its address.
func (e *Engine) removeProxy(p *proxy, now instant) {
	e.updateProxy(p, func() { p.Healthy = false })
	e.endLeases(p, now)
	e.exits.assign(p, "")
	for _, c := range p.cooldowns {
		e.forgetCooldown(c)
	}
	if len(p.bans) > 0 {
		p.bans = nil
		e.stageChange(p.bansChange())
	}
	e.unschedule(&p.setAside)
	e.confirm(p)
	e.updateProxy(p, func() { e.fleet.remove(p) })
	if e.fleet.byKey[p.Key] == p {
		delete(e.fleet.byKey, p.Key)
	}
	e.notices.forget(p.UID)
	e.feed.recordChange(p)
	e.reevaluateWaiters(p, now)
}

// endLeases ends the leases of p, oldest first so that the order is deterministic.
func (e *Engine) endLeases(p *proxy, now instant) {
	leases := make([]*record, 0, len(p.leases))
	for r := range p.leases {
		leases = append(leases, r)
	}
	slices.SortFunc(leases, (*record).older)
	for _, r := range leases {
		e.endLease(r, ErrProxyGone, now)
	}
}
