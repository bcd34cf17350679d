package lease

import (
	"maps"
	"math"
	"slices"
	"time"

	"example.com/fairlead/internal/proxies/reservation"
)

// A gateway has no credential of its own, so any token can act as one. The engine therefore treats a share like
// leases of the gateway's tokens: each token gets an equal turn, within its quota and its namespaces.

const (
	// contendFor is how long after waiting for a site's limits a client gets its turn in the shares.
	contendFor = time.Minute
	// rotateEvery is how often the next token is dealt first. The first part holds all of a very small limit.
	rotateEvery = 10 * time.Minute
)

// fairShare deals the parts to the tokens in turn, and each token's parts to its gateways. A token gains nothing from
// more gateways. The parts of a token that only leases directly stay with the engine.
func (e *Engine) fairShare(g *gateway, now instant) (share reservation.Share) {
	holders := e.gatewaysByToken()
	for name, c := range e.clients {
		if holders[name] == nil && now < c.contendsUntil {
			holders[name] = nil
		}
	}
	tokens, turn := slices.Sorted(maps.Keys(holders)), 0
	for part := range reservation.Parts {
		if reservation.AllGateways&(1<<part) == 0 {
			continue
		}
		round, seat := turn/len(tokens), turn%len(tokens)
		gateways := holders[tokens[(seat+int(now/rotateEvery))%len(tokens)]]
		if len(gateways) > 0 && gateways[(round+seat)%len(gateways)] == g {
			share |= 1 << part
		}
		turn++
	}
	return share
}

// available returns the amount of the site's limits that the engine may spend on p, or on every proxy if p is nil. What
// the gateway with the ID `orderer` keeps is included, because its own orders may use that.
func (s *site) available(orderer string, p *proxy) limits {
	var held reservation.Limit
	switch {
	case s.number > 0:
		held = s.heldByGateways(orderer, p)
	case s.shared():
		held = reservation.AllGateways.Of(s.limits.forGateways())
	}
	return limits{perMinute: s.limits.perMinute - held.PerMinute, perProxy: s.limits.perProxy - held.PerProxy, concurrent: s.limits.concurrent - held.Concurrent}
}

// heldByGateways returns the amount of a recalled site that the gateways may still be using.
func (s *site) heldByGateways(orderer string, p *proxy) (sum reservation.Limit) {
	quotas := map[string]float64{}
	for _, g := range s.engine.gateways {
		held := s.heldBy(g, orderer)
		sum.PerMinute += held.PerMinute
		sum.Concurrent += held.Concurrent
		if held.Concurrent > 0 {
			g.addQuotas(quotas)
		}
		if p == nil || g.reaches(p) {
			sum.PerProxy += held.PerProxy
		}
	}
	// Each request needs a lease.
	leases := 0.0
	for _, quota := range quotas {
		leases += quota
	}
	sum.Concurrent = min(sum.Concurrent, leases)
	return sum
}

// heldBy returns g's share of a recalled site, or less as far as g is known not to use it.
func (s *site) heldBy(g *gateway, orderer string) reservation.Limit {
	held, use := g.share.Of(s.limits.forGateways()), g.uses[s.id]
	if use.Keep && s.ordered[g.id] == 0 && g.id != orderer {
		use.Concurrent = max(use.Concurrent, 1)
	}
	switch {
	case g.ended && s.limits.perMinute >= reservation.MinLocalRate:
		held.PerMinute, held.Concurrent = 0, 0
	case g.ended:
		held.Concurrent = 0
	case g.confirmed.recalls < s.number:
	case g.silent(s.engine.now()):
		held.Concurrent = min(held.Concurrent, use.Concurrent)
	default:
		held = reservation.Limit{PerMinute: min(held.PerMinute, use.PerMinute), PerProxy: min(held.PerProxy, use.PerProxy), Concurrent: min(held.Concurrent, use.Concurrent)}
	}
	return held
}

func (g *gateway) silent(now instant) bool { return now-g.confirmed.at > reservation.SilentAfter }

// addQuotas records how many leases each of g's tokens may hold. Unknown tokens may hold any number.
func (g *gateway) addQuotas(quotas map[string]float64) {
	if len(g.tokens) == 0 {
		quotas[""] = math.Inf(1)
	}
	for name, t := range g.tokens {
		quotas[name] = float64(t.Quota)
		if t.Quota == 0 {
			quotas[name] = math.Inf(1)
		}
	}
}

// reaches reports whether one of g's tokens may lease p.
func (g *gateway) reaches(p *proxy) bool {
	for _, t := range g.tokens {
		if t.Namespaces.HasKey(p.Key) {
			return true
		}
	}
	return len(g.tokens) == 0
}
