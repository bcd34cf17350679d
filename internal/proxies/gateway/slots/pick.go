package slots

import (
	"slices"
	"time"

	"example.com/fairlead/internal/proxies/reservation"
)

const (
	// A pick compares at most maxCompared proxies that are not slow, and maxVisited in all, once it has found one.
	maxCompared = 4
	maxVisited  = 64
	// A proxy is backed up if it has backedUp times the load of one that is only waiting for its turn.
	backedUp = 4
)

// choice is the result of Broker.pick.
type choice struct {
	// proxy is nil if no proxy can take the request now. slot is an idle slot on it, or nil if one must be ordered.
	proxy *proxy
	slot  *Slot
	cost  float64
	// busy is true if some proxy could serve the request when it has capacity.
	busy bool
	// saturated is true if some proxy could, but for the connections that its vendor allows.
	saturated bool
	// due is the earliest turn among the proxies that have to wait for one, or zero.
	due time.Time
	// leastLoad is the lowest load among those proxies, including the request.
	leastLoad int
}

// pick chooses a proxy for request w. It goes through the proxies that match w's selector in round-robin order, and
// takes the first that has capacity, unless a later one would finish the request much sooner.
//
// mayOrder is true if the caller may order a new slot from the API. Otherwise only an idle slot counts as capacity.
func (b *Broker) pick(w *waiter, g *gate, mayOrder bool, now time.Time) (c choice) {
	if w.Session != "" || w.only != "" {
		if p := b.boundProxy(w); p != nil && b.fleet.suits(w, p, now) {
			b.consider(&c, w, p, g, mayOrder, now)
		}
		return c
	}
	ring, key := b.fleet.ring(w.pool), turnKey{w.pool.key, w.Host}
	start, isNew := b.fleet.turn(ring, key)
	w.fastest = 0
	for i, compared := 0, 0; i < len(ring); i++ {
		// No cost is below 1, so a choice within the tolerance of that is final.
		if c.proxy != nil && (c.cost <= tolerance || compared >= maxCompared || i >= maxVisited) {
			break
		}
		p := ring[(start+i)%len(ring)]
		if !b.fleet.suits(w, p, now) {
			continue
		}
		b.fleet.noteStall(p, w.Host, now)
		slowness := p.slowness(now)
		if w.fastest == 0 || slowness < w.fastest {
			w.fastest = slowness
		}

		if slowness <= tolerance && !p.delivery.seemsHung && c.proxy != nil {
			compared++
		}
		b.consider(&c, w, p, g, mayOrder, now)
	}
	if c.proxy == nil {
		return c
	}
	if c.overloaded(w, now) || w.prefersWaiting(c.proxy, c.proxy.load(), now) {
		return choice{busy: c.busy || c.due.IsZero(), due: c.due}
	}
	b.fleet.takeTurn(c.proxy, key, isNew)
	return c
}

// overloaded reports whether the chosen proxy is backed up. One that has finished nothing yet is not known to be slow,
// and would get every request that the others cannot take.
func (c *choice) overloaded(w *waiter, now time.Time) bool {
	return c.leastLoad > 0 && c.proxy.load() >= backedUp*c.leastLoad && w.waited(now) < w.halfWait
}

// boundProxy returns the proxy that w must use, or nil if that proxy is unknown. A request in a session must use
// the session's proxy. A request that resumes an idle tunnel must use the tunnel's proxy, which is w.only.
func (b *Broker) boundProxy(w *waiter) *proxy {
	if bound, _ := b.sessions.bindings.Get(w.bindingKey()); bound != nil {
		return bound.proxy
	}
	return b.fleet.proxies[w.only]
}

// consider makes p the choice if it can take w now, and is much better than the choice so far. A new slot can be
// ordered even on a full proxy if one of its slots is idle, because freeCapacity releases the idle slot first.
func (b *Broker) consider(c *choice, w *waiter, p *proxy, g *gate, mayOrder bool, now time.Time) {
	cost := p.costOfRequest(now)

	if c.proxy != nil {
		// A slow and busy proxy is not used yet, so any other is better, whatever its cost.
		stuck := w.prefersWaiting(c.proxy, c.proxy.load(), now)
		if w.prefersWaiting(p, p.load(), now) || !stuck && c.cost <= tolerance*cost {
			return
		}
	}

	if next := g.nextOn(p); now.Before(next) {
		if c.due.IsZero() || next.Before(c.due) {
			c.due = next
		}
		if c.leastLoad == 0 || p.load() < c.leastLoad {
			c.leastLoad = p.load() + 1
		}
		return
	}

	if p.saturated(w.Host, p.load()) {
		c.saturated = true
		return
	}
	var idle *Slot
	for _, s := range slices.Backward(p.idle) {
		if p.Cooldowns[w.Host] == "" && b.owns(w, s) && b.reusable(s, now) {
			idle = s
			break
		}
	}
	if idle == nil && (!mayOrder || !p.hasCapacity(now) && p.surplus(now) == nil) {
		c.busy = true
		return
	}
	c.proxy = p
	c.slot = idle
	c.cost = cost
}

// costOfRequest returns the relative cost of giving p one more request.
func (p *proxy) costOfRequest(now time.Time) float64 {
	cost := float64(p.load()+1) * p.slowness(now)

	// Where requests take long, a second one on a proxy that may be slow costs more than an even rotation gains.
	if p.stalled(now) {
		cost *= tolerance
	}

	if p.delivery.seemsHung {
		cost *= hungCost
	}

	return cost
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
	if !b.owns(w, s) || !b.fleet.suits(w, p, now) || p.Cooldowns[w.Host] != "" || !w.selects(p) || !w.acceptsAnySlot(now) {
		return false
	}
	g := b.gateOf(w.Host, now)

	return g.admits(w, p, now) && !p.saturated(w.Host, p.load()-p.ordering-1) && !w.prefersWaiting(p, p.load()-1, now) && !b.placedByAPI(w, &g)
}

// isOutOfProxies reports whether w is restricted by w.Exclude or w.only, and none of the remaining proxies could
// serve it. A proxy that the gateway merely avoids after a recent failure still counts as able to serve w.
func (f *fleet) isOutOfProxies(w *waiter) bool {
	return (len(w.Exclude) > 0 || w.only != "") && !slices.ContainsFunc(f.ring(w.Selection), w.allows)
}

// allFull reports whether some proxies suit w, but none of them has capacity.
func (f *fleet) allFull(w *waiter, now time.Time) (full bool) {
	for _, p := range f.ring(w.Selection) {
		if f.suits(w, p, now) {
			if len(p.idle) > 0 || p.hasCapacity(now) {
				return false
			}
			full = true
		}
	}
	return full
}

func (f *fleet) suits(w *waiter, p *proxy, now time.Time) bool {
	return w.allows(p) && (w.lastResort || !f.avoids(p, w.Host, now))
}

func (w *waiter) allows(p *proxy) bool {
	if w.Plain && p.RevealsClient {
		return false
	}

	cooldown := p.Cooldowns[w.Host]
	open := cooldown == "" || cooldown == reservation.TrialDue || cooldown == reservation.Banned && w.EarlyTrial

	return p.Available && open && !slices.Contains(w.Exclude, p.UID) && (w.only == "" || w.only == p.UID)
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
