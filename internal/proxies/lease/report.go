package lease

import (
	"context"
	"slices"
)

// Report records the result of using a lease. The result applies to rep.Target, which defaults to the lease's
// target. If both are empty, the result applies to requests without a target. A recently expired lease still
// accepts reports. A report has no effect if the proxy is gone. It causes no cooldown on a rotating proxy (one
// that uses a different exit address for each connection).
func (e *Engine) Report(_ context.Context, id string, mayAccess Holder, rep Report) error {
	now, err := e.lock()
	if err != nil {
		return err
	}
	err = e.report(id, mayAccess, rep, now)
	if commitErr := e.finish(); commitErr != nil {
		return commitErr
	}
	return err
}

func (e *Engine) report(id string, mayAccess Holder, rep Report, now instant) error {
	r, err := e.authorized(id, mayAccess)
	if err != nil {
		return err
	}
	if rep.Target == "" {
		rep.Target = r.target
	}
	first, err := e.recordTarget(r, rep)
	if p := e.fleet.proxies[r.proxy.UID]; err == nil && p != nil && p.sameAddress(r.proxy.Candidate) {
		e.reportOn(p, r, rep, first || r.reservation && !p.banned(rep.Target), now)
	}
	return err
}

// recordTarget adds the target of a ban or rate limit to r.reported, and reports whether the target was not yet
// listed. It records nothing for a lease that a gateway holds (a reservation), because the gateway uses one
// lease for any number of targets.
func (e *Engine) recordTarget(r *record, rep Report) (first bool, err error) {
	switch {
	case r.reservation, rep.Result == ResultOK, rep.Result == ResultUnreachable, slices.Contains(r.reported, rep.Target):
		return false, nil
	case len(r.reported) == maxTargets:
		return false, ErrTooManyTargets
	}
	r.reported = append(r.reported, rep.Target)
	e.stageChange(r.change())
	return true, nil
}

// reportOn applies a report. A ban counts toward the proxy's BanLimit only if countsAsNew is true, so that
// repeated reports of one ban are counted once.
func (e *Engine) reportOn(p *proxy, r *record, rep Report, countsAsNew bool, now instant) {
	switch {
	case rep.Result == ResultOK:
		e.passTrial(p, r, rep.Target, now)
	case rep.Result == ResultUnreachable:
		e.sideline(p, e.client(r.client), now)
	case p.Rotating:
		e.feed.publishRejection(p, r, rep)
		e.nextExit(p, r, rep.Target, now)
	case rep.Result == ResultRateLimited:
		e.rateLimit(p, rep, now)
	case rep.Result == ResultBanned:
		if countsAsNew {
			e.countBan(p, now)
		}
		e.ban(p, r, rep.Target, now)
	}
}

func (e *Engine) rateLimit(p *proxy, rep Report, now instant) {
	e.noteCooldown(p, rep.Target, CauseRateLimited)

	if rep.RetryAfter > 0 {
		e.coolDown(p, rep.Target, rep.RetryAfter, "", now)
		return
	}
	before := p.cooldowns[rep.Target]
	guessed := before == nil || before.guessed
	e.coolDown(p, rep.Target, defaultRateLimitCooldown, "", now).guessed = guessed
}

// banned reports whether p is still cooling down after a ban for target. A cooldown comes from a ban if
// strikes > 0, and has not elapsed if indexedUntil > 0.
func (p *proxy) banned(target string) bool {
	c := p.cooldowns[target]
	return c != nil && c.strikes > 0 && c.indexedUntil > 0
}
