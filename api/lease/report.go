package lease

import (
	"context"
	"slices"
)

// Report records the result of using a lease, for the report's target, else the lease's, else for
// leases without a target. A recently expired lease still accepts reports. A report has no effect
// if the proxy is gone, and causes no cooldown if the proxy is rotating.
func (e *Engine) Report(_ context.Context, id string, may Holder, rep Report) error {
	now, err := e.begin()
	if err != nil {
		return err
	}
	err = e.report(id, may, rep, now)
	if commitErr := e.finish(); commitErr != nil {
		return commitErr
	}
	return err
}

func (e *Engine) report(id string, may Holder, rep Report, now instant) error {
	r, err := e.authorized(id, may)
	if err != nil {
		return err
	}
	if rep.Target == "" {
		rep.Target = r.target
	}
	first, err := e.noteTarget(r, rep)
	if p := e.fleet.proxies[r.proxy.UID]; err == nil && p != nil && p.sameAddress(r.proxy.Candidate) {
		e.reportOn(p, r, rep, first || r.reservation && !p.banned(rep.Target), now)
	}
	return err
}

// noteTarget reports whether rep is the first negative report of r on its target. A reservation
// serves any number of targets, so they are not recorded.
func (e *Engine) noteTarget(r *record, rep Report) (first bool, err error) {
	switch {
	case r.reservation, rep.Result == ResultOK, rep.Result == ResultUnreachable, slices.Contains(r.reported, rep.Target):
		return false, nil
	case len(r.reported) == maxTargets:
		return false, ErrTooManyTargets
	}
	r.reported = append(r.reported, rep.Target)
	e.stage(r.change())
	return true, nil
}

// reportOn applies a report. A ban counts toward the proxy's BanLimit only if first is true.
func (e *Engine) reportOn(p *proxy, r *record, rep Report, first bool, now instant) {
	switch {
	case rep.Result == ResultOK:
		e.passTrial(p, r, rep.Target, now)
	case rep.Result == ResultUnreachable:
		e.sideline(p, e.client(r.client), now)
	case p.Rotating:
		e.feed.reject(p, r, rep)
		e.nextExit(p, r, rep.Target, now)
	case rep.Result == ResultRateLimited:
		if rep.RetryAfter <= 0 {
			rep.RetryAfter = defaultRateLimitCooldown
		}
		e.coolDown(p, rep.Target, rep.RetryAfter, now)
	case rep.Result == ResultBanned:
		if first {
			e.countBan(p, now)
		}
		e.ban(p, r, rep.Target, now)
	}
}

// banned reports whether p has a ban for target whose cooldown has not elapsed.
func (p *proxy) banned(target string) bool {
	c := p.cooldowns[target]
	return c != nil && c.strikes > 0 && c.ends > 0
}
