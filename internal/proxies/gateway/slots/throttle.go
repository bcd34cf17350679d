package slots

import (
	"cmp"
	"slices"
	"time"

	"example.com/fairlead/internal/proxies/pacing/shares"
)

// spillAfter is how long the share of a site must have been too small before requests are ordered from the API.
const spillAfter = time.Second

// throttle is the queue of the requests that wait for a turn at one site. The methods in this file require b.mu.
type throttle struct {
	// waiting may include requests that have finished.
	waiting []*waiter
	// timer serves the queue at wakeAt, unless that is zero. If closed is true, the whole site waits until then, and a
	// new request must not overtake the queue.
	timer  *time.Timer
	wakeAt time.Time
	closed bool
	// shortSince is when requests began to wait for the share. It is zero once none had to.
	shortSince time.Time
	// lastServed holds, for the accounts that had to wait, the number of their latest turn.
	lastServed map[*account]int
	turns      int
}

// gate holds what limits the requests to a host at one moment.
type gate struct {
	// balance and throttle are set only if the host is limited. throttle may be nil even then.
	limited  bool
	balance  shares.Balance
	throttle *throttle
}

func (b *Broker) gateOf(host string, now time.Time) gate {
	g := gate{limited: b.fleet.limited(host)}
	if g.limited {
		g.balance = b.share.Balance(host, b.link.down, now)
		g.throttle, _ = b.throttles.Get(g.balance.Site.ID)
	}
	return g
}

// exceeded names the limit that keeps w from spending the share now, on any proxy, or returns "".
func (g *gate) exceeded(w *waiter, now time.Time) string {
	limit := g.balance.Exceeded(now)
	if w.tunnel != nil {
		limit = g.balance.ExceededRate(now)
	}
	if limit == "" && g.throttle != nil && g.throttle.closed {
		return shares.LimitPerMinute
	}
	return limit
}

// nextOn returns the time of the share's next turn on p.
func (g *gate) nextOn(p *proxy) time.Time {
	if !g.limited {
		return time.Time{}
	}

	return g.balance.NextOn(p.UID)
}

// admits reports whether the gateway may send w through p now.
func (g *gate) admits(w *waiter, p *proxy, now time.Time) bool {
	return (!g.limited || g.balance.Usable && g.exceeded(w, now) == "") && !now.Before(g.nextOn(p))
}

// spend pays for w's request through p from the share.
func (g *gate) spend(w *waiter, p *proxy, now time.Time) {
	g.balance.Spend(p.UID, now)
	switch t := g.throttle; {
	case t == nil:
	case w.throttle != nil:
		t.turns++
		t.lastServed = with(t.lastServed, w.account, t.turns)
	case !slices.ContainsFunc(t.waiting, func(w *waiter) bool { return !w.finished }):
		t.shortSince = time.Time{}
	}
}

// endUse frees a slot after a request or tunnel.
func (b *Broker) endUse(s *Slot, now time.Time) {
	s.proxy.end(s, now)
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
	if t, _ := b.throttles.Get(site.ID); t != nil && !t.closed && site.Limit.Concurrent < shares.Unlimited {
		b.serveThrottled(t, now)
	}
}

// throttleUntil queues w for a turn, and makes sure that the queue is served at the given time, unless that has passed.
func (b *Broker) throttleUntil(w *waiter, g *gate, until, now time.Time) *throttle {
	id := g.balance.Site.ID
	t, _ := b.throttles.Get(id)
	if t == nil {
		t = &throttle{}
		b.throttles.Set(id, t)
	}
	if w.throttle != t {
		w.throttle = t
		t.waiting = slices.DeleteFunc(t.waiting, func(w *waiter) bool { return w.finished })
		place := slices.IndexFunc(t.waiting, func(v *waiter) bool { return v.Waited+v.waited(now) < w.Waited+w.waited(now) })
		if place < 0 {
			place = len(t.waiting)
		}
		t.waiting = slices.Insert(t.waiting, place, w)
	}
	if t.shortSince.IsZero() {
		t.shortSince = now
	}
	if !now.Before(until) || !t.wakeAt.IsZero() && !until.Before(t.wakeAt) {
		return t
	}
	// The share can grow meanwhile, which brings the turn forward.
	pause := min(until.Sub(now), retryPause)
	t.wakeAt = now.Add(pause)
	if t.timer != nil {
		t.timer.Stop()
	}
	t.timer = time.AfterFunc(pause, func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		t.wakeAt = time.Time{}
		t.closed = false
		b.serveThrottled(t, b.clock.Now())
	})
	return t
}

// serveThrottled advances the requests that wait for a site. The tokens take turns, and so do the runs of each, so that none
// gains from more connections.
func (b *Broker) serveThrottled(t *throttle, now time.Time) {
	waiting := slices.Clone(t.waiting)
	for turns := -1; len(waiting) > 0 && !t.closed; waiting = waiting[1:] {
		if turns != t.turns {
			turns = t.turns
			slices.SortStableFunc(waiting, func(v, w *waiter) int {
				return cmp.Or(cmp.Compare(t.lastServed[v.account], t.lastServed[w.account]), b.compareRuns(v.Run, w.Run))
			})
		}
		b.advance(waiting[0], now)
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
