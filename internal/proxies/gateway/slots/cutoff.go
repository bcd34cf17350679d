package slots

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"sync/atomic"

	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/pkg/recent"
	"example.com/fairlead/internal/proxies/reservation"
)

const byteLimitOffline = " has used this gateway's part of its byte limit while the lease API is unavailable"

// byteCounts lets an account keep its byte limits during an outage.
type byteCounts struct {
	// known is the API's latest response. byPool counts the bytes since then, by namespace/name.
	known  reservation.Synced
	byPool map[string]*atomic.Int64
}

// Bytes returns the counter to which the caller adds the bytes that s transfers.
func (s *Slot) Bytes() *atomic.Int64 { return s.bytes }

// CutOff returns a *Refusal if the transfer on s must stop, because its token was revoked or a byte limit was reached.
// It is safe for concurrent use.
func (s *Slot) CutOff() error {
	if reason := s.cutOff.Load(); reason != nil {
		return reason
	}
	return nil
}

func byteLimit(message string) *Refusal {
	return &Refusal{Status: http.StatusServiceUnavailable, Code: CodeByteLimit, Message: message, Final: true}
}

// The methods below require b.mu.

func (c *byteCounts) of(p *proxy) *atomic.Int64 {
	pool := p.pool()
	if c.byPool[pool] == nil {
		c.byPool = with(c.byPool, pool, new(atomic.Int64))
	}
	return c.byPool[pool]
}

func (p *proxy) pool() string { return access.NamespaceOf(p.Name) + "/" + p.Attributes["pool"] }

// applyByteLimits stores the state of the byte limits, and starts counting from there.
func (b *Broker) applyByteLimits(a *account, synced *reservation.Synced) {
	a.bytes.known = *synced
	for _, count := range a.bytes.byPool {
		count.Store(0)
	}
	b.enforceByteLimits(a)
}

// checkByteLimits applies the limits of which the gateway has used up its part during an outage.
func (b *Broker) checkByteLimits(a *account) {
	known, portion := &a.bytes.known, b.share.Portion()
	for _, l := range known.BytesLeft {
		switch {
		case float64(b.bytesSinceSync(a, l.Pool)) < portion*float64(l.Bytes):
		case l.Pool == "":
			known.TokenLimit = "token " + a.name + byteLimitOffline
		default:
			known.PoolLimits = with(known.PoolLimits, l.Pool, "pool "+l.Pool+byteLimitOffline)
		}
	}
	b.enforceByteLimits(a)
}

// bytesSinceSync returns the bytes of all accounts in a pool or, if pool is empty, those of a in all pools.
func (b *Broker) bytesSinceSync(a *account, pool string) (n int64) {
	for _, each := range b.accounts {
		for name, count := range each.bytes.byPool {
			if name == pool || pool == "" && each == a {
				n += count.Load()
			}
		}
	}
	return n
}

// reachedByteLimit returns the refusal for a request whose token, or every pool, has reached its limit, or nil.
func (f *fleet) reachedByteLimit(w *waiter) *Refusal {
	known := &w.account.bytes.known
	if known.TokenLimit != "" {
		return byteLimit(known.TokenLimit)
	}
	if len(known.PoolLimits) == 0 || len(f.ring(w.account.confine(NewSelection(w.Selection.Terms)))) > 0 {
		return nil
	}
	for _, p := range f.ring(NewSelection(w.Selection.Terms)) {
		if message := known.PoolLimits[p.pool()]; message != "" {
			return byteLimit(message)
		}
	}
	return nil
}

// enforceByteLimits cuts off the slots that are subject to a reached byte limit. Further requests then need an order,
// which the API refuses or serves from another pool.
func (b *Broker) enforceByteLimits(a *account) {
	synced := &a.bytes.known
	if pools := slices.Sorted(maps.Keys(synced.PoolLimits)); !slices.Equal(pools, a.exhaustedPools) {
		a.exhaustedPools, a.selections = pools, recent.Map[string, *Selection]{Limit: maxRings}
	}
	if synced.TokenLimit == "" && len(synced.PoolLimits) == 0 {
		return
	}
	b.cutOff(a, func(p *proxy) *Refusal {
		if message := cmp.Or(synced.TokenLimit, synced.PoolLimits[p.pool()]); message != "" {
			return byteLimit(message)
		}
		return nil
	})
}

// cutOff stops the account's transfers and tunnels through the proxies for which it gets a reason.
func (b *Broker) cutOff(a *account, reasonFor func(*proxy) *Refusal) {
	for s := range a.slots {
		if reason := reasonFor(s.proxy); reason != nil {
			s.cutOff.Store(reason)
			s.release()
			s.lose()
		}
	}
	for _, h := range b.tunnels.parkedOf(a) {
		if p := b.fleet.proxies[h.request.only]; p == nil || reasonFor(p) != nil {
			h.close(true)
		}
	}
}
