package slots

import (
	"cmp"
	"slices"
	"time"

	"example.com/fairlead/internal/proxies/shares"
)

// spillAfter is how long the share of a site must have been too small before requests are ordered from the API.
const spillAfter = time.Second

// throttle orders the requests that wait for the gateway's share of one site. The methods in this file require b.mu.
type throttle struct {
	// scheduled is true while a timer will serve the waiting requests. A new request must not overtake them.
	scheduled bool
	// shortSince is when requests began to wait for the share. It is zero once one did not have to.
	shortSince time.Time
	// lastServed holds, for the accounts that had to wait, the number of their latest turn.
	lastServed map[*account]int
	turns      int
}

// balance returns what the gateway may spend of a limited host, and the host's throttle if it has one.
func (b *Broker) balance(host string, now time.Time) (shares.Balance, *throttle) {
	balance := b.share.Balance(host, b.fleet.slowedTo(host), b.link.down, now)
	t, _ := b.throttles.Get(balance.Site.ID)
	return balance, t
}

// exceeded is like Balance.Exceeded, but also considers the requests that are already waiting. t may be nil.
func (t *throttle) exceeded(balance shares.Balance, now time.Time) string {
	limit := balance.Exceeded(now)
	if limit == "" && t != nil && t.scheduled {
		return shares.LimitPerMinute
	}
	return limit
}

// admits reports whether the limits of w's host allow the gateway to send it through p now.
func (b *Broker) admits(w *waiter, p *proxy, now time.Time) bool {
	if !b.fleet.limited(w.Host) {
		return true
	}
	balance, t := b.balance(w.Host, now)
	return balance.Usable && t.exceeded(balance, now) == "" && balance.AllowsOn(p.UID)
}

// spend counts w's use of s against the limits of its host. endUse ends it.
func (b *Broker) spend(w *waiter, s *Slot, now time.Time) {
	balance, t := b.balance(w.Host, now)
	s.site = balance.Site
	s.site.Begin(s.fromShare, now)
	if !s.fromShare {
		return
	}
	balance.Spend(s.Proxy.UID, now)
	switch {
	case t == nil:
	case w.throttle == nil:
		t.shortSince = time.Time{}
	default:
		t.turns++
		t.lastServed = with(t.lastServed, w.account, t.turns)
	}
}

// endUse frees a slot after a request or tunnel.
func (b *Broker) endUse(s *Slot, now time.Time) {
	site := s.site
	s.site = nil
	b.offer(s, now)
	if !s.fromShare {
		b.orderSpare(s, now)
	}
	if site == nil {
		return
	}
	site.End(s.fromShare)
	if t, _ := b.throttles.Get(site.ID); t != nil && !t.shortSince.IsZero() && !t.scheduled {
		b.serveThrottled(t, now)
	}
}

// awaitShare makes w wait for the gateway's share of its site.
func (b *Broker) awaitShare(w *waiter, balance shares.Balance, t *throttle, now time.Time) {
	if t == nil {
		t = &throttle{}
		b.throttles.Set(balance.Site.ID, t)
	}
	w.throttle = t
	if t.shortSince.IsZero() {
		t.shortSince = now
	}
	if t.scheduled || !now.Before(balance.Next) {
		return
	}
	t.scheduled = true
	time.AfterFunc(min(balance.Next.Sub(now), retryPause), func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		t.scheduled = false
		b.serveThrottled(t, b.clock.Now())
	})
}

// serveThrottled advances the requests that wait for a site. The tokens take turns, so that none gains from more
// connections.
func (b *Broker) serveThrottled(t *throttle, now time.Time) {
	var waiting []*waiter
	for _, w := range b.waiters {
		if w.throttle == t {
			waiting = append(waiting, w)
		}
	}
	for len(waiting) > 0 && !t.scheduled {
		next := slices.MinFunc(waiting, func(v, w *waiter) int { return cmp.Compare(t.lastServed[v.account], t.lastServed[w.account]) })
		waiting = slices.DeleteFunc(waiting, func(w *waiter) bool { return w == next })
		b.advance(next, now)
		if balance, _ := b.balance(next.Host, now); !balance.Usable || balance.Exceeded(now) == shares.LimitConcurrent {
			return
		}
	}
}

// with sets an entry of a map that may be nil, and returns the map.
func with[K comparable, V any](m map[K]V, key K, value V) map[K]V {
	if m == nil {
		m = map[K]V{}
	}
	m[key] = value
	return m
}
