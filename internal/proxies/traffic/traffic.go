// Package traffic counts requests by site, proxy and pool in bounded memory. A gateway sums its
// traffic in a Meter and sends it in batches to the API's leader, which adds it to a Store.
package traffic

import (
	"math"
	"slices"
	"time"

	"example.com/fairlead/api/client"
)

const (
	// PathBatch is the path prefix to which a gateway PUTs a Batch. The batch's ID follows it. Repeating an ID
	// has no effect.
	PathBatch = "/v1/gateway/traffic/"
	// HeaderCounted marks a gateway's lease reports, so that the API does not count requests that the gateway's
	// batches already include.
	HeaderCounted = "X-Fairlead-Counted"
	// ReasonBadCertificate is the gateway's error code for a site whose certificate it rejects.
	ReasonBadCertificate = "bad_certificate"
)

// banGracePeriod is the time after a ban or rate limit during which a successful tunnel does not count as a
// recovery. A tunnel is weak evidence: it can open even if the site rejects every request inside it.
const banGracePeriod = time.Minute

// Result is the outcome of one use of a proxy.
type Result string

// The possible results. See client.TrafficCounts for their meanings.
const (
	OK           Result = "ok"
	Banned       Result = "banned"
	RateLimited  Result = "rate_limited"
	HTTPError    Result = "http_error"
	Failed       Result = "failed"
	Tunnel       Result = "tunnel"
	TunnelFailed Result = "tunnel_failed"
)

// Event is one use of a proxy. Without a Result it counts no request.
type Event struct {
	Key
	// Token is the API token with which a gateway reports the event.
	Token string
	// Client is the name of the client, for an event that is added to a Store directly.
	Client string
	// Run is the name of a run of `fairlead connect`, or empty.
	Run    string
	At     time.Time
	Result Result
	// Reported is true if the event comes from a client's report on a lease, rather than from the gateway.
	Reported bool
	// Latency, and the Wait for a lease, are 0 if they are unknown.
	Latency, Wait time.Duration
	// Sent and Received count bodies and the contents of tunnels. WireSent and WireReceived count all bytes on the
	// connection to the proxy.
	Sent, Received, WireSent, WireReceived int64
	// Lost and Redirect add to an attempt that another event counts. See ExitCounts and Redirect.
	Lost     bool
	Redirect *Redirect
}

// Served reports whether the event is a successful response or an opened tunnel.
func (e *Event) Served() bool { return e.Result == OK || e.Result == Tunnel }

// Key identifies the traffic to one host through one proxy.
type Key struct {
	// Host is empty for traffic that is not attributed to a site.
	Host string `json:"host,omitempty"`
	// Proxy is namespace/name.
	Proxy string `json:"proxy"`
}

// Batch is part of a gateway's traffic.
type Batch struct {
	// Now is the gateway's clock in Unix nanoseconds. The receiver uses it to correct the samples' times for
	// clock skew.
	Now      int64     `json:"now"`
	Samples  []Sample  `json:"samples"`
	Refusals []Refused `json:"refusals,omitempty"`
	// Failures has at most BatchRefusals entries.
	Failures []FailedRequest `json:"failures,omitempty"`
	// Wire is always true. Only the API of 0.13.0 reads it, and would otherwise ignore the bytes on the wire.
	Wire bool `json:"wire,omitempty"`
	// Client is the name of the sender. The receiver sets it.
	Client string `json:"-"`
}

// OnWire returns the samples with Sent and Received as a vendor counts them.
func (b *Batch) OnWire() []Sample {
	samples := slices.Clone(b.Samples)
	for i := range samples {
		s := &samples[i]
		s.Sent, s.Received = s.WireSent, s.WireReceived
	}
	return samples
}

// Sample sums the events of one Key, Token and Run.
type Sample struct {
	Key
	Token        string `json:"-"`
	Run          string `json:"run,omitempty"`
	WireSent     int64  `json:"wireSent,omitempty"`
	WireReceived int64  `json:"wireReceived,omitempty"`

	Redirects Redirects `json:"redirects,omitempty"`
	counts
	streak
}

// Add counts an event.
func (s *Sample) Add(e *Event) {
	s.Sent += e.Sent
	s.Received += e.Received
	s.WireSent += e.WireSent
	s.WireReceived += e.WireReceived
	if e.Wait > 0 {
		s.Waits++
		s.Wait += int64(e.Wait)
	}
	if e.Latency > 0 {
		s.Timed++
		s.Latency += int64(e.Latency)
	}
	if e.Reported {
		s.Reported++
	}

	if e.Lost {
		s.Lost++
	}

	if e.Redirect != nil {
		s.Redirects.Add(*e.Redirect)
	}

	s.count(e.Result)
	switch at := e.At.UnixNano(); e.Result {
	case OK:
		s.merge(streak{LastSuccess: at})
	case Tunnel:
		s.merge(streak{LastTunnel: at})
	case Banned, RateLimited:
		s.merge(streak{FailingSince: at, LastFailure: at, Failure: e.Result})
	case Failed, TunnelFailed:
		s.merge(streak{FailingSince: at, LastFailure: at, Failure: Failed})
	}
}

// Valid reports whether s could have come from a Meter.
func (s *Sample) Valid() bool {
	knownFailure := s.Failure == "" || s.Failure == Banned || s.Failure == RateLimited || s.Failure == Failed

	return min(s.Sent, s.Received, s.WireSent, s.WireReceived, s.Latency, s.Wait) >= 0 && knownFailure && ValidRunName(s.Run) && s.Redirects.Valid()
}

// counts is the compact form of client.TrafficCounts.
type counts struct {
	OK            uint32 `json:"ok,omitempty"`
	Banned        uint32 `json:"banned,omitempty"`
	RateLimited   uint32 `json:"rateLimited,omitempty"`
	HTTPErrors    uint32 `json:"httpErrors,omitempty"`
	Failed        uint32 `json:"failed,omitempty"`
	Reported      uint32 `json:"-"`
	Tunnels       uint32 `json:"tunnels,omitempty"`
	TunnelsFailed uint32 `json:"tunnelsFailed,omitempty"`
	Refused       uint32 `json:"-"`
	NoProxy       uint32 `json:"-"`
	Lost          uint32 `json:"lost,omitempty"`
	// Timed counts the events with a known latency, and Waits those with a known wait for a lease. Latency and Wait
	// are their sums, in nanoseconds.
	Timed    uint32 `json:"timed,omitempty"`
	Waits    uint32 `json:"waits,omitempty"`
	Latency  int64  `json:"latency,omitempty"`
	Wait     int64  `json:"wait,omitempty"`
	Sent     int64  `json:"sent,omitempty"`
	Received int64  `json:"received,omitempty"`
}

func (c *counts) count(r Result) {
	switch r {
	case OK:
		c.OK++
	case Banned:
		c.Banned++
	case RateLimited:
		c.RateLimited++
	case HTTPError:
		c.HTTPErrors++
	case Failed:
		c.Failed++
	case Tunnel:
		c.Tunnels++
	case TunnelFailed:
		c.TunnelsFailed++
	}
}

func (c *counts) add(o *counts) {
	c.OK += o.OK
	c.Banned += o.Banned
	c.RateLimited += o.RateLimited
	c.HTTPErrors += o.HTTPErrors
	c.Failed += o.Failed
	c.Reported += o.Reported
	c.Tunnels += o.Tunnels
	c.TunnelsFailed += o.TunnelsFailed
	c.Refused += o.Refused
	c.NoProxy += o.NoProxy
	c.Lost += o.Lost
	c.Waits += o.Waits
	c.Wait += o.Wait
	c.Timed += o.Timed
	c.Latency += o.Latency
	c.Sent += o.Sent
	c.Received += o.Received
}

// weight scores the traffic in c. The Store tracks a limited number of keys, such as sites, and prefers to retain
// those with a high total weight. Bans and rate limits weigh most, because operators search for them.
func (c *counts) weight() int64 {
	const rejection = 10
	return int64(c.OK) + int64(c.HTTPErrors) + int64(c.Failed) + int64(c.Tunnels) + int64(c.TunnelsFailed) + int64(c.Refused) +
		rejection*(int64(c.Banned)+int64(c.RateLimited))
}

// sum accumulates counts in 64-bit fields, because a long period could overflow 32 bits.
type sum struct {
	client.TrafficCounts
	lost          int64
	timed, waits  int64
	latency, wait float64
}

// add adds c, or subtracts it if sign is -1.
func (s *sum) add(c *counts, sign int64) {
	s.Succeeded += sign * int64(c.OK)
	s.Banned += sign * int64(c.Banned)
	s.RateLimited += sign * int64(c.RateLimited)
	s.HTTPErrors += sign * int64(c.HTTPErrors)
	s.Failed += sign * int64(c.Failed)
	s.Reported += sign * int64(c.Reported)
	s.Tunnels += sign * int64(c.Tunnels)
	s.TunnelsFailed += sign * int64(c.TunnelsFailed)
	s.BytesSent += sign * c.Sent
	s.BytesReceived += sign * c.Received
	s.Refused += sign * int64(c.Refused)
	s.NoProxy += sign * int64(c.NoProxy)
	s.lost += sign * int64(c.Lost)
	s.waits += sign * int64(c.Waits)
	s.wait += float64(sign * c.Wait)
	s.timed += sign * int64(c.Timed)
	s.latency += float64(sign * c.Latency)
}

func (s *sum) view() client.TrafficCounts {
	v := s.TrafficCounts
	v.Requests = v.Succeeded + v.Banned + v.RateLimited + v.HTTPErrors + v.Failed
	v.LatencyMillis, v.WaitMillis = meanMillis(s.latency, s.timed), meanMillis(s.wait, s.waits)
	return v
}

func meanMillis(nanos float64, n int64) float64 {
	if n <= 0 {
		return 0
	}
	return math.Round(nanos/float64(n)/1e3) / 1e3
}

// streak tracks the failures since the last success. Times are Unix nanoseconds, or 0.
type streak struct {
	LastSuccess  int64  `json:"lastSuccess,omitempty"`
	LastTunnel   int64  `json:"lastTunnel,omitempty"`
	FailingSince int64  `json:"failingSince,omitempty"`
	LastFailure  int64  `json:"lastFailure,omitempty"`
	Failure      Result `json:"failure,omitempty"`
	// cleared is when an operator last ended the streak.
	cleared int64
}

// merge combines o into s. Updates may arrive in any order, because batches and reports can overtake each
// other.
//
// A successful request ends any streak. A successful tunnel ends a streak of failed connections at once. To end a
// streak of bans or rate limits, the tunnel must come more than banGracePeriod after the last failure.
func (s *streak) merge(o streak) {
	s.LastSuccess, s.LastTunnel = max(s.LastSuccess, o.LastSuccess), max(s.LastTunnel, o.LastTunnel)
	s.cleared = max(s.cleared, o.cleared)

	if s.FailingSince == 0 && o.FailingSince == 0 {
		return
	}
	failures := [...]int64{s.FailingSince, s.LastFailure, o.FailingSince, o.LastFailure}
	if o.LastFailure >= s.LastFailure {
		s.LastFailure, s.Failure = o.LastFailure, o.Failure
	}

	recovered := max(s.LastSuccess, s.LastTunnel-int64(banGracePeriod), s.cleared+1)
	if s.Failure == Failed {
		recovered = max(recovered, s.LastTunnel)
	}
	s.FailingSince = 0
	for _, at := range failures {
		if at >= recovered && (s.FailingSince == 0 || at < s.FailingSince) {
			s.FailingSince = at
		}
	}
}

// shifted returns s with offset added to its times, which are capped at now.
func (s streak) shifted(offset, now int64) streak {
	for _, at := range [...]*int64{&s.LastSuccess, &s.LastTunnel, &s.FailingSince, &s.LastFailure} {
		if *at != 0 {
			*at = min(*at+offset, now)
		}
	}
	return s
}
