package client

import "time"

// UsageCost is the cost of a Usage at each day's prices. It covers the pools that the caller may read. Amounts are
// decimals with 6 places, and each list has one entry for each currency.
type UsageCost struct {
	// Rows has an entry for each of Usage.Rows.
	Rows  [][]Cost `json:"rows"`
	Total []Cost   `json:"total"`
	// Unpriced lists the pools that have matching usage on a day without a price.
	Unpriced []string `json:"unpriced,omitempty"`
	// Month covers the current month of each priced pool by currency, followed by the totals. Only UsageQuery.Pool narrows it.
	Month []CostForecast `json:"month"`
}

// Cost is the part of a group's cost that is in one currency.
type Cost struct {
	Currency string `json:"currency"`
	Amount   string `json:"amount"`
	// PerThousand is the cost of 1,000 successful requests, or "" if no request is known to have succeeded.
	PerThousand string `json:"perThousand,omitempty"`
	// OutcomeHidden means that Amount includes opaque tunnels, or requests that version 0.4.0 counted. Their successes
	// are unknown, so PerThousand is an upper bound.
	OutcomeHidden bool `json:"outcomeHidden,omitempty"`
}

// CostForecast is the cost of the current calendar month.
type CostForecast struct {
	// Pool is namespace/name, or empty for the total of a currency.
	Pool     string `json:"pool,omitempty"`
	Currency string `json:"currency"`
	SoFar    string `json:"soFar"`
	// Forecast assumes that the pool's usage continues at its mean rate since RateSince, which is zero for a
	// total and for a pool that no longer has a price.
	Forecast  string    `json:"forecast"`
	RateSince time.Time `json:"rateSince,omitzero"`
}
