package slots

import (
	"cmp"
	"slices"
	"time"

	"example.com/fairlead/internal/pkg/hostname"
	"example.com/fairlead/internal/pkg/reservation"
)

const (
	// minLocalRate, per minute, is the lowest limit whose share is spent while the API is available. The requests of
	// two gateways can coincide, which a site that expects long pauses would notice.
	minLocalRate = 60
	// spillAfter is how long the share of a site must have been too small before requests are ordered from the API.
	spillAfter = time.Second
	// catchUp is how late a turn may be taken without delaying the following ones, because timers fire late.
	catchUp = 10 * time.Millisecond
)

// allowance tracks the gateway's use of one site's limits. The methods in this file require b.mu.
type allowance struct {
	name  string
	id    reservation.SiteID
	limit reservation.Limit
	// next is the earliest time of the next request, and used the time of the latest.
	next, used time.Time
	// open counts the requests in progress, and local those of them that the share paid for.
	open, local int
	// byProxy holds the times of the share's recent requests by proxy UID, if there is a limit per proxy.
	byProxy map[string][]time.Time
	// spent counts the share's requests. The API knows of the first `reported`.
	spent, reported int

	// queued is true while a timer will serve the waiting requests. A new request must not overtake them.
	queued bool
	// shortSince is when requests began to wait for the share. It is zero once one did not have to.
	shortSince time.Time
	// lastServed holds, for the accounts that had to wait, the value of spent after their latest request.
	lastServed map[*account]int
}

// terms is what the gateway may spend of a site now.
type terms struct {
	*allowance
	// from is the earliest time of the next request, and interval the pause after it.
	from     time.Time
	interval time.Duration
	// free is how many more requests may be in progress, and perProxy how many each proxy may have in the window.
	free, perProxy float64
}

// termsFor returns the terms for a limited host. ok is false if only the API can grant its requests.
func (b *Broker) termsFor(host string, now time.Time) (t terms, ok bool) {
	a, s := b.allowanceOf(host), &b.share
	limit, slowed := b.fleet.pacedRate(host, a.limit.PerMinute)
	rate, recalled := s.fraction.Of(limit), s.recalled[a.id]
	t = terms{allowance: a, from: a.next, free: s.fraction.Of(a.limit.Concurrent), perProxy: s.fraction.Of(a.limit.PerProxy)}
	if min(rate, t.free, t.perProxy) < 1 || now.After(s.until) {
		return t, false
	}
	t.interval, t.free = time.Duration(float64(time.Minute)/rate), t.free-float64(a.local)
	if !recalled && !slowed && limit >= minLocalRate {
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
	pause := t.interval
	if s.recalled[t.id] && t.limit.PerProxy < reservation.Unlimited {
		pause = reservation.UsageWindow
	}
	t.from = later(t.from, until.Add(pause))
	if s.recalled[t.id] && t.limit.Concurrent < reservation.Unlimited {
		t.free = 0
		if s.kept[t.id] {
			t.free = float64(1 - t.open)
		}
	}
}

func (b *Broker) allowanceOf(host string) *allowance {
	limit, found := hostname.Match(b.fleet.limits, host)
	if !found && b.fleet.limits != nil { // a slowdown without a budget; an older API sends no limits at all
		limit = reservation.Limit{PerMinute: reservation.Unlimited, PerProxy: reservation.Unlimited, Concurrent: reservation.Unlimited}
	}
	name := cmp.Or(limit.Site, host)
	a := b.allowances[name]
	if a == nil {
		a = &allowance{name: name, id: reservation.IDOf(name)}
		b.allowances[name] = a
	}
	a.limit = limit
	return a
}

// exceeded names the limit that keeps a request from being sent now, on any proxy, or returns "".
func (t terms) exceeded(now time.Time) string {
	switch {
	case t.free < 1:
		return "maxConcurrent"
	case t.limit.PerProxy < reservation.Unlimited && t.from.Sub(now) > t.interval:
		return "perProxyPerMinute"
	case t.queued || now.Before(t.from):
		return "perMinute"
	}
	return ""
}

func (t terms) allowsOn(p *proxy) bool { return float64(len(t.byProxy[p.UID])) < t.perProxy }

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
		a.next = later(a.next, now.Add(t.interval))
		return
	}
	if now.Sub(a.next) > catchUp {
		a.next = now
	}
	a.next = a.next.Add(t.interval)
	a.local++
	a.spent++
	if a.limit.PerProxy < reservation.Unlimited {
		a.byProxy = with(a.byProxy, s.Proxy.UID, append(a.byProxy[s.Proxy.UID], now))
	}
	if w.throttledBy == nil {
		a.shortSince = time.Time{}
	} else {
		a.lastServed = with(a.lastServed, w.account, a.spent)
	}
}

// endUse frees a slot after a request or tunnel.
func (b *Broker) endUse(s *Slot, now time.Time) {
	a := s.allowance
	s.allowance = nil
	b.offer(s, now)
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
		if t, ok := b.termsFor(next.Host, now); !ok || t.free < 1 {
			return
		}
	}
}

// expire forgets the requests that no longer count, and reports whether the whole allowance can be forgotten.
func (a *allowance) expire(now time.Time) bool {
	for uid, times := range a.byProxy {
		a.byProxy[uid] = slices.DeleteFunc(times, func(at time.Time) bool { return now.Sub(at) > reservation.UsageWindow })
		if len(a.byProxy[uid]) == 0 {
			delete(a.byProxy, uid)
		}
	}
	retention := reservation.StandbyAfter
	if a.limit.Concurrent < reservation.Unlimited {
		retention = keepFor
	}
	return a.open+len(a.byProxy) == 0 && !a.queued && now.Sub(a.next) > retention
}

// fits reports whether the share's recent requests are within a fraction of the limits.
func (a *allowance) fits(fraction reservation.Share) bool {
	for _, times := range a.byProxy {
		if float64(len(times)) > fraction.Of(a.limit.PerProxy) {
			return false
		}
	}
	return a.limit.Concurrent >= reservation.Unlimited || float64(a.local) <= fraction.Of(a.limit.Concurrent)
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
