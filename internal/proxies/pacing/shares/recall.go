package shares

import "math"

// Recall is the API's state of one site. The zero value is not recalled.
type Recall struct {
	// ID is set while the site is recalled, which it is at least until Until.
	ID    SiteID
	Until Instant
	// Ordered counts the site's active leases by gateway ID.
	Ordered map[string]int
	// number is the dealer's count of recalls when this one began, or 0.
	number int
}

// Active reports whether the site is recalled.
func (r *Recall) Active() bool { return r.number > 0 }

// End returns the site to the gateways.
func (r *Recall) End() { r.number = 0 }

// Divides reports whether gateways may hold some of l. A limit can be too small to divide.
func (d *Dealer) Divides(l Limit) bool {
	return !d.Empty() && min(l.PerMinute, l.PerProxy, l.Concurrent) < Unlimited && AllGateways.Of(l).PerMinute > 0
}

// Recall recalls the site with the given name, or extends its recall.
func (d *Dealer) Recall(r *Recall, site string, until Instant) {
	r.Until = max(r.Until, until)
	if !r.Active() {
		d.recalls++
		r.number = d.recalls
		r.ID = IDOf(site)
	}
}

// AwaitsGateways reports whether a gateway is about to give up its share of a site.
func (d *Dealer) AwaitsGateways(r *Recall, now Instant) bool {
	for _, g := range d.gateways {
		if g.confirmed.recalls < r.number && !g.silent(now) {
			return true
		}
	}
	return false
}

// Keeps reports whether a gateway has set SiteUse.Keep for a recalled site.
func (d *Dealer) Keeps(gateway string, r *Recall) bool {
	g := d.gateways[gateway]
	return g != nil && g.uses[r.ID].Keep
}

// Held returns the amount of a site's limits l that the API must not spend, because gateways may be using it. The limit
// per proxy concerns the proxy with the given namespace/name, or every proxy if that is empty. What the gateway with
// the ID `orderer` keeps is not included, because its own orders may use that.
func (d *Dealer) Held(r *Recall, l Limit, orderer, proxy string, now Instant) (sum Limit) {
	if !r.Active() {
		if d.Divides(l) {
			return AllGateways.Of(l)
		}
		return Limit{}
	}
	quotas := map[string]float64{}
	for _, g := range d.gateways {
		held := g.held(r, l, orderer, now)
		sum.PerMinute += held.PerMinute
		sum.Concurrent += held.Concurrent
		if held.Concurrent > 0 {
			g.addQuotas(quotas)
		}
		if proxy == "" || g.reaches(proxy) {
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

// held returns g's share of a recalled site, or less as far as g is known not to use it.
func (g *gateway) held(r *Recall, l Limit, orderer string, now Instant) Limit {
	held, use := g.share.Of(l), g.uses[r.ID]
	// A gateway that has just reconnected orders again, but has not yet reported a request that it began while cut off.
	reconnected := g.silent(now) && now-g.sent.at <= SilentAfter
	if use.Keep && (reconnected || r.Ordered[g.id] == 0 && g.id != orderer) {
		use.Concurrent = max(use.Concurrent, 1)
	}
	switch {
	case g.ended:
		held.Concurrent = 0
		if l.PerMinute >= MinLocalRate {
			held.PerMinute = 0
		}
	case g.confirmed.recalls < r.number:
	case g.silent(now):
		held.Concurrent = min(held.Concurrent, use.Concurrent)
	default:
		held = Limit{PerMinute: min(held.PerMinute, use.PerMinute), PerProxy: min(held.PerProxy, use.PerProxy), Concurrent: min(held.Concurrent, use.Concurrent)}
	}
	return held
}

func (g *gateway) silent(now Instant) bool { return now-g.confirmed.at > SilentAfter }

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

// reaches reports whether one of g's tokens may lease the proxy with this namespace/name.
func (g *gateway) reaches(proxy string) bool {
	for _, t := range g.tokens {
		if t.Namespaces.HasKey(proxy) {
			return true
		}
	}
	return len(g.tokens) == 0
}
