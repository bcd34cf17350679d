package ledger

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

// Price is what a pool costs. None of the amounts may be nil.
type Price struct {
	Currency                 string
	PerGB, PerHour, PerMonth *big.Rat
	// Since is when the pool was created.
	Since time.Time
}

// pricedPool is a pool's price with all its usage, regardless of a query's filters.
type pricedPool struct {
	Price

	days map[date]client.UsageCounts
}

// charge is a cost in one currency, with the usage that caused it.
type charge struct {
	amount big.Rat
	usage  client.UsageCounts
}

// charges is keyed by currency.
type charges map[string]*charge

// scope is the usage among which a fixed cost is shared: one pool's in the whole period, or on one day if the query
// groups by day.
type scope struct{ pool, day string }

// fixedCost is the cost of a scope that does not depend on its traffic.
type fixedCost struct {
	amount big.Rat
	bytes  int64
}

// pricedPools requires l.mu.
func (l *Ledger) pricedPools(prices map[string]Price) map[string]*pricedPool {
	pools := map[string]*pricedPool{}
	for name, price := range prices {
		pools[name] = &pricedPool{price, map[date]client.UsageCounts{}}
	}
	for on, d := range l.days {
		for key, r := range d.rows {
			p := pools[key.Pool]
			if p == nil {
				continue
			}
			p.days[on] = sum(p.days[on], r.UsageCounts)
			// A pool that was restored or recreated is older than its object.
			if on < dateOf(p.Since) {
				p.Since = on.start()
			}
		}
	}
	return pools
}

// costs returns the cost of each group, and a report that lacks only its Rows.
func (l *Ledger) costs(q *query, prices map[string]Price, now time.Time) (map[group]charges, *client.UsageCost) {
	l.mu.Lock()
	pools, parts := l.pricedPools(prices), l.parts(q)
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
		p, f := pools[part.pool], fixed[scope{part.pool, part.day}]
		switch {
		case p == nil:
			unpriced[part.pool] = true
		case f != nil && usage.Bytes()+usage.Requests+usage.Tunnels > 0:
			amount := times(&f.amount, usage.Bytes(), max(1, f.bytes))
			add(part.group, p.Currency, amount.Add(amount, p.dataCost(usage)), usage)
		}
	}
	// Without traffic to share it, a fixed cost belongs to no client or site.
	for s, f := range fixed {
		if key := (Key{Pool: s.pool}); f.bytes == 0 && f.amount.Sign() != 0 && q.selects(key) {
			add(q.groupOf(s.day, key), pools[s.pool].Currency, &f.amount, client.UsageCounts{})
		}
	}
	return groups, &client.UsageCost{Total: total.view(), Unpriced: slices.Sorted(maps.Keys(unpriced)), Month: q.forecasts(pools, now)}
}

// groupPart is the part of a group that belongs to one pool.
type groupPart struct {
	group

	pool string
}

// parts sums the selected usage of the period. It requires l.mu.
func (l *Ledger) parts(q *query) map[groupPart]client.UsageCounts {
	parts := map[groupPart]client.UsageCounts{}
	for on, d := range l.days {
		if !q.period.has(on) {
			continue
		}
		for key, r := range d.rows {
			if q.selects(key) {
				part := groupPart{q.groupOf(d.prefix, key), key.Pool}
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
			f := fixed[scope{name, day}]
			if f == nil {
				f = &fixedCost{}
				fixed[scope{name, day}] = f
			}
			f.bytes = plus(f.bytes, p.days[on].Bytes())
			f.amount.Add(&f.amount, p.instanceCost(p.days[on]))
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
		p := pools[name]
		soFar, forecast, since := p.month(now)
		spent.add(p.Currency, soFar, client.UsageCounts{})
		expected.add(p.Currency, forecast, client.UsageCounts{})
		rows = append(rows, client.CostForecast{
			Pool: name, Currency: p.Currency, SoFar: soFar.FloatString(decimals), Forecast: forecast.FloatString(decimals), RateSince: since.UTC(),
		})
	}
	for _, c := range spent.view() {
		rows = append(rows, client.CostForecast{Currency: c.Currency, SoFar: c.Amount, Forecast: expected[c.Currency].amount.FloatString(decimals)})
	}
	return rows
}

// month returns the cost of the current month until now, and until its end at the mean rate since rateSince.
func (p *pricedPool) month(now time.Time) (soFar, forecast *big.Rat, rateSince time.Time) {
	today := dateOf(now)
	month := today.month()
	soFar, forecast = new(big.Rat), new(big.Rat)
	for on := month.from; on <= month.to; on++ {
		cost := p.fee(on)
		cost.Add(cost, p.usageCost(p.days[on]))
		forecast.Add(forecast, cost)
		if on <= today {
			soFar.Add(soFar, cost)
		}
	}

	rateSince = (today - rateDays + 1).start()
	if p.Since.After(rateSince) {
		rateSince = p.Since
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
	forecast.Add(forecast, times(p.instanceCost(recent), remaining, elapsed))
	// Traffic comes in bursts, so a new pool's traffic counts as that of a whole day.
	forecast.Add(forecast, times(p.dataCost(recent), remaining, max(elapsed, secondsPerDay)))
	return soFar, forecast, rateSince
}

func (p Price) usageCost(c client.UsageCounts) *big.Rat {
	return new(big.Rat).Add(p.dataCost(c), p.instanceCost(c))
}

func (p Price) dataCost(c client.UsageCounts) *big.Rat { return times(p.PerGB, c.Bytes(), bytesPerGB) }

func (p Price) instanceCost(c client.UsageCounts) *big.Rat {
	return times(p.PerHour, c.InstanceSeconds+c.RoundingSeconds, int64(time.Hour/time.Second))
}

// fee returns a day's part of the monthly fee.
func (p Price) fee(on date) *big.Rat {
	if on < dateOf(p.Since) {
		return new(big.Rat)
	}
	month := on.month()
	return times(p.PerMonth, 1, int64(month.to-month.from+1))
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
