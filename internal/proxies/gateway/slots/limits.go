package slots

import (
	"slices"
	"time"

	"example.com/fairlead/internal/proxies/reservation"
	"example.com/fairlead/internal/proxies/shares"
)

// A host is limited if it has a budget or is slowed down. Each request to it is paid from the gateway's share, or else
// granted by the API, which then also chooses the proxy. The methods in this file require b.mu.

func (f *fleet) limited(host string) bool { return f.rulesOf(host).Budgeted || f.paces[host] != nil }

// slowedTo returns the lowest rate per minute of a host's slowdowns, or shares.Unlimited if it has none.
func (f *fleet) slowedTo(host string) float64 {
	perMinute := shares.Unlimited
	for _, t := range f.paces[host] {
		perMinute = min(perMinute, t.PerMinute)
	}
	return perMinute
}

// setPaces applies the paces of an update. A snapshot replaces those of its namespaces.
func (f *fleet) setPaces(u reservation.Update) {
	if u.Snapshot {
		for host, paces := range f.paces {
			for namespace := range paces {
				if u.Namespaces.Has(namespace) {
					f.setPace(reservation.TargetPace{Host: host, Namespace: namespace})
				}
			}
		}
	}
	for _, t := range u.Paces {
		f.setPace(t)
	}
}

func (f *fleet) setPace(t reservation.TargetPace) {
	if f.paces[t.Host] == nil {
		f.paces[t.Host] = map[string]reservation.TargetPace{}
	}
	f.paces[t.Host][t.Namespace] = t
	if t.Pace == reservation.FullSpeed {
		delete(f.paces[t.Host], t.Namespace)
	}
	if len(f.paces[t.Host]) == 0 {
		delete(f.paces, t.Host)
	}
}

// checkLimits reports whether the gateway's share allows a request to a limited host now. If not, it makes w wait for
// the share, or orders the request from the API.
func (b *Broker) checkLimits(w *waiter, now time.Time) bool {
	balance, t := b.balance(w.Host, now)
	if balance.Usable {
		w.exceeded = t.exceeded(balance, now)
		if w.exceeded == "" && b.exhaustsProxies(w, balance) {
			w.exceeded = shares.LimitPerProxy
		}
		if w.exceeded == "" {
			return true
		}
		b.awaitShare(w, balance, t, now)
	}
	// An idle tunnel to any host of the site counts against maxConcurrent, here and at the API.
	if w.exceeded == shares.LimitConcurrent || w.refused != nil && b.fleet.rulesOf(w.Host).Concurrent {
		b.tunnels.evict(func(s *Slot) bool { return s.site == balance.Site || s.hold.request.Host == w.Host }, now)
	}
	switch {
	case !b.link.down && (!balance.Usable || w.Hurry || now.Sub(w.throttle.shortSince) > spillAfter):
		b.awaitTurn(w, now)
	case w.Hurry:
		b.deliver(w, nil, ErrNoOther)
	}
	return false
}

// exhaustsProxies reports whether the share of the limit per proxy is spent on every proxy that w could use.
func (b *Broker) exhaustsProxies(w *waiter, balance shares.Balance) bool {
	if !balance.LimitsProxies() {
		return false
	}
	if p := b.boundProxy(w); p != nil {
		return !balance.AllowsOn(p.UID)
	}
	return !slices.ContainsFunc(b.fleet.ring(w.pool), func(p *proxy) bool { return w.allows(p) && balance.AllowsOn(p.UID) })
}

// awaitTurn takes the next step for a request that the API must grant. The request keeps an order queued at the API
// until it is granted or its wait ends.
func (b *Broker) awaitTurn(w *waiter, now time.Time) {
	if w.order == notOrdered && b.fleet.isOutOfProxies(w) {
		b.deliver(w, nil, ErrNoOther)
		return
	}
	if w.mayOrder(now) {
		w.account.freeCapacity(nil, now)
		// Options that match no proxy are refused at once, so the first order for those does not queue.
		b.order(w, nil, !w.Hurry && (w.refused != nil || len(b.fleet.ring(w.Selection)) > 0), false)
	}
}

// orderSpare replaces the slot of a request that the API counted, which cannot be reused. A crawl of such requests
// would otherwise hold no slot when an outage begins.
func (b *Broker) orderSpare(s *Slot, now time.Time) {
	if p := s.proxy; s.spare(now) && p.Available && p.ordering == 0 && !p.wanted && !b.link.down {
		request := Request{Selection: &Selection{}, only: p.UID}
		b.order(&waiter{Request: request, account: s.account, finished: true}, p, false, true)
	}
}

// excluded returns the UIDs of the proxies that the API must not choose for a request. They are the
// proxies that were tried, and those that recently failed, unless no other is left.
func (f *fleet) excluded(w *waiter, now time.Time) []string {
	if w.Session != "" || now.After(f.avoidingUntil) {
		return w.Exclude
	}
	excluded, others := slices.Clone(w.Exclude), false
	for _, p := range f.ring(w.Selection) {
		switch {
		case !w.allows(p):
		case !f.avoids(p, w.Host, now):
			others = true
		case len(excluded) < maxExcluded:
			excluded = append(excluded, p.UID)
		}
	}
	if !others {
		return w.Exclude
	}
	return excluded
}

// maxExcluded keeps an order small.
const maxExcluded = 64

// passOn gives a new slot to another request for the same host, because its own request has ended. The slot may
// stand for a turn at a limited host, which would be lost otherwise.
func (b *Broker) passOn(s *Slot, host string, now time.Time) {
	for _, w := range b.waiters[:min(len(b.waiters), maxOffers)] {
		if w.Host == host && !s.fromShare && b.owns(w, s) && w.allows(s.proxy) && w.selects(s.proxy) {
			b.deliver(w, s, nil)
			return
		}
	}
	b.offer(s, now)
}
