package lease

import (
	"context"
	"time"
)

// maxSavedCooldowns limits the number of proxies whose cooldowns are saved. It matches the largest proxy list
// that a ProxyPool can import.
const maxSavedCooldowns = 20_000

// savedCooldowns holds the cooldowns of a proxy for its successor. A successor is a proxy with the same name
// and address but another UID, for example after a restore from backup. It inherits the cooldowns because a
// target bans an address, not a Kubernetes object. Saved cooldowns are not journaled.
type savedCooldowns struct {
	proxy     Candidate
	cooldowns []cooldown
}

// ResumeBan restores a ban: it starts a cooldown of at least d, with strikes as the count of consecutive bans.
// As with any ban, the first lease after the cooldown is a trial, which tests whether the ban is over.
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
	saved := &savedCooldowns{proxy: p.Candidate}
	for _, c := range p.cooldowns {
		saved.cooldowns = append(saved.cooldowns, cooldown{target: c.target, result: c.result, since: c.since, until: c.until, strikes: c.strikes})
	}
	e.savedCooldowns.Set(p.Key, saved)
}

// inherit adds p to fleet.byKey. If p is the successor of another proxy (see savedCooldowns), it also gives p
// that proxy's cooldowns. It does nothing until p has an address.
func (e *Engine) inherit(p *proxy, now instant) {
	if p.Host == "" {
		return
	}
	e.fleet.byKey[p.Key] = p
	saved, _ := e.savedCooldowns.Get(p.Key)
	if saved == nil {
		return
	}
	e.savedCooldowns.Set(p.Key, nil)
	if saved.proxy.UID == p.UID || !p.sameAddress(saved.proxy) {
		return
	}
	for i := range saved.cooldowns {
		if c := &saved.cooldowns[i]; c.until > now || c.strikes > 0 && now < c.until+strikeRetention {
			e.mergeCooldown(p, c, now)
		}
	}
}

// mergeCooldown merges `other` into p's cooldown for the same target. If p has no such cooldown, it creates one
// first. The result has the later deadline and the higher number of strikes.
func (e *Engine) mergeCooldown(p *proxy, other *cooldown, now instant) *cooldown {
	c := p.cooldowns[other.target]
	if c == nil {
		c = e.newCooldown(p, other.target)
	}
	if other.strikes >= c.strikes {
		c.result, c.since, c.strikes = other.result, other.since, other.strikes
	}
	e.coolDownUntil(p, c, max(c.until, other.until, now), now)
	return c
}

// current returns the proxy with the UID of c. If that proxy is gone or is known only from the journal, current
// prefers its successor (see savedCooldowns). It returns nil if it finds no such proxy at the address of c.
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
