package reservation

import (
	"hash/fnv"
	"math"
	"time"
)

// Each gateway holds a share of every site limit, and spends it without calling the API. The API spends the rest.
// When that is not enough for a site, the API recalls the site: the gateways stop spending their shares of it, and
// order each request from the API, which serves the clients in turn.
//
// A gateway that has had no response for StandbyAfter spends its shares of recalled sites too. The API stops counting
// on those after SilentAfter, which is sooner. So every limit holds, whichever side is cut off.
const (
	SilentAfter  = 2 * time.Second
	StandbyAfter = SilentAfter + time.Second/2
	// UsageWindow is how long a request counts against a limit per proxy.
	UsageWindow = time.Minute + time.Second/2
	// MaxGrace limits how long a gateway may serve without the API.
	MaxGrace = time.Hour
)

// PathHeartbeat takes a Heartbeat by PUT. An API of release 0.4.0 lacks it.
const PathHeartbeat = "/v1/gateway/heartbeat"

// These headers extend orders and renewals. They are not fields, because an older API rejects unknown fields.
const (
	// HeaderGateway holds Heartbeat.Gateway, and HeaderGrace Heartbeat.GraceSeconds.
	HeaderGateway = "Fairlead-Gateway"
	HeaderGrace   = "Fairlead-Grace"
	// HeaderPrepaid marks an order whose requests the gateway counts against its own share of the target's limits.
	HeaderPrepaid = "Fairlead-Prepaid"
)

// Share is a fraction of every limit, in millionths.
type Share int

// Whole is all of a limit, and AllGateways the part that the gateways divide among themselves.
const (
	Whole       Share = 1_000_000
	AllGateways Share = Whole * 4 / 5
)

// Of returns the share of a finite limit. It rounds down, so the shares never add up to more within any minute.
func (s Share) Of(limit float64) float64 { return math.Floor(limit * float64(s) / float64(Whole)) }

// Unlimited stands for a missing limit, because JSON has no infinity.
const Unlimited = 1e18

// Limit holds the limits of a target pattern.
type Limit struct {
	// Site names what the matching hosts share. It is empty if each host has its own limits.
	Site       string  `json:"site,omitempty"`
	PerMinute  float64 `json:"perMinute"`
	PerProxy   float64 `json:"perProxy"`
	Concurrent float64 `json:"concurrent"`
}

// SiteID identifies a site without showing one team the hosts that another crawls.
type SiteID uint64

// IDOf returns the ID of a site's name.
func IDOf(site string) SiteID {
	h := fnv.New64a()
	_, _ = h.Write([]byte(site)) // never fails
	return SiteID(h.Sum64())
}

// Heartbeat renews a gateway's share, and confirms the latest Allowance.
type Heartbeat struct {
	// Gateway is "place/process". Both parts are opaque. Two processes never listen at one place at the same time.
	Gateway string `json:"gateway"`
	// Sequence increases with each heartbeat.
	Sequence int `json:"sequence"`
	// GraceSeconds is how long the gateway spends its share without a response.
	GraceSeconds int64 `json:"graceSeconds"`
	// Holds is the share that the gateway's recent requests may still occupy.
	Holds Share `json:"holds"`
	// Confirms is zero while the gateway is cut off. Sites is then empty.
	Confirms Stamp `json:"confirms,omitzero"`
	// Sites reports what the gateway uses of the recalled sites.
	Sites []SiteUse `json:"sites,omitempty"`
	// Leave returns the share. Sites then covers all sites.
	Leave bool `json:"leave,omitempty"`
}

// SiteUse is what a gateway has spent of its share of one site.
type SiteUse struct {
	Site string `json:"site"`
	// Open counts the requests in progress.
	Open int `json:"open,omitempty"`
	// Keep asks the API to reserve one concurrent request, which the gateway can use if it is cut off.
	Keep bool `json:"keep,omitempty"`
	// Spent means that the gateway took a turn since its last report. ByProxy then counts its requests within
	// UsageWindow, by proxy UID.
	Spent   bool           `json:"spent,omitempty"`
	ByProxy map[string]int `json:"byProxy,omitempty"`
}

// Allowance is the response to a Heartbeat.
type Allowance struct {
	Stamp Stamp `json:"stamp"`
	Share Share `json:"share"`
	// Recalled lists the recalled sites, and Kept those for which SiteUse.Keep is in effect.
	Recalled []SiteID `json:"recalled,omitempty"`
	Kept     []SiteID `json:"kept,omitempty"`
}

// Stamp identifies an Allowance by the API's own clock and count of recalls, so no clocks need to agree.
type Stamp struct {
	Epoch   string        `json:"epoch"`
	Time    time.Duration `json:"time"`
	Recalls int           `json:"recalls"`
}
