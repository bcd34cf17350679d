package lease

import (
	"cmp"
	"math"
	"time"

	"example.com/fairlead/internal/proxies/hostname"
	"example.com/fairlead/internal/proxies/reservation"
)

const (
	// recallFor is how long a site stays recalled after a request had to wait for it.
	recallFor = 10 * time.Second
	// maxRecalledRate, per minute, is about what the API can grant one by one. Recalling a faster site would slow it down.
	maxRecalledRate = 120_000
)

// recall is a site's state in the exchange with the gateways; see reservation.Share.
type recall struct {
	id reservation.SiteID
	// number is the count of recalls when this one began, or 0 if the site is not recalled.
	number int
	until  instant
	// lastTurn is the time of the latest turn.
	lastTurn instant
	// ordered counts the site's active leases by gateway ID.
	ordered map[string]int
}

// shared reports whether gateways may hold a part of the site's limits. A limit can be too small to divide.
func (s *site) shared() bool {
	return len(s.engine.gateways) > 0 && s.limits.any() && reservation.AllGateways.Of(s.limits.forGateways()).PerMinute > 0
}

// recallAll recalls the sites of which the engine may have spent more than its part.
func (e *Engine) recallAll(now instant) {
	for _, s := range e.sites {
		s.beginRecall(now)
	}
}

// demand recalls s, because a request could not be granted at once.
func (s *site) demand(now instant) {
	if fast := s.limits.perMinute > maxRecalledRate && !math.IsInf(s.limits.perMinute, 1); !fast || !s.turn.pending() {
		s.beginRecall(now + recallFor)
	}
}

func (s *site) beginRecall(until instant) {
	if !s.shared() {
		return
	}
	s.until = max(s.until, until)
	if s.number == 0 {
		s.engine.recalls++
		s.id, s.number, s.engine.recalled[s] = reservation.IDOf(s.name), s.engine.recalls, struct{}{}
	}
}

// endRecalls returns the quiet sites to the gateways.
func (e *Engine) endRecalls(now instant) {
	for s := range e.recalled {
		if !s.shared() || now > s.until && len(s.requests) == 0 && s.withinOwnPart(now) {
			s.number = 0
			delete(e.recalled, s)
			s.wake(now)
		}
	}
}

// withinOwnPart reports whether the engine's grants leave all shares free.
func (s *site) withinOwnPart(now instant) bool {
	shares := reservation.AllGateways.Of(s.limits.forGateways())
	for _, u := range s.usage {
		if float64(u.total)+shares.PerProxy > s.limits.perProxy {
			return false
		}
	}
	// A low rate would be exceeded if every gateway took a turn soon after the engine's.
	rested := s.limits.perMinute >= reservation.MinLocalRate || now > s.lastTurn+reservation.UsageWindow
	return float64(s.active)+shares.Concurrent <= s.limits.concurrent && !s.turn.pending() && rested
}

// retimeRecalled applies a change of the gateways' holdings to the recalled sites.
func (e *Engine) retimeRecalled(now instant) {
	for s := range e.recalled {
		next := s.lastTurn + s.pause()
		if s.turn.next != next || len(s.requests) > 0 {
			s.turn.next = next
			s.wake(now)
		}
	}
}

// pause returns the spacing of the engine's grants. If the gateways hold the whole rate, site.open allows none.
func (s *site) pause() time.Duration {
	return interval(cmp.Or(s.available("", nil).perMinute, s.limits.perMinute))
}

// awaitsGateways reports whether a gateway is about to give up its share of s.
func (s *site) awaitsGateways() bool {
	for _, g := range s.engine.gateways {
		if g.confirmed.recalls < s.number && !g.silent(s.engine.now()) {
			return true
		}
	}
	return false
}

// forGateways converts l to the form that gateways receive.
func (l limits) forGateways() reservation.Limit {
	limit := reservation.Limit{
		PerMinute: min(l.perMinute, reservation.Unlimited), PerProxy: min(l.perProxy, reservation.Unlimited), Concurrent: min(l.concurrent, reservation.Unlimited),
	}
	if l.pattern != hostname.Any {
		limit.Site = l.pattern
	}
	return limit
}
