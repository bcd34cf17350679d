package lease

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"example.com/fairlead/internal/proxies/attributes"
)

// fire grants leases to the queued requests until a limit is reached, or none of them finds a proxy.
func (s *site) fire(e *Engine, now instant) {
	for !s.turn.pending() && (float64(s.active) < s.limits.concurrent || s.fromGateways > 0) && len(s.requests) > 0 {
		if !s.serveNext(now) {
			// The requests may now lack only capacity, which a gateway can release.
			e.demandChanged()
			break
		}
	}
	s.dropIfUnused()
}

// open reports whether the site allows another grant for w, in addition to n that are reserved.
func (s *site) open(w *waiter, n int) bool {
	if s.turn.pending() {
		return false
	}
	available := s.available(w.req.Gateway, nil)
	return available.perMinute > 0 && (w.tunnel != nil || float64(s.active+n) < available.concurrent)
}

// serveNext finishes the first request, in fair order, for which there is a proxy.
func (s *site) serveNext(now instant) (served bool) {
	type kind struct {
		lane            laneKey
		class           *class
		target, gateway string
	}
	failed := map[kind]bool{}
	for _, w := range slices.SortedFunc(maps.Keys(s.requests), s.fairOrder) {
		if w.tunnel != nil {
			s.engine.tryTurn(w, now)
		}
		if w.done {
			return true
		}
		k := kind{w.laneKey(), w.class, w.req.Target, w.req.Gateway}
		interchangeable := w.req.Session == "" && w.count == 1
		if w.queue == nil || interchangeable && failed[k] {
			continue
		}
		s.engine.serveQueued(w, now)
		if w.done {
			return true
		}
		failed[k] = failed[k] || interchangeable
	}
	return false
}

// fairOrder lets the clients take turns. Priority and age order only the requests of one client, so that no client
// gets a larger share of a site by sending more requests.
func (s *site) fairOrder(a, b *waiter) int {
	return cmp.Or(
		cmp.Compare(s.lastGrant[a.client], s.lastGrant[b.client]),
		cmp.Compare(a.virtualArrival(), b.virtualArrival()),
		cmp.Compare(a.number, b.number),
	)
}

// virtualArrival orders requests like waiter.rank: each level of priority is worth ageStep of waiting.
func (w *waiter) virtualArrival() instant {
	return w.since - w.req.Waited - time.Duration(w.req.Priority)*ageStep
}

// serveQueued grants the queued request w, if it can be granted now.
func (e *Engine) serveQueued(w *waiter, now instant) {
	switch {
	case w.req.Session != "":
		e.requeue(w, now)
	case w.class.waiting.reserving == w:
		e.fillReserving(w, now)
	case w.count > 1:
		e.tryBatch(w, now)
	default:
		if p := e.pick(w); p != nil {
			e.grant(w, []*proxy{p}, now)
		}
	}
}

// paused reports whether the limits of w's target allow no grant now, on any proxy.
func (w *waiter) paused() bool { return w.site != nil && !w.site.open(w, len(w.reserved)) }

// throttled reports whether the pace of w's target holds w back, rather than a limit of one proxy. w.site must be set.
func (w *waiter) throttled() bool {
	value, namesPool := w.req.Selector["pool"]
	_, pool := attributes.Split("pool", value)
	applies := func(s *slowdown) bool { return !namesPool || s.coversPool(pool) }

	return w.paused() || slices.ContainsFunc(w.site.engine.slowdowns[w.req.Target], applies)
}

// limited reports whether the limits of w's target forbid a grant on p now.
func (w *waiter) limited(p *proxy) bool {
	return w.site != nil && (w.exhausted(p) || w.site.spacingOn(p, w.site.engine.now()) > 0)
}

// exhausted is like limited, but disregards the short wait for the next turn on p.
func (w *waiter) exhausted(p *proxy) bool {
	s := w.site
	if s == nil {
		return false
	}
	slow := s.engine.slowdownFor(w.req.Target, p, w.req.Reservation)
	return w.paused() || slow != nil && slow.turn.pending() || s.remaining(p) <= 0
}

// limitError returns the limit that keeps w from being granted, or nil. If no proxy is usable for the target, it
// also returns nil, because a NoMatchError then explains more.
func (e *Engine) limitError(w *waiter, now instant) *BudgetError {
	s := w.site
	if s == nil {
		return nil
	}
	delays, slowed, usable := e.proxyDelays(w, now)
	err := &BudgetError{Target: w.req.Target, RetryAfter: budgetWindow}
	switch n := min(w.minCount, len(delays)); {
	case !usable:
		return nil
	case n < w.minCount:
		err.MaxBatch = n
		return err
	case slowed.delay(now) > 0:
		err.Limit = limitSlowdown
		err.RetryAfter = max(slowed.delay(now), delays[n-1])
		err.Pool = slowed.pool
		err.Asked = slowed.asked
		err.Paused = slowed.isPause()
	case delays[n-1] > 0:
		err.RetryAfter = delays[n-1]
	case s.turn.next > now || s.available("", nil).perMinute == 0:
		err.Limit, err.RetryAfter = limitPerMinute, s.turn.next-now
	case !s.open(w, w.minCount-1):
		err.Limit, err.RetryAfter = limitConcurrent, 0
	default:
		return nil
	}
	err.RetryAfter = max(err.RetryAfter, time.Second)
	return err
}

// proxyDelays returns, in order, how long the limit per proxy delays each of the next grants that w could get. It
// also returns the slowdown, if any, of the proxy that opens first, and whether any proxy is usable for the target.
func (e *Engine) proxyDelays(w *waiter, now instant) (delays []time.Duration, slowed *slowdown, usable bool) {
	for p := range e.fleet.matching(w.req.Selector) {
		if !w.usable(p) || w.bound != nil && w.bound != p {
			continue
		}

		if own := e.slowdownFor(w.req.Target, p, w.req.Reservation); !usable || own.delay(now) < slowed.delay(now) {
			slowed = own
		}

		usable = true

		if len(delays) == 0 || !math.IsInf(w.site.limits.perProxy, 1) {
			delays = w.site.appendDelays(delays, p, w.minCount, now)
		}
	}
	slices.Sort(delays)
	return delays, slowed, usable
}

// waitIsTooShort reports whether the limits of w's target are known to outlast its wait. A gateway's request is
// always queued, because the gateway repeats it for as long as its client waits.
func (e *Engine) waitIsTooShort(w *waiter, now instant) bool {
	if w.req.Reservation || w.site != nil && w.site.awaitsGateways() {
		return false
	}
	err := e.limitError(w, now)
	return err != nil && (err.MaxBatch > 0 || err.Limit != limitSlowdown && err.RetryAfter > w.req.Wait)
}
