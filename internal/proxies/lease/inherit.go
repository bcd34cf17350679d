package lease

import (
	"context"
	"time"
)

// ResumeBan restores a ban: it starts a cooldown of at least d, with strikes as the count of consecutive bans.
// As with any ban, the first lease after the cooldown is a trial, which tests whether the ban is over.
func (e *Engine) ResumeBan(_ context.Context, uid, target string, d time.Duration, strikes int) (Cooldown, error) {
	now, err := e.lock()
	if err != nil {
		return Cooldown{}, err
	}
	p := e.fleet.proxies[uid]
	if p == nil {
		e.unlock()
		return Cooldown{}, ErrUnknownProxy
	}
	c := e.mergeCooldown(p, &exitRecord{target: target, since: now, until: now + d, strikes: strikes}, now)
	e.remember(c, now)
	e.divertWaiters(p, target, now)
	result := e.cooldownView(c)
	return result, e.finish()
}

// locate updates the address of p after its Candidate has changed, and gives p that address's cooldowns.
func (e *Engine) locate(p *proxy, now instant) {
	if p.Host == "" {
		return
	}
	e.fleet.byKey[p.Key] = p
	identity, address := p.identity(), e.exits.addressOf(p)
	if address == p.address {
		return
	}
	// The cooldowns of a known exit address stay with that address.
	moved := p.address != "" && p.address != identity
	e.exits.assign(p, "")
	for target, c := range p.cooldowns {
		if moved && target != AllTargets {
			e.clearCooldown(p, c)
		}
	}
	e.expireExits(now)
	e.exits.assign(p, address)
	for _, key := range []string{identity, address} {
		for _, r := range e.exits.records[key] {
			if c := e.inherit(p, r, now); c != nil {
				c.inherited = true
			}
		}
	}
	if p.hasInheritedBan() {
		e.noticeIfBanned(p, now)
	}
	e.rekey(identity, address, now)
	for target, c := range p.cooldowns {
		e.remember(c, now)
		e.divertWaiters(p, target, now)
	}
}

// linkExits places the journaled proxies at their identities, because the journal does not have their exit
// addresses. In the journal of release 0.4.0 or earlier, it also creates the records of their cooldowns.
func (e *Engine) linkExits() {
	upgrade := len(e.exits.records) == 0
	for _, p := range e.fleet.proxies {
		for _, c := range p.cooldowns {
			e.exits.assign(p, p.identity())
			if upgrade {
				e.remember(c, e.now())
			}
		}
	}
}

// rekey moves the records that were stored under a proxy's identity to its exit address, once that is known.
func (e *Engine) rekey(identity, address string, now instant) {
	for target, r := range e.exits.records[identity] {
		if address != identity && target != AllTargets {
			moved := *r
			moved.address = address
			e.deleteExit(r)
			e.mergeExit(moved, now)
		}
	}
}

// mergeExit stores r and applies it to the proxies at its address, unless the same or a later ban is known.
func (e *Engine) mergeExit(r exitRecord, now instant) {
	if old := e.exits.records[r.address][r.target]; old != nil {
		if r.bannedAt.UnixMilli() <= old.bannedAt.UnixMilli() {
			return
		}
		r.until = max(r.until, old.until)
	}
	e.storeExit(r, now)
	e.share(r.address, r.target, now)
}

// remember records a cooldown for its proxy's address. A new ban also applies to the other proxies at that address,
// as behind a NAT. A rate limit does not, because it is too frequent to journal for each of them.
func (e *Engine) remember(c *cooldown, now instant) {
	address := c.proxy.addressFor(c.target)
	r := exitRecord{address: address, target: c.target, source: c.proxy.identity()}
	if old := e.exits.records[address][c.target]; old != nil {
		r = *old
	}
	newBan := c.strikes > r.strikes
	if address == "" || !newBan && c.until <= max(r.until, now) {
		return
	}

	if c.until >= r.until {
		r.until = c.until
		r.setBy = c.setBy
	}

	if newBan {
		r.source, r.bannedAt, r.since, r.strikes = c.proxy.identity(), e.wallTime(c.since), c.since, c.strikes
	}
	e.storeExit(r, now)
	if newBan {
		e.share(address, c.target, now)
	}
}

// share applies the record for an address and target to the proxies at that address.
func (e *Engine) share(address, target string, now instant) {
	r := e.exits.records[address][target]
	if r == nil {
		return
	}
	for p := range e.exits.users[address] {
		e.inherit(p, r, now)
	}
	for p := range e.exits.users[address] {
		e.divertWaiters(p, target, now)
	}
}

// inherit gives p what remains of r, and returns the cooldown. It returns nil if that changes nothing.
func (e *Engine) inherit(p *proxy, r *exitRecord, now instant) *cooldown {
	c := p.cooldowns[r.target]
	if r.pending(now) && (c == nil || r.strikes > c.strikes || r.until > max(c.until, now)) {
		return e.mergeCooldown(p, r, now)
	}
	return nil
}

// mergeCooldown merges r into p's cooldown for the same target. If p has no such cooldown, it creates one
// first. The result has the later deadline and the higher number of strikes. The caller must call divertWaiters.
func (e *Engine) mergeCooldown(p *proxy, r *exitRecord, now instant) *cooldown {
	c := p.cooldowns[r.target]
	if c == nil {
		c = e.newCooldown(p, r.target)
		c.result = ResultRateLimited
	}
	if r.strikes >= max(1, c.strikes) {
		c.result, c.since, c.strikes = ResultBanned, r.since, r.strikes
	}

	if r.until > c.until {
		c.setBy = r.setBy
	}

	e.setDeadline(p, c, max(c.until, r.until, now))
	return c
}

// lift ends the remembered cooldown of an address, and reports whether there was one.
func (e *Engine) lift(address, target string, now instant) bool {
	r := e.exits.records[address][target]
	if r == nil || !r.pending(now) {
		return false
	}
	lifted := *r
	lifted.until, lifted.strikes = min(r.until, now), 0
	e.storeExit(lifted, now)
	return true
}

// clearOthers ends the cooldowns for a target of the other proxies at p's address, and returns their keys.
func (e *Engine) clearOthers(p *proxy, target string, now instant) (keys []string) {
	for other := range e.exits.users[p.addressFor(target)] {
		if c := other.cooldowns[target]; c != nil && other != p {
			e.clearCooldown(other, c)
			e.serveWaiters(other, now)
			keys = append(keys, other.Key)
		}
	}

	return keys
}

// current returns the proxy with the UID of c. If that proxy is gone or is known only from the journal, current
// prefers a proxy with the same identity. It returns nil if it finds no such proxy at the address of c.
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
