package main

import (
	"slices"
	"time"
)

// checkCooldowns returns a violation if a lease was granted during a cooldown or during a trial, or if a lease
// after a ban was not marked as a trial. A trial is the single lease that the API grants after a ban expires, to
// test whether the target accepts the proxy again.
func checkCooldowns(grants []*grant, cooldowns []*cooldown, clearances []*clearance) *violation {
	pairs := byPair(cooldowns, clearances)
	for _, g := range grants {
		if pairs[g.pair] != nil {
			pairs[g.pair].grants = append(pairs[g.pair].grants, g)
		}
	}
	for _, p := range pairs {
		if v := p.check(); v != nil {
			return v
		}
	}
	return nil
}

// byPair groups cooldowns and clearances (requests that may end a cooldown) by proxy and target. It leaves the
// grants field of each group empty.
func byPair(cooldowns []*cooldown, clearances []*clearance) map[pair]*pairHistory {
	pairs := map[pair]*pairHistory{}
	for _, r := range cooldowns {
		if pairs[r.pair] == nil {
			pairs[r.pair] = &pairHistory{}
		}
		pairs[r.pair].cooldowns = append(pairs[r.pair].cooldowns, r)
	}
	for _, o := range clearances {
		if p := pairs[o.pair]; p != nil {
			p.clearances = append(p.clearances, o)
		}
	}
	return pairs
}

// certainCooldowns returns the cooldowns that the API must list for a proxy. `within` is the time span of the
// list request. A cooldown is included only if it certainly existed for that whole span.
func (l *ledger) certainCooldowns(proxy string, within span) (all []*cooldown) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, p := range byPair(l.cooldowns, l.clearances) {
		if key.proxy != proxy {
			continue
		}
		for _, r := range p.cooldowns {
			active := r.ban || within.got < r.sent+r.duration // the API still lists a ban after it expires
			if active && r.before(within) && p.certain(r) && !p.mayBeCleared(r.span, within.got) {
				all = append(all, r)
			}
		}
	}
	return all
}

// pairHistory holds the operations that affect the cooldowns of one proxy for one target.
type pairHistory struct {
	grants     []*grant
	cooldowns  []*cooldown
	clearances []*clearance
}

func (p *pairHistory) check() *violation {
	for _, r := range p.cooldowns {
		if !p.certain(r) {
			continue
		}
		for _, g := range p.grants {
			if v := p.checkGrant(r, g); v != nil {
				return v
			}
		}
	}
	return p.checkTrials()
}

// certain reports whether the request r certainly started or extended a cooldown. It is false if the API did not
// acknowledge r.
//
// It is also false if r reports a ban, and another ban may have begun between the grant of r's lease and r itself.
// The API would have ignored r in that case.
func (p *pairHistory) certain(r *cooldown) bool {
	if r.got == never {
		return false
	}
	for _, o := range p.cooldowns {
		if r.ban && o.ban && o != r && o.sent <= r.got && o.got >= r.leased {
			return false
		}
	}
	return true
}

// checkGrant returns a violation if the lease g was certainly granted during the cooldown r. If r is a ban, a
// lease granted after it must also be marked as a trial. Neither rule applies if r may have been cleared before
// the lease was granted.
func (p *pairHistory) checkGrant(r *cooldown, g *grant) *violation {
	if !r.before(g.span) || p.mayBeCleared(r.span, g.got) {
		return nil
	}
	switch {
	case g.got < r.sent+r.duration:
		return violated(cooldownLost, "granted during a cooldown: %s\n  %s", r, g)
	case r.ban && !g.trial:
		return violated(cooldownLost, "granted after a ban, but not as a trial: %s\n  %s", r, g)
	}
	return nil
}

// mayBeCleared reports whether a cooldown that started within s may have been cleared by the given time.
func (p *pairHistory) mayBeCleared(s span, then time.Duration) bool {
	return slices.ContainsFunc(p.clearances, func(o *clearance) bool { return o.got >= s.sent && o.sent <= then })
}

// checkTrials finds a lease that was granted while a trial was in progress.
func (p *pairHistory) checkTrials() *violation {
	for _, t := range p.grants {
		from, to := t.alive()
		to = min(to, p.earliestTrialEnd(t))
		if !t.trial || from >= to {
			continue
		}
		for _, g := range p.grants {
			if g != t && g.sent > from && g.got < to {
				return violated(cooldownLost, "granted while a trial is in progress: %s\n  %s", t, g)
			}
		}
	}
	return nil
}

// earliestTrialEnd returns the earliest time at which a cooldown or a clearance may have ended a trial.
func (p *pairHistory) earliestTrialEnd(t *grant) time.Duration {
	over := never
	for _, r := range p.cooldowns {
		if r.got >= t.sent {
			over = min(over, r.sent)
		}
	}
	for _, o := range p.clearances {
		if o.got >= t.sent {
			over = min(over, o.sent)
		}
	}
	return over
}
