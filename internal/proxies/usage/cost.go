package usage

import (
	"maps"
	"math/big"
	"slices"
	"time"

	"example.com/fairlead/api/client"
)

const (
	bytesPerGB = 1_000_000_000
	// decimals is the precision of the amounts in a response. Sums are exact until then.
	decimals = 6
	// rateDays is the number of days, including today, whose mean rate a forecast extends.
	rateDays = 7
)

// charge is a cost in one currency, with the usage that caused it.
type charge struct {
	amount big.Rat
	usage  client.UsageCounts
}

// charges is keyed by currency.
type charges map[string]*charge

// scope is the usage among which a fixed cost is shared: one pool's at one price in the whole period, or on one day if
// the query groups by day. price is nil for usage without a price.
type scope struct {
	pool, day string
	price     *Price
}

// fixedCost is the cost of a scope that does not depend on its traffic.
type fixedCost struct {
	amount big.Rat
	bytes  int64
}

// costs returns the cost of each group, and a report with empty Rows. Both are nil if no pool has a price.
func (l *Ledger) costs(q *query, prices map[string]Price, now time.Time) (map[group]charges, *client.UsageCost) {
	l.mu.Lock()
	pools := l.pricedPools(q, prices, dateOf(now))
	if len(pools) == 0 {
		l.mu.Unlock()
		return nil, nil
	}
	l.sumDays(pools)
	parts := l.parts(q, pools)
	l.mu.Unlock()

	groups, total, unpriced := map[group]charges{}, charges{}, map[string]bool{}
	add := func(g group, currency string, amount *big.Rat, usage client.UsageCounts) {
		if groups[g] == nil {
			groups[g] = charges{}
		}
		groups[g].add(currency, amount, usage)
		total.add(currency, amount, usage)
	}
	fixed := q.fixedCosts(pools, dateOf(now))
	for part, usage := range parts {
		p, f := part.scope.price, fixed[part.scope]
		switch {
		case p == nil:
			unpriced[part.scope.pool] = true
		case part.probes: // probes bear no share of a fixed cost, which would understate the cost of the sites
			add(part.group, p.Currency, p.dataCost(usage), usage)
		case f != nil && usage.Bytes()+usage.Requests+usage.Tunnels > 0:
			amount := times(&f.amount, usage.Bytes(), max(1, f.bytes))
			add(part.group, p.Currency, amount.Add(amount, p.dataCost(usage)), usage)
		}
	}
	// Without traffic to share it, a fixed cost belongs to no client or site.
	for s, f := range fixed {
		if key := (Key{Pool: s.pool}); f.bytes == 0 && f.amount.Sign() != 0 && q.selects(key) {
			add(q.groupOf(s.day, key), s.price.Currency, &f.amount, client.UsageCounts{})
		}
	}
	return groups, &client.UsageCost{
		Rows: [][]client.Cost{}, Total: total.view(), Unpriced: slices.Sorted(maps.Keys(unpriced)), Month: q.forecasts(pools, now),
	}
}

// groupPart is the part of a group that belongs to one scope.
type groupPart struct {
	group  group
	scope  scope
	probes bool
}

// parts sums the selected usage of the period. It requires l.mu.
func (l *Ledger) parts(q *query, pools map[string]*pricedPool) map[groupPart]client.UsageCounts {
	parts := map[groupPart]client.UsageCounts{}
	for on, d := range l.days {
		if !q.period.has(on) {
			continue
		}
		for key, r := range d.rows {
			if q.selects(key) {
				g := q.groupOf(d.prefix, key)
				part := groupPart{g, scope{pool: key.Pool, day: g.day}, key.Client == client.ProbeClient}
				if p := pools[key.Pool]; p != nil {
					part.scope.price = p.prices[on]
				}
				parts[part] = sum(parts[part], r.UsageCounts)
			}
		}
	}
	return parts
}

func (q *query) fixedCosts(pools map[string]*pricedPool, today date) map[scope]*fixedCost {
	fixed := map[scope]*fixedCost{}
	// The day before the retained ones may not have been deleted yet.
	for on := max(q.period.from, today-retainedDays-1); on <= min(q.period.to, today); on++ {
		day := q.groupOf(on.String(), Key{}).day
		for name, p := range pools {
			s := scope{name, day, p.prices[on]}
			if s.price == nil {
				continue
			}
			f := fixed[s]
			if f == nil {
				f = &fixedCost{}
				fixed[s] = f
			}
			f.bytes = plus(f.bytes, p.crawled[on])
			f.amount.Add(&f.amount, s.price.instanceCost(p.days[on]))
			if on >= today-retainedDays {
				f.amount.Add(&f.amount, p.fee(on))
			}
		}
	}
	return fixed
}

func (q *query) forecasts(pools map[string]*pricedPool, now time.Time) []client.CostForecast {
	rows := []client.CostForecast{}
	spent, expected := charges{}, charges{}
	for _, name := range slices.Sorted(maps.Keys(pools)) {
		if !q.selectsPool(name) {
			continue
		}
		soFar, forecast, since := pools[name].month(now)
		for _, c := range soFar.view() {
			spent.add(c.Currency, &soFar[c.Currency].amount, client.UsageCounts{})
			expected.add(c.Currency, &forecast[c.Currency].amount, client.UsageCounts{})
			rows = append(rows, client.CostForecast{
				Pool: name, Currency: c.Currency, SoFar: c.Amount, Forecast: forecast[c.Currency].amount.FloatString(decimals), RateSince: since.UTC(),
			})
		}
	}
	for _, c := range spent.view() {
		rows = append(rows, client.CostForecast{Currency: c.Currency, SoFar: c.Amount, Forecast: expected[c.Currency].amount.FloatString(decimals)})
	}
	return rows
}

// month returns the cost of the current month until now, and until its end at the mean rate since rateSince.
// rateSince is zero for a pool without a current price.
func (p *pricedPool) month(now time.Time) (soFar, forecast charges, rateSince time.Time) {
	today := dateOf(now)
	month := today.month()
	soFar, forecast = charges{}, charges{}
	for on := month.from; on <= month.to && p.prices[on] != nil; on++ {
		price, cost := p.prices[on], p.fee(on)
		cost.Add(cost, price.dataCost(p.days[on])).Add(cost, price.instanceCost(p.days[on]))
		forecast.add(price.Currency, cost, client.UsageCounts{})
		if on <= today {
			soFar.add(price.Currency, cost, client.UsageCounts{})
		}
	}
	if p.current == nil {
		return soFar, forecast, time.Time{}
	}

	rateSince = (today - rateDays + 1).start()
	if p.since.After(rateSince) {
		rateSince = p.since
	}
	var recent client.UsageCounts
	for on := dateOf(rateSince); on <= today; on++ {
		recent = sum(recent, p.days[on])
	}
	elapsed, remaining := max(1, now.Unix()-rateSince.Unix()), (month.to+1).start().Unix()-now.Unix()
	// A new pool has paid for whole hours within minutes, which is not its rate.
	if elapsed < secondsPerDay {
		recent.RoundingSeconds = 0
	}
	forecast.add(p.current.Currency, times(p.current.instanceCost(recent), remaining, elapsed), client.UsageCounts{})
	// Traffic comes in bursts, so a new pool's traffic counts as that of a whole day.
	forecast.add(p.current.Currency, times(p.current.dataCost(recent), remaining, max(elapsed, secondsPerDay)), client.UsageCounts{})
	return soFar, forecast, rateSince
}

func (c charges) add(currency string, amount *big.Rat, usage client.UsageCounts) {
	if c[currency] == nil {
		c[currency] = &charge{}
	}
	total := c[currency]
	total.amount.Add(&total.amount, amount)
	total.usage = sum(total.usage, usage)
}

func (c charges) view() []client.Cost {
	costs := []client.Cost{}
	for _, currency := range slices.Sorted(maps.Keys(c)) {
		amount, usage := &c[currency].amount, c[currency].usage
		cost := client.Cost{
			Currency: currency, Amount: amount.FloatString(decimals),
			OutcomeHidden: usage.Tunnels > 0 || usage.Succeeded+usage.Unsuccessful < usage.Requests,
		}
		if usage.Succeeded > 0 {
			cost.PerThousand = times(amount, 1000, usage.Succeeded).FloatString(decimals)
		}
		costs = append(costs, cost)
	}
	return costs
}

// times returns amount × numerator / denominator as a new value.
func times(amount *big.Rat, numerator, denominator int64) *big.Rat {
	return new(big.Rat).Mul(amount, big.NewRat(numerator, denominator))
}
