package lease

import (
	"math"
	"time"

	"example.com/fairlead/internal/pkg/hostname"
	"example.com/fairlead/internal/pkg/reservation"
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
	// lastTurn is the time of the latest turn, including those that gateways reported.
	lastTurn instant
	// ordered counts the site's active leases by gateway ID.
	ordered map[string]int
}

// shared reports whether gateways may hold a part of the site's limits. A limit can be too small to divide.
func (s *site) shared() bool {
	smallest := min(s.limits.perMinute, s.limits.perProxy, s.limits.concurrent)
	return len(s.engine.gateways) > 0 && s.limits.any() && reservation.AllGateways.Of(smallest) > 0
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
		if !s.shared() || now > s.until && len(s.requests) == 0 && s.withinOwnPart() {
			s.endRecall(now)
		}
	}
}

func (s *site) endRecall(now instant) {
	s.number = 0
	delete(s.engine.recalled, s)
	s.wake(now)
}

// withinOwnPart reports whether the engine's grants leave all shares free.
func (s *site) withinOwnPart() bool {
	for _, u := range s.usage {
		if float64(u.total) > ownPart(s.limits.perProxy) {
			return false
		}
	}
	return float64(s.active) <= ownPart(s.limits.concurrent) && !s.turn.pending()
}

func ownPart(limit float64) float64 {
	if math.IsInf(limit, 1) {
		return limit
	}
	return limit - reservation.AllGateways.Of(limit)
}

// charge counts what a gateway has spent of its share, now that the engine spends that share.
func (s *site) charge(use reservation.SiteUse, now instant) {
	s.beginRecall(now)
	if use.Spent {
		s.lastTurn = max(now, s.lastTurn+interval(s.limits.perMinute))
	}
	for uid, n := range use.ByProxy {
		if s.engine.fleet.proxies[uid] != nil && n > 0 && !math.IsInf(s.limits.perProxy, 1) {
			s.engine.stageChange(s.addUsage(uid, now+reservation.UsageWindow, min(n, math.MaxInt32)).change())
		}
	}
	s.dropIfUnused()
}

// retimeRecalled applies a change of the gateways' holdings to the recalled sites.
func (e *Engine) retimeRecalled(now instant) {
	for s := range e.recalled {
		next := s.lastTurn + interval(s.available(s.limits.perMinute, false))
		if s.turn.next != next || len(s.requests) > 0 {
			s.turn.next = next
			s.wake(now)
		}
	}
}

// awaitsGateways reports whether a gateway is about to give up its share of s.
func (s *site) awaitsGateways() bool {
	for _, g := range s.engine.gateways {
		if g.confirmed.Recalls < s.number && !g.silent(s.engine.now()) {
			return true
		}
	}
	return false
}

// available returns the part of a rate that the engine may spend. If windowed is true, the requests of a gateway that
// has ended still count.
func (s *site) available(limit float64, windowed bool) float64 {
	if math.IsInf(limit, 1) || !s.shared() {
		return limit
	}
	if s.number == 0 {
		return ownPart(limit)
	}
	left, now := limit, s.engine.now()
	for _, g := range s.engine.gateways {
		if (windowed || !g.ended) && (g.confirmed.Recalls < s.number || g.silent(now)) {
			left -= g.share.Of(limit)
		}
	}
	return left
}

// concurrentLoad returns how much of the limit on concurrent requests is in use or reserved. What the gateway with the
// ID `orderer` keeps is left out, because its own orders may use that.
func (s *site) concurrentLoad(orderer string) float64 {
	load, limit := float64(s.active), s.limits.concurrent
	if math.IsInf(limit, 1) || !s.shared() {
		return load
	}
	if s.number == 0 {
		return load + reservation.AllGateways.Of(limit)
	}
	for _, g := range s.engine.gateways {
		switch use := g.uses[s.name]; {
		case g.ended:
		case g.confirmed.Recalls < s.number:
			load += g.share.Of(limit)
		case use.Open > 0:
			load += min(float64(use.Open), reservation.AllGateways.Of(limit))
		case use.Keep && s.ordered[g.id] == 0 && g.id != orderer:
			load++
		}
	}
	return load
}

// unsilenced returns the fraction of a slowdown's rate that no cut-off gateway may be spending.
func (e *Engine) unsilenced(now instant) float64 {
	left := reservation.Whole
	for _, g := range e.gateways {
		if !g.ended && g.silent(now) {
			left -= g.share
		}
	}
	return float64(left) / float64(reservation.Whole)
}

// limitsForGateways returns the budgets by pattern.
func (e *Engine) limitsForGateways() map[string]reservation.Limit {
	all := map[string]reservation.Limit{}
	for pattern, l := range e.budgets {
		limit := reservation.Limit{
			PerMinute: min(l.perMinute, reservation.Unlimited), PerProxy: min(l.perProxy, reservation.Unlimited), Concurrent: min(l.concurrent, reservation.Unlimited),
		}
		if l.pattern != hostname.Any {
			limit.Site = l.pattern
		}
		all[pattern] = limit
	}
	return all
}
