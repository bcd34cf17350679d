package slots

import (
	"slices"
	"time"

	"example.com/fairlead/internal/proxies/pacing/shares"
)

// hungCost multiplies the cost of a proxy that seems hung, so that any other with capacity costs less.
const hungCost = 1 << 20

// SuspectHung makes new requests prefer other proxies than that of s, whose request is overdue. The site may just be
// slow, so the proxy is not blamed, and still gets the requests that would otherwise wait. The suspicion ends when
// any request on that proxy does, so the caller must repeat the call while it waits.
func (b *Broker) SuspectHung(s *Slot) {
	b.mu.Lock()
	defer b.mu.Unlock()

	s.proxy.delivery.seemsHung = true
	b.fleet.slowUntil = b.clock.Now().Add(slowFor)
}

// Delivered records that the proxy of s has just delivered data. It is safe for concurrent use.
func (s *Slot) Delivered() { s.proxy.lastDelivered.Store(time.Now().UnixNano()) }

// IsDead reports whether the proxy of s is unhealthy, and has delivered nothing to this gateway for the given time.
func (b *Broker) IsDead(s *Slot, silence time.Duration) bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	return s.proxy.Unhealthy && time.Since(time.Unix(0, s.proxy.lastDelivered.Load())) >= silence
}

// hungProxies returns the UIDs of the proxies that the API should not choose for w, because they seem hung and another
// is free. It requires b.mu.
func (b *Broker) hungProxies(w *waiter, now time.Time) (uids []string) {
	if w.Session != "" || w.only != "" || now.After(b.fleet.slowUntil) || b.othersWereBusy(w, now) {
		return nil
	}

	ring := b.fleet.ring(w.pool)
	isFree := func(p *proxy) bool {
		return !p.delivery.seemsHung && b.fleet.suits(w, p, now) && p.canTakeRequest(w.Host, now)
	}

	if !slices.ContainsFunc(ring, isFree) {
		return nil
	}

	for _, p := range ring {
		if p.delivery.seemsHung && len(uids) < maxExcluded {
			uids = append(uids, p.UID)
		}
	}

	return uids
}

// othersWereBusy reports whether the API has refused w for a reason that one more proxy may cure. Only the API sees the
// leases and turns of other clients.
func (b *Broker) othersWereBusy(w *waiter, now time.Time) bool {
	return w.refused != nil && (w.refused.Code != codeBudget || b.limitsEachProxy(w.Host, now))
}

func (b *Broker) limitsEachProxy(host string, now time.Time) bool {
	g := b.gateOf(host, now)

	return g.limited && g.balance.Site.Limit.PerProxy < shares.Unlimited
}
