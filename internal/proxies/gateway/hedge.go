package gateway

import (
	"net/http"
	"slices"
	"sync"
	"time"

	"example.com/fairlead/internal/pkg/recent"
	"example.com/fairlead/internal/proxies/gateway/retry"
	"example.com/fairlead/internal/proxies/pacing"
)

// A hung proxy and a slow target look the same. So an attempt that takes too long continues, while the gateway
// also tries another proxy (hedging). If the request may not be duplicated, only new requests go elsewhere.

const (
	// A request waits twice as long as its host's slowest response within slowFor, but at most maxHedgeFactor
	// times Options.HedgeAfter. A slow site would otherwise get every request twice.
	maxHedgeFactor = 5
	slowFor        = 10 * time.Minute
	maxSlowHosts   = 1 << 13
	// A tunnel keeps its proxy for all of its requests, so a slow one is worth avoiding. It hedges after a fraction
	// 1/earlyHedge of Options.HedgeAfter, if connecting has already taken as long as slowConnect typical requests.
	earlyHedge  = 12
	slowConnect = 3
)

// mustHedge reports whether the latest attempt has been silent for so long that another should start. Connecting is
// harmless, so even a request that may be sent only once hedges until it has a connection.
func (x *exchange) mustHedge(waited time.Duration) bool {
	switch latest := len(x.pending) - 1; {
	case x.facts.Control, !x.attempts.MayHedge():
		return false
	case x.isEarlyHedge(waited):
		typical := x.slots.TypicalDuration(x.pending[0].Slot, x.target.host)

		return typical > 0 && !x.pacing.isLimiting(x.target.host, true) && waited > slowConnect*typical
	case x.facts.Opaque || x.pending[latest].dialed != nil:
		return waited > x.options.HedgeAfter
	default:
		return x.facts.MayDuplicate() && waited > x.overdueAfter()<<latest
	}
}

// isEarlyHedge reports whether a hedge after this wait would be a tunnel's one early hedge.
func (x *exchange) isEarlyHedge(waited time.Duration) bool {
	return x.mayHedgeEarly() && waited < x.options.HedgeAfter
}

// mayHedgeEarly reports whether a tunnel's first attempt is connecting, and any other proxy would do as well.
func (x *exchange) mayHedgeEarly() bool {
	return x.facts.Opaque && x.attempts.Counted() == 1 && x.pending[0].dialed != nil && x.login.session == "" &&
		len(x.login.selection.Pools) == 0 && !x.pending[0].Proxy.Rotating && !x.hedgedEarly
}

// mustKeepBack reports whether r is an error, while another attempt has sent the request and is still running.
func (x *exchange) mustKeepBack(r *response, o pacing.Outcome) bool {
	isError := o.Refused() || r.head.Status >= http.StatusBadRequest

	return isError && slices.ContainsFunc(x.pending, func(other *response) bool { return other.dialed == nil })
}

// keepBack ends an attempt with an error response while another attempt is running. The error may be due to that attempt,
// as when a link works only once, so the client gets it only if no other response arrives.
func (x *exchange) keepBack(r *response, o pacing.Outcome) {
	r.deliverable = true
	r.state.Refusal.Outcome = o
	x.end(r, retry.KeptBack)

	// The other proxy may hang, so later requests avoid it meanwhile.
	x.slots.Blame(x.attempts.Blame(&x.facts).Suspects, x.target.host, r.Slot)
}

// slowHosts remembers the hosts that took long to respond. It is safe for concurrent use.
type slowHosts struct {
	mu      sync.Mutex
	slowest recent.Map[string, slowResponse]
}

type slowResponse struct {
	latency time.Duration
	at      time.Time
}

// recordLatency records how long the target took to respond.
func (f *failover) recordLatency(latency time.Duration) {
	if latency < f.options.HedgeAfter/2 {
		return
	}
	f.slow.mu.Lock()
	defer f.slow.mu.Unlock()
	if before, _ := f.slow.slowest.Get(f.target.host); latency > before.latency || time.Since(before.at) > slowFor {
		f.slow.slowest.Set(f.target.host, slowResponse{latency, time.Now()})
	}
}

// overdueAfter returns how long the target may take to respond before the proxy is suspected of hanging.
func (f *failover) overdueAfter() time.Duration {
	f.slow.mu.Lock()
	defer f.slow.mu.Unlock()
	least := f.options.HedgeAfter
	if slowest, _ := f.slow.slowest.Get(f.target.host); time.Since(slowest.at) <= slowFor {
		return max(least, min(2*slowest.latency, maxHedgeFactor*least, f.options.IdleTimeout/3))
	}
	return least
}
