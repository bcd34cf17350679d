package lease

import (
	"cmp"
	"math"
	"time"

	"example.com/fairlead/internal/proxies/hostname"
	"example.com/fairlead/internal/proxies/pacing/shares"
)

const (
	// recallFor is how long a site stays recalled after a request had to wait for it.
	recallFor = 10 * time.Second
	// maxRecalledRate, per minute, is about what the API can grant one by one. Recalling a faster site would slow it down.
	maxRecalledRate = 120_000
)

// available returns the amount of the site's limits that the engine may spend on p, or on every proxy if p is nil.
// orderer is the ID of the gateway that sent the request, if any.
func (s *site) available(orderer string, p *proxy) limits {
	key := ""
	if p != nil {
		key = p.Key
	}
	held := s.engine.gateways.Held(&s.recall, s.limits.forGateways(), orderer, key, s.engine.now())
	return limits{perMinute: s.limits.perMinute - held.PerMinute, perProxy: s.limits.perProxy - held.PerProxy, concurrent: s.limits.concurrent - held.Concurrent}
}

// shared reports whether gateways may hold a share of the site's limits.
func (s *site) shared() bool { return s.engine.gateways.Divides(s.limits.forGateways()) }

// recallAll recalls the sites of which the engine may have spent the gateways' shares.
func (e *Engine) recallAll(now instant) {
	for _, s := range e.sites {
		s.beginRecall(now)
	}
}

// demand recalls s, because a request of the client could not be granted at once.
func (s *site) demand(client string, now instant) {
	s.engine.gateways.Contends(client, now)
	if fast := s.limits.perMinute > maxRecalledRate && !math.IsInf(s.limits.perMinute, 1); !fast || !s.turn.pending() {
		s.beginRecall(now + recallFor)
	}
}

func (s *site) beginRecall(until instant) {
	if s.shared() {
		s.engine.gateways.Recall(&s.recall, s.name, until)
		s.engine.recalled[s] = struct{}{}
	}
}

// endRecalls returns the quiet sites to the gateways.
func (e *Engine) endRecalls(now instant) {
	for s := range e.recalled {
		if !s.shared() || now > s.recall.Until && len(s.requests) == 0 && s.leavesSharesFree(now) {
			s.recall.End()
			delete(e.recalled, s)
			s.wake(now)
		}
	}
}

// leavesSharesFree reports whether the engine's recent grants fit beside all shares.
func (s *site) leavesSharesFree(now instant) bool {
	all := shares.AllGateways.Of(s.limits.forGateways())
	for _, u := range s.usage {
		if float64(u.total)+all.PerProxy > s.limits.perProxy {
			return false
		}
	}
	// A low rate would be exceeded if every gateway took a turn soon after the engine's.
	rested := s.limits.perMinute >= shares.MinLocalRate || now > s.lastTurn+shares.UsageWindow
	return float64(s.active)+all.Concurrent <= s.limits.concurrent && !s.turn.pending() && rested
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
	return s.engine.gateways.AwaitsGateways(&s.recall, s.engine.now())
}

// forGateways converts l to the form that gateways receive.
func (l limits) forGateways() shares.Limit {
	limit := shares.Limit{
		PerMinute: min(l.perMinute, shares.Unlimited), PerProxy: min(l.perProxy, shares.Unlimited), Concurrent: min(l.concurrent, shares.Unlimited),
	}
	if l.pattern != hostname.Any {
		limit.Site = l.pattern
	}
	return limit
}
