package lease

import "slices"

// beginTrial marks r as a trial lease if p has an unresolved ban (strikes > 0) from the lease's target site. A
// trial is the first lease after a ban's cooldown, and its report decides whether the ban is over. No other lease
// for that target is granted on p during the trial.
func (e *Engine) beginTrial(p *proxy, r *record) {
	c := p.cooldowns[r.target]
	if c == nil || c.strikes == 0 {
		return
	}
	r.trial, c.trial = true, r.id
	c.early = c.indexedUntil > 0
	e.setBlocking(c, true)
	e.stageChange(c.change())
}

// tryEarlyTrial grants w a trial on the banned proxy that it names, if no other trial is active. The ban's deadline stays as
// it is, unless the trial passes.
func (e *Engine) tryEarlyTrial(w *waiter, now instant) {
	p := e.fleet.proxies[w.req.Only]
	if p == nil || !p.banned(w.req.Target) || p.cooldowns[w.req.Target].inTrial() {
		return
	}

	e.updateProxy(p, func() { e.setBlocking(p.cooldowns[w.req.Target], false) })
	e.try(w, now)
	e.updateProxy(p, func() { e.updateTrialBlock(p, w.req.Target) })
}

// endTrial allows another trial if r was the trial lease and ended without a report that resolved the ban.
func (e *Engine) endTrial(p *proxy, r *record) {
	c := p.cooldowns[r.target]
	if c == nil || c.trial != r.id {
		return
	}
	c.trial = ""
	e.updateTrialBlock(p, r.target)
	e.stageChange(c.change())
}

// inTrial reports whether a trial lease is active or about to be granted. It is about to be granted if a waiting
// batch request for the same target has reserved a slot on the banned proxy.
func (c *cooldown) inTrial() bool {
	return c.trial != "" || c.strikes > 0 &&
		slices.ContainsFunc(c.proxy.reserved, func(w *waiter) bool { return w.req.Target == c.target })
}

// updateTrialBlock recomputes whether p is blocked from new leases for the given target. The proxy is blocked
// until its cooldown elapses (which resets indexedUntil to 0), and during a trial. Call it only inside
// Engine.updateProxy.
func (e *Engine) updateTrialBlock(p *proxy, target string) {
	if c := p.cooldowns[target]; c != nil {
		e.setBlocking(c, c.indexedUntil > 0 || c.inTrial())
	}
}

// passTrial lifts a ban when a trial lease reports success. The lease must have been granted after the ban
// began, but need not be active. A rate limit reported during the trial may have extended the cooldown. The proxy
// then stays blocked until the cooldown ends, but as rate limited instead of banned.
func (e *Engine) passTrial(p *proxy, r *record, target string, now instant) {
	c := p.cooldowns[target]
	if c == nil || c.strikes == 0 || !r.trial || r.target != target || r.granted <= c.since {
		return
	}
	e.clearOthers(p, target, now)

	if c.until <= now || c.early {
		e.clearCooldown(p, c)
		e.serveWaiters(p, now)
		return
	}
	c.result, c.strikes, c.trial = ResultRateLimited, 0, ""
	e.stageChange(c.change())
	e.lift(p.addressFor(target), target, now)
	e.remember(c, now)
}
