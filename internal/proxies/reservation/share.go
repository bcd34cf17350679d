package reservation

import (
	"hash/fnv"
	"math/bits"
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
	MaxGrace = 10 * time.Minute
	// MinLocalRate, per minute, is the lowest limit whose share is spent while the API is available. The requests of
	// two gateways can coincide, which a site that expects long pauses would notice.
	MinLocalRate = 60
)

// PathHeartbeat takes a Heartbeat by PUT. An API of release 0.4.0 lacks it.
const PathHeartbeat = "/v1/gateway/heartbeat"

// These headers extend orders and renewals. They are not fields, because an older API rejects unknown fields.
const (
	// HeaderGateway holds Heartbeat.Gateway, and HeaderGrace the seconds to add to a lease's TTL.
	HeaderGateway = "Fairlead-Gateway"
	HeaderGrace   = "Fairlead-Grace"
	// HeaderPrepaid marks an order whose requests the gateway counts against its own share of the target's limits.
	HeaderPrepaid = "Fairlead-Prepaid"
)

// Unlimited stands for a missing limit, because JSON has no infinity.
const Unlimited = 1e18

// Limit holds the limits of a site, or an amount of them.
type Limit struct {
	// Site names what the hosts of a target pattern share. It is empty if each host has its own limits.
	Site       string  `json:"site,omitempty"`
	PerMinute  float64 `json:"perMinute,omitempty"`
	PerProxy   float64 `json:"perProxy,omitempty"`
	Concurrent float64 `json:"concurrent,omitempty"`
}

// Covers reports whether an amount is within l.
func (l Limit) Covers(amount Limit) bool {
	return amount.PerMinute <= l.PerMinute && amount.PerProxy <= l.PerProxy && amount.Concurrent <= l.Concurrent
}

// Share is a set of parts, with one bit for each. The requests that a limit allows are dealt to the parts in turn,
// like cards, so rounding loses nothing: disjoint shares of even the smallest limit add up to that limit.
type Share uint64

// Parts is the number of parts. AllGateways holds four of every five; the API retains the others.
const (
	Parts             = 60
	AllGateways Share = 0b11011 * ((1<<Parts - 1) / 0b11111)
)

// Of returns the amount of l that s may spend. It is zero if that would allow no request.
func (s Share) Of(l Limit) Limit {
	// The first concurrent request, and the first on each proxy, stay with the API. A crashed gateway would otherwise
	// stop a site whose limit is 1.
	own := Limit{PerMinute: s.units(l.PerMinute), PerProxy: s.units(l.PerProxy - 1), Concurrent: s.units(l.Concurrent - 1)}
	if l.PerMinute < 1 && s&1 != 0 {
		own.PerMinute = l.PerMinute
	}
	if s == 0 || min(own.PerMinute, own.PerProxy, own.Concurrent) <= 0 {
		return Limit{}
	}
	return own
}

// Portion returns s as a fraction of AllGateways, for dividing what the API does not spend itself. It is 1 for a
// gateway without a share, which knows of no other gateway.
func (s Share) Portion() float64 {
	if s == 0 {
		return 1
	}
	return s.units(Parts) / AllGateways.units(Parts)
}

func (s Share) units(limit float64) float64 {
	if limit >= Unlimited {
		return Unlimited
	}
	n := int64(max(limit, 0))
	rounds, rest := n/Parts, s&(1<<(n%Parts)-1)
	return float64(rounds)*float64(bits.OnesCount64(uint64(s))) + float64(bits.OnesCount64(uint64(rest)))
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
