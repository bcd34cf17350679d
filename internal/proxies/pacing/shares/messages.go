package shares

import "time"

// Heartbeat renews a gateway's share, and confirms the latest response.
type Heartbeat struct {
	// Gateway is "place/process". Both parts are opaque. Two processes never listen at one place at the same time.
	Gateway string `json:"gateway"`
	// Sequence increases with each heartbeat. Confirms is that of the latest heartbeat that got a response, or 0 while
	// the gateway is cut off. The API knows when it sent that response, so no clocks need to agree.
	Sequence int `json:"sequence"`
	Confirms int `json:"confirms,omitempty"`
	// GraceSeconds is how long the gateway spends its share without a response. If Stopping is true, the process exits
	// within that time, so its leases end then too.
	GraceSeconds int64 `json:"graceSeconds"`
	Stopping     bool  `json:"stopping,omitempty"`
	// OldestRenewal bounds the time since the gateway ordered or renewed any lease that it holds. An older lease is one
	// whose grant was lost, and would otherwise hold capacity for the whole grace period.
	OldestRenewal time.Duration `json:"oldestRenewal"`
	// Holds is the share that the gateway's recent requests may still occupy. Sites has the exact amounts for the
	// recalled sites.
	Holds Share              `json:"holds"`
	Sites map[SiteID]SiteUse `json:"sites,omitempty"`
	// Leave means that the gateway has stopped spending its share.
	Leave bool `json:"leave,omitempty"`
}

// SiteUse is the amount of a site's limits that a gateway's recent requests occupy.
type SiteUse struct {
	Limit
	// Keep asks the API to reserve one concurrent request, which the gateway can use if it is cut off.
	Keep bool `json:"keep,omitempty"`
}

// Allowance is the response to a Heartbeat.
type Allowance struct {
	Share Share `json:"share"`
	// Recalled has an entry for each recalled site. It is true if SiteUse.Keep is in effect.
	Recalled map[SiteID]bool `json:"recalled,omitempty"`
}
