package shares

import "time"

// Heartbeat is the request with which a gateway renews its share of the site limits, and acknowledges the API's latest
// response.
type Heartbeat struct {
	// Gateway is the gateway's ID, as "LISTENER/PROCESS". Both parts are opaque. Only one process uses a listener at a
	// time, so a new process ID for a known listener means that the gateway has restarted.
	Gateway string `json:"gateway"`
	// Sequence increases with each heartbeat.
	Sequence int `json:"sequence"`
	// Confirms is the Sequence of the latest heartbeat that got a response, or 0 while the gateway cannot reach the API.
	// The API knows when it sent that response, so their clocks need not agree.
	Confirms int `json:"confirms,omitempty"`
	// GraceSeconds is how long the gateway continues to use its share while the API does not respond.
	GraceSeconds int64 `json:"graceSeconds"`
	// Stopping means that the process exits within GraceSeconds, after which the API releases its leases.
	Stopping bool `json:"stopping,omitempty"`
	// OldestRenewal is an upper bound on the time since the gateway acquired or renewed any of its leases. The API
	// releases older leases: the gateway never received them, and they would use capacity for the whole grace period.
	OldestRenewal time.Duration `json:"oldestRenewal"`
	// Holds is the current share, and the bits of earlier shares against which recent requests still count.
	Holds Share `json:"holds"`
	// Sites has the gateway's usage of each recalled site, which is a site whose requests the API grants one by one.
	Sites map[SiteID]SiteUse `json:"sites,omitempty"`
	// Leave means that the gateway has stopped using its share, and returns it.
	Leave bool `json:"leave,omitempty"`
}

// SiteUse is how much of a site's limits a gateway's recent requests have used.
type SiteUse struct {
	Limit
	// Keep requests a reservation of one concurrent request, for use while the gateway cannot reach the API.
	Keep bool `json:"keep,omitempty"`
}

// HeartbeatReply is the response to a Heartbeat.
type HeartbeatReply struct {
	// Share is the fraction of each site limit that the gateway may use without calling the API.
	Share Share `json:"share"`
	// Recalled has an entry for each recalled site. The value is true if the API has made the reservation that
	// SiteUse.Keep requested.
	Recalled map[SiteID]bool `json:"recalled,omitempty"`
}
