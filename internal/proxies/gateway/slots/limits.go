package slots

import (
	"slices"
	"time"

	"example.com/fairlead/internal/proxies/pacing/shares"
)

// A host is limited if it has a budget. Each request to it is paid from the gateway's share, or else
// granted by the API, which then also chooses the proxy. The methods in this file require b.mu.

// busyTunnelRate, per minute, is about the most requests that one tunnel carries.
const busyTunnelRate = 1200

func (f *fleet) limited(host string) bool { return f.rulesOf(host).Budgeted }

// checkLimits reports whether the gateway's share allows a request to a limited host now, on some proxy. If not, it
// makes w wait.
func (b *Broker) checkLimits(w *waiter, g *gate, now time.Time) bool {
	if b.placedByAPI(w, g) {
		g.balance.Usable = false
	}
	if g.balance.Usable {
		w.exceeded = g.exceeded(w, now)
		if w.exceeded == "" {
			return true
		}
	}
	// An idle tunnel to any host of the site counts against maxConcurrent, here and at the API.
	if w.exceeded == shares.LimitConcurrent || w.refused != nil && b.fleet.rulesOf(w.Host).Concurrent {
		// It is parked on any proxy, because its silence may be a pause within a response.
		if s := b.tunnels.evictionCandidate(func(s *Slot) bool { return s.site == g.balance.Site || s.hold.request.Host == w.Host }, now); s != nil {
			s.hold.park(now)
		}
	}
	b.awaitLimits(w, g, time.Time{}, now)
	return false
}

// placedByAPI reports whether w is a tunnel whose proxy the API must choose. Tunnels on one proxy divide its limit
// between them, and only the API sees those of all gateways.
func (b *Broker) placedByAPI(w *waiter, g *gate) bool {
	return w.Tunnel && g.limited && !b.link.down && g.balance.Site.Limit.PerProxy < busyTunnelRate
}

// awaitLimits makes w wait for its turn, and also orders it from the API if the share is not enough. due is the
// earliest turn on a proxy, if w waits for that.
func (b *Broker) awaitLimits(w *waiter, g *gate, due, now time.Time) {
	if w.finished {
		return
	}
	t := b.awaitShare(w, g, due, now)
	switch spills := b.spills(g, t, now) || w.Hurry && !b.link.down; {
	case !spills && w.Hurry, spills && w.order == notOrdered && b.fleet.isOutOfProxies(w):
		b.deliver(w, nil, ErrNoOther)
	case spills && w.mayOrder(now):
		w.account.freeCapacity(nil, now)
		// Options that match no proxy are refused at once, so the first order for those does not queue.
		b.order(w, nil, !w.Hurry && (w.refused != nil || len(b.fleet.ring(w.Selection)) > 0), false)
	}
}

// awaitShare queues w until the site's next turn or, if that has come, until due.
func (b *Broker) awaitShare(w *waiter, g *gate, due, now time.Time) *throttle {
	if !g.balance.Usable {
		return b.throttleUntil(w, g, time.Time{}, now)
	}
	if !now.Before(g.balance.Next) {
		return b.throttleUntil(w, g, due, now)
	}
	t := b.throttleUntil(w, g, g.balance.Next, now)
	t.closed = true
	return t
}

// spills reports whether the requests to a limited host must also be sent to the API.
func (b *Broker) spills(g *gate, t *throttle, now time.Time) bool {
	return !b.link.down && (!g.balance.Usable || now.Sub(t.shortSince) > spillAfter)
}

// orderSpare replaces the slot of a request that the API counted, which cannot be reused. A crawl of such requests
// would otherwise hold no slot when an outage begins. The order has the request's selection, because the API wakes every
// pool that an order selects.
func (b *Broker) orderSpare(s *Slot, now time.Time) {
	if p := s.proxy; s.spare(now) && p.Available && p.ordering == 0 && !p.wanted && !b.link.down {
		request := Request{Selection: s.selection, only: p.UID}
		b.order(&waiter{Request: request, account: s.account, finished: true}, p, false, true)
	}
}

// excluded returns the UIDs of the proxies that the API must not choose for a request. They are the proxies that were
// tried. Unless no other is left, they are also those that recently failed, and the slow ones that are busy.
func (f *fleet) excluded(w *waiter, now time.Time) []string {
	if w.Session != "" || w.only != "" || now.After(f.avoidingUntil) && now.After(f.slowUntil) {
		return w.Exclude
	}
	ring := f.ring(w.Selection)
	w.fastest = 0
	for _, p := range ring {
		if f.suits(w, p, now) && (w.fastest == 0 || p.slowness(now) < w.fastest) {
			w.fastest = p.slowness(now)
		}
	}
	if w.fastest == 0 {
		return w.Exclude
	}
	// Busy tunnels hold their slots, so another tunnel would wait for them in vain.
	if w.Tunnel && w.polled && f.allFull(w, now) {
		return w.Exclude
	}
	excluded := slices.Clone(w.Exclude)
	for _, p := range ring {
		if len(excluded) < maxExcluded && w.allows(p) && (f.avoids(p, w.Host, now) || p.saturated(w.Host, p.load()) || w.prefersWaiting(p, p.load(), now)) {
			excluded = append(excluded, p.UID)
		}
	}
	return excluded
}

// maxExcluded keeps an order small.
const maxExcluded = 64

// passOn gives a new slot to another request for the same host, because its own request has ended. The slot may
// stand for a turn at a limited host, which would be lost otherwise.
func (b *Broker) passOn(s *Slot, host string, now time.Time) {
	for _, w := range b.waiters[:min(len(b.waiters), maxOffers)] {
		if b.inherits(w, s, host) {
			b.deliver(w, s, nil)
			return
		}
	}
	b.offer(s, now)
}

// inherits reports whether w can use a new slot that the API has counted against the limit of a host.
func (b *Broker) inherits(w *waiter, s *Slot, host string) bool {
	return w.Host == host && !s.fromShare && s.uses == 0 && b.owns(w, s) && w.allows(s.proxy) && w.selects(s.proxy)
}
