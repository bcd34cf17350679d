// Package shares divides the limits of sites between the API and the gateways. It has no I/O, no lock and no clock.
//
// Each gateway holds a share of every site limit, and spends it without calling the API; see Spender. The API spends
// the rest; see Dealer. When that is not enough for a site, the API recalls the site: the gateways stop spending their
// shares of it, and the API grants each request, serving the clients in turn.
//
// A gateway that has had no response for StandbyAfter spends its share of a recalled site too. The API withholds that
// share after SilentAfter, which is sooner. So every limit holds, whichever side is cut off.
package shares

import (
	"hash/fnv"
	"math/bits"
	"time"
)

// Both sides rely on these values, so they cannot change between releases that work together.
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
	// Unlimited stands for a missing limit, because JSON has no infinity.
	Unlimited = 1e18
)

// CatchUp is how late a turn may be taken without delaying the following ones. Timers fire late, so a limit of
// hundreds of requests per second would otherwise not be reached.
const CatchUp = 10 * time.Millisecond

// UntilNextTurn spaces requests evenly. It returns the time from a request to the next turn, given how long after its
// own turn the request was sent.
func UntilNextTurn(late, interval time.Duration) time.Duration {
	if late > CatchUp {
		return interval
	}

	return interval - max(late, 0)
}

// Limit holds the limits of a site, or an amount of them.
type Limit struct {
	// Site names what the hosts of a target pattern share. It is empty if each host has its own limits.
	Site       string  `json:"site,omitempty"`
	PerMinute  float64 `json:"perMinute,omitempty"`
	PerProxy   float64 `json:"perProxy,omitempty"`
	Concurrent float64 `json:"concurrent,omitempty"`
}

func (l Limit) covers(amount Limit) bool {
	return amount.PerMinute <= l.PerMinute && amount.PerProxy <= l.PerProxy && amount.Concurrent <= l.Concurrent
}

// Share is a subset of 60 bits. The requests that a limit allows are dealt to the bits in turn, like cards, so rounding
// loses nothing: disjoint shares of even the smallest limit add up to that limit.
type Share uint64

const shareBits = 60

// AllGateways is the union of the gateways' shares. The API retains the third of every five bits.
var AllGateways = func() (all Share) {
	for bit := range shareBits {
		if bit%5 != 2 {
			all |= 1 << bit
		}
	}
	return all
}()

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

func (s Share) units(limit float64) float64 {
	if limit >= Unlimited {
		return Unlimited
	}
	n := int64(max(limit, 0))
	rounds, rest := n/shareBits, s&(1<<(n%shareBits)-1)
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

// Interval returns the spacing of requests at a rate per minute, up to a day.
func Interval(perMinute float64) time.Duration {
	return time.Duration(min(float64(time.Minute)/perMinute, float64(24*time.Hour)))
}
