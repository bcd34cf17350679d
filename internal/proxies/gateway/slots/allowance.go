package slots

import (
	"cmp"
	"slices"
	"time"

	"example.com/fairlead/internal/proxies/hostname"
	"example.com/fairlead/internal/proxies/reservation"
)

const (
	// spillAfter is how long the share of a site must have been too small before requests are ordered from the API.
	spillAfter = time.Second
	// catchUp is how late a turn may be taken without delaying the following ones, because timers fire late.
	catchUp = 10 * time.Millisecond
)

// allowance tracks the gateway's use of one site's limits. The methods in this file require b.mu.
type allowance struct {
	id    reservation.SiteID
	limit reservation.Limit
	// next is the earliest time of the share's next request, at the given rate. used is the time of the latest
	// request of any kind.
	next, used time.Time
	rate       float64
	// open counts the requests in progress, and local those of them that the share paid for.
	open, local int
	// byProxy holds the times of the share's recent requests by proxy UID, if there is a limit per proxy.
	byProxy map[string][]time.Time

	// queued is true while a timer will serve the waiting requests. A new request must not overtake them.
	queued bool
	// shortSince is when requests began to wait for the share. It is zero once one did not have to.
	shortSince time.Time
	// lastServed holds, for the accounts that had to wait, the number of their latest turn.
	lastServed map[*account]int
	turns      int
}

// terms is what the gateway may spend of a site now.
type terms struct {
	*allowance
	// own is the gateway's amount of the limits, less the requests in progress.
	own reservation.Limit
	// from is the earliest time of the next request.
	from time.Time
}

// termsFor returns the terms for a limited host. ok is false if only the API can grant its requests.
func (b *Broker) termsFor(host string, now time.Time) (t terms, ok bool) {
	a, s := b.allowanceOf(host), &b.share
	limit, slowed := b.fleet.paced(host, a.limit)
	t = terms{allowance: a, own: s.Share.Of(limit), from: a.next}
	if t.own.PerMinute == 0 || now.After(s.until) {
		return t, false
	}
	t.own.Concurrent -= float64(a.local)
	_, recalled := s.Recalled[a.id]
	if !recalled && !slowed && limit.PerMinute >= reservation.MinLocalRate {
		return t, true
	}
	standby := s.received.Add(reservation.StandbyAfter)
	if recalled || slowed {
		t.afterRecall(s, standby)
	}
	return t, b.down && now.After(standby)
}

// afterRecall adapts the terms to a site whose whole limits the API may have been spending until the given time.
func (t *terms) afterRecall(s *share, until time.Time) {
	pause := interval(t.own.PerMinute)
	kept, recalled := s.Recalled[t.id]
	if recalled && t.limit.PerProxy < reservation.Unlimited {
		pause = max(pause, reservation.UsageWindow)
	}
	t.from = later(t.from, until.Add(pause))
	if recalled && t.limit.Concurrent < reservation.Unlimited {
		t.own.Concurrent = 0
		if kept {
			t.own.Concurrent = float64(1 - t.open)
		}
	}
}

// interval returns the spacing of requests at a rate per minute, up to a day.
func interval(perMinute float64) time.Duration {
	return time.Duration(min(float64(time.Minute)/perMinute, float64(24*time.Hour)))
}

func (b *Broker) allowanceOf(host string) *allowance {
	limit, found := hostname.Match(b.fleet.limits, host)
	if !found && b.fleet.limits != nil { // a slowdown without a budget; an older API sends no limits at all
		limit = reservation.Limit{PerMinute: reservation.Unlimited, PerProxy: reservation.Unlimited, Concurrent: reservation.Unlimited}
	}
	name := cmp.Or(limit.Site, host)
	a := b.allowances[name]
	if a == nil {
		a = &allowance{id: reservation.IDOf(name)}
		b.allowances[name] = a
	}
	a.limit = limit
	return a
}

// exceeded names the limit that keeps a request from being sent now, on any proxy, or returns "".
func (t terms) exceeded(now time.Time) string {
	switch {
	case t.own.Concurrent < 1:
		return "maxConcurrent"
	case t.limit.PerProxy < reservation.Unlimited && t.from.Sub(now) > interval(t.own.PerMinute):
		return "perProxyPerMinute"
	case t.queued || now.Before(t.from):
		return "perMinute"
	}
	return ""
}

func (t terms) allowsOn(p *proxy) bool { return float64(len(t.byProxy[p.UID])) < t.own.PerProxy }

// admits reports whether the limits of w's host allow the gateway to send it through p now.
func (b *Broker) admits(w *waiter, p *proxy, now time.Time) bool {
	if !b.fleet.limited(w.Host) {
		return true
	}
	t, ok := b.termsFor(w.Host, now)
	return ok && t.exceeded(now) == "" && t.allowsOn(p)
}

// spend counts w's use of s against the limits of its host. endUse ends it.
func (b *Broker) spend(w *waiter, s *Slot, now time.Time) {
	t, _ := b.termsFor(w.Host, now)
	a := t.allowance
	s.allowance, a.used = a, now
	a.open++
	if s.counted {
		return
	}
	if now.Sub(a.next) > catchUp {
		a.next = now
	}
	a.next, a.rate = a.next.Add(interval(t.own.PerMinute)), t.own.PerMinute
	a.local++
	if a.limit.PerProxy < reservation.Unlimited {
		a.byProxy = with(a.byProxy, s.Proxy.UID, append(a.byProxy[s.Proxy.UID], now))
	}
	if w.throttledBy == nil {
		a.shortSince = time.Time{}
	} else {
		a.turns++
		a.lastServed = with(a.lastServed, w.account, a.turns)
	}
}

// endUse frees a slot after a request or tunnel.
func (b *Broker) endUse(s *Slot, now time.Time) {
	a := s.allowance
	s.allowance = nil
	b.offer(s, now)
	if s.counted {
		b.orderSpare(s, now)
	}
	if a == nil {
		return
	}
	a.open--
	if !s.counted {
		a.local--
	}
	if !a.shortSince.IsZero() && !a.queued {
		b.serveSite(a, now)
	}
}

// throttle makes w wait for the gateway's share of its site.
func (b *Broker) throttle(w *waiter, t terms, now time.Time) {
	a := t.allowance
	w.throttledBy = a
	if a.shortSince.IsZero() {
		a.shortSince = time.Now()
	}
	if a.queued || !now.Before(t.from) {
		return
	}
	a.queued = true
	time.AfterFunc(min(t.from.Sub(now), retryPause), func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		a.queued = false
		b.serveSite(a, b.options.Clock.Now())
	})
}

// serveSite advances the requests that wait for a site. The tokens take turns, so that none gains from more connections.
func (b *Broker) serveSite(a *allowance, now time.Time) {
	var waiting []*waiter
	for _, w := range b.waiters {
		if w.throttledBy == a {
			waiting = append(waiting, w)
		}
	}
	for len(waiting) > 0 && !a.queued {
		next := slices.MinFunc(waiting, func(v, w *waiter) int { return cmp.Compare(a.lastServed[v.account], a.lastServed[w.account]) })
		waiting = slices.DeleteFunc(waiting, func(w *waiter) bool { return w == next })
		b.advance(next, now)
		if t, ok := b.termsFor(next.Host, now); !ok || t.own.Concurrent < 1 {
			return
		}
	}
}

// occupied returns the amount of the site's limits that the share's requests occupy at the given time. It forgets the
// requests that no longer count.
func (a *allowance) occupied(now time.Time) reservation.Limit {
	amount := reservation.Limit{Concurrent: float64(a.local)}
	if now.Before(a.next) {
		amount.PerMinute = a.rate
	}
	for uid, times := range a.byProxy {
		a.byProxy[uid] = slices.DeleteFunc(times, func(at time.Time) bool { return now.Sub(at) > reservation.UsageWindow })
		amount.PerProxy = max(amount.PerProxy, float64(len(a.byProxy[uid])))
	}
	return amount
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// with sets an entry of a map that may be nil, and returns the map.
func with[K comparable, V any](m map[K]V, key K, value V) map[K]V {
	if m == nil {
		m = map[K]V{}
	}
	m[key] = value
	return m
}
