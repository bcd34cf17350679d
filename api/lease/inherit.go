package lease

import (
	"context"
	"time"
)

// maxSavedCooldowns matches the size of the largest list pool.
const maxSavedCooldowns = 20_000

// savedCooldowns holds the cooldowns of a proxy for its successor: a proxy with the same name and address but
// another UID, as after a restore. A target bans the address, not the object. It is not journaled.
type savedCooldowns struct {
	proxy     Candidate
	cooldowns []cooldown
}

// ResumeBan starts a cooldown of at least d that counts as the last of strikes consecutive bans, so that a
// trial follows it.
func (e *Engine) ResumeBan(_ context.Context, uid, target string, d time.Duration, strikes int) (Cooldown, error) {
	now, err := e.begin()
	if err != nil {
		return Cooldown{}, err
	}
	p := e.fleet.proxies[uid]
	if p == nil {
		e.unlock()
		return Cooldown{}, ErrUnknownProxy
	}
	result := e.cooldownView(e.mergeCooldown(p, &cooldown{target: target, result: ResultBanned, since: now, until: now + d, strikes: strikes}, now))
	return result, e.finish()
}

// saveCooldowns saves the cooldowns of p for a successor.
func (e *Engine) saveCooldowns(p *proxy) {
	if len(p.cooldowns) == 0 {
		return
	}
	l := &savedCooldowns{proxy: p.Candidate}
	for _, c := range p.cooldowns {
		l.cooldowns = append(l.cooldowns, cooldown{target: c.target, result: c.result, since: c.since, until: c.until, strikes: c.strikes})
	}
	e.savedCooldowns.Set(p.Key, l)
}

// inherit gives p the cooldowns of its predecessor, once p has an address.
func (e *Engine) inherit(p *proxy, now instant) {
	if p.Host == "" {
		return
	}
	e.fleet.byKey[p.Key] = p
	l, _ := e.savedCooldowns.Get(p.Key)
	if l == nil {
		return
	}
	e.savedCooldowns.Set(p.Key, nil)
	if l.proxy.UID == p.UID || !p.sameAddress(l.proxy) {
		return
	}
	for i := range l.cooldowns {
		if c := &l.cooldowns[i]; c.until > now || c.strikes > 0 && now < c.until+strikeRetention {
			e.mergeCooldown(p, c, now)
		}
	}
}

// mergeCooldown makes the cooldown of p for a target at least as severe as like.
func (e *Engine) mergeCooldown(p *proxy, like *cooldown, now instant) *cooldown {
	c := p.cooldowns[like.target]
	if c == nil {
		c = e.newCooldown(p, like.target)
	}
	if like.strikes >= c.strikes {
		c.result, c.since, c.strikes = like.result, like.since, like.strikes
	}
	e.coolDownUntil(p, c, max(c.until, like.until, now), now)
	return c
}

// current returns the proxy that c describes or its successor, or nil if neither has c's address.
func (f *fleet) current(c Candidate) *proxy {
	p := f.proxies[c.UID]
	if next := f.byKey[c.Key]; next != nil && (p == nil || p.unconfirmed != nil) && next.sameAddress(c) {
		return next
	}
	if p == nil || !p.sameAddress(c) {
		return nil
	}
	return p
}
