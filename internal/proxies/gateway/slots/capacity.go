package slots

import (
	"cmp"
	"slices"
	"time"
)

// Saturated records that the proxy of s has refused a connection because it has too many. Requests then queue for those
// that it accepts. It returns false if the proxy accepts none, so that r had better use another.
func (b *Broker) Saturated(r Request, s *Slot) bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	p := s.proxy
	others := p.load() - p.ordering - 1
	r.Selection = s.account.confine(r.Selection)
	r.Exclude = append(slices.Clone(r.Exclude), p.UID)

	if others < 1 && !b.fleet.isOutOfProxies(&waiter{Request: r}) {
		return false
	}

	// Some vendors throttle a single host. The capacity binds the others only once a second one is refused.
	if !p.capacity.Active() {
		p.capacityHost = r.Host
	} else if p.capacityHost != r.Host {
		p.capacityHost = ""
	}

	accepted := min(float64(max(others, 1)), p.capacity.Value())
	p.capacity = p.capacity.Measured(accepted, accepted, 0)
	p.capacityUsed = b.clock.Now()
	b.fleet.slowUntil = p.capacityUsed.Add(slowFor)

	return true
}

// The methods below require b.mu.

// saturated reports whether the proxy would refuse a connection to a host beside the given number.
func (p *proxy) saturated(host string, load int) bool {
	return p.capacity.Active() && !p.capacity.Admits(load) && cmp.Or(p.capacityHost, host) == host
}

// canTakeRequest reports whether the proxy can probably take another request at once.
func (p *proxy) canTakeRequest(host string, now time.Time) bool {
	return (len(p.idle) > 0 || p.hasCapacity(now)) && !p.saturated(host, p.load())
}

// useCapacity lets a learned capacity grow while it is used up.
func (p *proxy) useCapacity(now time.Time) {
	if p.saturated(p.capacityHost, p.load()) {
		p.capacity = p.capacity.Aged(now.Sub(p.capacityUsed))
	}

	p.capacityUsed = now
}

// outranked reports whether a request of another token waits for capacity on p, and that token holds fewer slots than
// a does with `held`.
func (b *Broker) outranked(a *account, held int, p *proxy, now time.Time) bool {
	if len(b.accounts) < 2 || b.link.down {
		return false
	}

	return slices.ContainsFunc(b.waiters, func(w *waiter) bool {
		return w.full && w.account != a && len(w.account.slots) < held && b.fleet.suits(w, p, now) && w.selects(p)
	})
}

// mustYield reports whether w must leave the next free place to other tokens, on every proxy that it could use.
func (b *Broker) mustYield(w *waiter, now time.Time) bool {
	return w.full && len(b.accounts) > 1 && !slices.ContainsFunc(b.fleet.ring(w.pool), func(p *proxy) bool {
		return w.allows(p) && !b.outranked(w.account, len(w.account.slots), p, now)
	})
}
