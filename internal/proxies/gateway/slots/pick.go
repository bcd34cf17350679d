package slots

import (
	"slices"
	"time"

	"example.com/fairlead/internal/proxies/reservation"
)

// pick chooses a proxy for request w. It goes through the proxies that match w's selector in round-robin order,
// and returns the first one that has an idle slot (a lease that w can reuse), with that slot.
//
// mayOrder is true if the caller may order a new slot from the API. In that case, pick also stops at a proxy on
// which the API is likely to grant one, and returns that proxy with a nil slot.
//
// The result `usable` is true if any proxy could serve w, whether or not it has free capacity.
func (b *Broker) pick(w *waiter, mayOrder bool, now time.Time) (s *Slot, p *proxy, usable bool) {
	if w.Session != "" || w.only != "" {
		if p = b.boundProxy(w); p == nil {
			return nil, nil, false
		}
		return b.consider(w, p, mayOrder, now)
	}
	ring, key := b.fleet.ring(w.pool), turnKey{w.pool.key, w.Host}
	start, isNew := b.fleet.turn(ring, key)
	for i := range ring {
		s, p, ok := b.consider(w, ring[(start+i)%len(ring)], mayOrder, now)
		if p != nil {
			b.fleet.takeTurn(p, key, isNew)
			return s, p, true
		}
		usable = usable || ok
	}
	return nil, nil, usable
}

// boundProxy returns the proxy that w must use, or nil if that proxy is unknown. A request in a session must use
// the session's proxy. A request that resumes an idle tunnel must use the tunnel's proxy, which is w.only.
func (b *Broker) boundProxy(w *waiter) *proxy {
	if bound, _ := b.sessions.bindings.Get(w.bindingKey()); bound != nil {
		return bound.proxy
	}
	return b.fleet.proxies[w.only]
}

// consider is like pick for the single proxy p. A new slot can be requested even on a full proxy if one of its
// slots is idle, because freeCapacity releases the idle slot first.
func (b *Broker) consider(w *waiter, p *proxy, mayOrder bool, now time.Time) (*Slot, *proxy, bool) {
	if !b.fleet.suits(w, p, now) {
		return nil, nil, false
	}
	if !b.admits(w, p, now) {
		return nil, nil, true
	}
	if p.Cooldowns[w.Host] == "" {
		for i, s := range slices.Backward(p.idle) {
			if b.owns(w, s) && b.reusable(s, now) {
				p.idle = slices.Delete(p.idle, i, i+1)
				return s, p, true
			}
		}
	}
	if mayOrder && (p.hasCapacity(now) || p.surplus(now) != nil) {
		return nil, p, true
	}
	return nil, nil, true
}

// freeCapacity releases idle slots, so that the API can grant a new slot. If p is full, it releases a surplus slot
// on p. If the account is at its quota, it releases one of the account's
// idle slots. p may be nil.
func (a *account) freeCapacity(p *proxy, now time.Time) {
	if p != nil && !p.hasCapacity(now) {
		if s := p.surplus(now); s != nil {
			s.release()
		}
	}
	if a.atQuota() {
		if s := a.idleSlot(); s != nil {
			s.release()
		}
	}
}

// accepts reports whether w can take over a slot that has just become free.
func (b *Broker) accepts(w *waiter, s *Slot, now time.Time) bool {
	// A proxy with an entry in Cooldowns may be due for a trial, which the API must grant.
	p := s.proxy
	return b.owns(w, s) && b.fleet.suits(w, p, now) && p.Cooldowns[w.Host] == "" && w.selects(p) && w.acceptsAnySlot(now) && b.admits(w, p, now)
}

// isOutOfProxies reports whether w is restricted by w.Exclude or w.only, and none of the remaining proxies could
// serve it. A proxy that the gateway merely avoids after a recent failure still counts as able to serve w.
func (f *fleet) isOutOfProxies(w *waiter) bool {
	return (len(w.Exclude) > 0 || w.only != "") && !slices.ContainsFunc(f.ring(w.Selection), w.allows)
}

func (f *fleet) suits(w *waiter, p *proxy, now time.Time) bool {
	return w.allows(p) && (w.lastResort || !f.avoids(p, w.Host, now))
}

func (w *waiter) allows(p *proxy) bool {
	cooldown := p.Cooldowns[w.Host]
	return p.Available && (cooldown == "" || cooldown == reservation.TrialDue) && !slices.Contains(w.Exclude, p.UID) &&
		(w.only == "" || w.only == p.UID)
}

func (w *waiter) selects(p *proxy) bool {
	return w.pool.matches(p)
}

// owns reports whether s belongs to w's token and session. A session's slot must also have w's selector and host.
// In an outage, only the token and the session's proxy matter.
func (b *Broker) owns(w *waiter, s *Slot) bool {
	switch {
	case b.link.down:
		return s.account == w.account && (w.Session == "" || b.boundProxy(w) == s.proxy)
	case s.binding == nil:
		return s.account == w.account && w.Session == ""
	}
	current, _ := b.sessions.bindings.Get(s.binding.key)
	return current == s.binding && current.key == w.bindingKey()
}
