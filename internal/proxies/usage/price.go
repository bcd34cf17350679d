package usage

import (
	"context"
	"encoding/json"
	"math/big"
	"time"

	"example.com/fairlead/api/client"
)

// Price is what a pool costs. None of the amounts may be nil. Its JSON form is stored.
type Price struct {
	Currency string   `json:"currency"`
	PerGB    *big.Rat `json:"perGB"`
	PerHour  *big.Rat `json:"perHour"`
	PerMonth *big.Rat `json:"perMonth"`
	// Since is when the pool was created.
	Since time.Time `json:"since"`
}

func (p *Price) equal(q *Price) bool {
	return q != nil && p.Currency == q.Currency && p.PerGB.Cmp(q.PerGB) == 0 && p.PerHour.Cmp(q.PerHour) == 0 && p.PerMonth.Cmp(q.PerMonth) == 0
}

// RecordPrices stores the pools' current prices for the day of `now`, so that they outlast a change or a deletion.
func (l *Ledger) RecordPrices(ctx context.Context, prices map[string]Price, now time.Time) error {
	return l.update(ctx, func() {
		for pool, price := range prices {
			if d := l.day(dateOf(now)); !price.equal(d.prices[pool]) {
				encoded, _ := json.Marshal(price) // each field can be encoded
				d.prices[pool], d.unsaved[d.priceKey(pool)] = &price, append([]byte(noCounts), encoded...)
			}
		}
	})
}

// pricedPool holds a pool's prices and all its usage, regardless of a query's filters.
type pricedPool struct {
	// prices has no entry for a day without a price. Consecutive days with equal prices share one pointer.
	prices map[date]*Price
	// current is nil if the pool has been deleted or no longer has a price.
	current *Price
	since   time.Time
	days    map[date]client.UsageCounts
	// crawled holds the bytes of each day without those of probes.
	crawled map[date]int64
}

// pricedPools returns the visible pools that have or had a price, without their usage. It requires l.mu.
func (l *Ledger) pricedPools(q *query, current map[string]Price, today date) map[string]*pricedPool {
	pools := map[string]*pricedPool{}
	add := func(name string, price *Price) *pricedPool {
		if p := pools[name]; p == nil {
			pools[name] = &pricedPool{prices: map[date]*Price{}, since: price.Since, days: map[date]client.UsageCounts{}, crawled: map[date]int64{}}
		} else if price.Since.Before(p.since) {
			p.since = price.Since
		}
		return pools[name]
	}
	for name, price := range current {
		add(name, &price).current = &price
	}
	for on, d := range l.days {
		for name, price := range d.prices {
			if q.visible(Key{Pool: name}) {
				add(name, price).prices[on] = price
			}
		}
	}
	for _, p := range pools {
		p.fillPrices(today)
	}
	return pools
}

// sumDays adds the usage of each day to the pools. It requires l.mu.
func (l *Ledger) sumDays(pools map[string]*pricedPool) {
	for on, d := range l.days {
		for key, r := range d.rows {
			if p := pools[key.Pool]; p != nil {
				p.days[on] = sum(p.days[on], r.UsageCounts)
				if key.Client != client.ProbeClient {
					p.crawled[on] = plus(p.crawled[on], r.Bytes())
				}
				// A pool that was restored or recreated is older than its object.
				if on < dateOf(p.since) {
					p.since = on.start()
				}
			}
		}
	}
}

// fillPrices applies the current price from today until the end of the month. An earlier day without a stored price
// gets that of the following day, so a pool's first price also covers its earlier usage.
func (p *pricedPool) fillPrices(today date) {
	next := p.current
	// The day before the retained ones may not have been deleted yet.
	for on := today.month().to; on >= today-retainedDays-1; on-- {
		if stored := p.prices[on]; stored != nil && (on < today || next == nil) && !stored.equal(next) {
			next = stored
		}
		if next != nil {
			p.prices[on] = next
		}
	}
}

// fee returns a day's part of the monthly fee. The day must have a price.
func (p *pricedPool) fee(on date) *big.Rat {
	if on < dateOf(p.since) {
		return new(big.Rat)
	}
	month := on.month()
	return times(p.prices[on].PerMonth, 1, int64(month.to-month.from+1))
}

func (p *Price) dataCost(c client.UsageCounts) *big.Rat { return times(p.PerGB, c.Bytes(), bytesPerGB) }

func (p *Price) instanceCost(c client.UsageCounts) *big.Rat {
	return times(p.PerHour, c.InstanceSeconds+c.RoundingSeconds, int64(time.Hour/time.Second))
}
