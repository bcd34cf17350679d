package gateway

import (
	"context"
	"slices"
	"sync"
	"time"

	"example.com/fairlead/internal/pkg/recent"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/pacing"
)

const (
	publishEvery = time.Second
	// calmFor is how long a host must have shown no limit before the gateway paces it by itself again.
	calmFor        = 30 * time.Second
	maxSharedHosts = 1 << 12
)

// pacers chooses between the gateway's own pacer and that of the API. Gateways that learned a limit separately would
// each take the other's requests for a lower limit, so they share the API's pacer for a host that has shown one. Without
// the API, each continues with its own.
type pacers struct {
	own    *pacing.Pacer
	broker *slots.Broker

	mu     sync.Mutex
	shared recent.Map[string, sharedHost]
	// disproved has a finding for each wait that a trial has disproved since the last publication.
	disproved []pacing.HostFinding
}

type sharedHost struct {
	// limitedAt is when a host that the API paces last showed a limit. It stays zero until notBefore.
	limitedAt, notBefore time.Time
}

// grantedTurn is a turn from either pacer. The zero value is none.
type grantedTurn struct {
	// proxy is a UID. banned is true if that proxy is still in a ban's cooldown.
	proxy  string
	banned bool
	// outcast is pacing.TurnResult.Outcast.
	outcast bool
	own     pacing.ProxyTurn
	// id is set if the turn is the API's.
	id, token, host string
}

func (p *pacers) isShared(host string) bool {
	return !p.limitedAt(host).IsZero() && p.broker.SharesPacer()
}

func (p *pacers) limitedAt(host string) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()

	h, _ := p.shared.Get(host)

	return h.limitedAt
}

// noteLimit records whether a response through the API's pacer has shown a limit.
func (p *pacers) noteLimit(host string, limited bool) {
	p.mu.Lock()
	defer p.mu.Unlock()

	switch h, _ := p.shared.Get(host); {
	case time.Now().Before(h.notBefore):
	case limited:
		p.shared.Set(host, sharedHost{limitedAt: time.Now()})
	case !h.limitedAt.IsZero() && time.Since(h.limitedAt) > calmFor:
		p.shared.Set(host, sharedHost{})
		p.own.ForgetHost(host)
	}
}

// endPauses ends a host's pauses, which have proved mistaken. Those of the API's pacer last until the given time, so the
// gateway paces the host by itself until then. The direct leases of the pool that was served resume too.
func (p *pacers) endPauses(host string, served pacing.Pool, until time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.disproved = append(p.disproved, pacing.HostFinding{Host: host, Pool: served, Finding: pacing.Finding{Resumed: true}})
	p.shared.Set(host, sharedHost{notBefore: until})
	p.own.ForgetHost(host)
}

// isLimiting reports whether a request must get its turn before its slot. An opaque tunnel cannot show that a limit is over,
// so it follows only a recent one.
func (p *pacers) isLimiting(host string, opaque bool) bool {
	if p.own.IsLimiting(host) {
		return true
	}

	return p.isShared(host) && (!opaque || time.Since(p.limitedAt(host)) < calmFor)
}

// tryTake returns a turn for a slot, if that is due now. A trial is always due.
func (p *pacers) tryTake(r *pacing.TurnRequest, use slots.Use) (_ grantedTurn, ok bool) {
	if !use.Trial && p.isShared(r.Host) {
		return grantedTurn{}, false
	}

	r.Control = r.Control || use.Trial
	own, ok := p.own.TryTake(r, slots.CandidateOf(&use.Proxy))

	return grantedTurn{proxy: use.Proxy.UID, own: own}, ok
}

// await is pacing.Pacer.Wait. It returns a turn, or else Result.Due.
func (p *pacers) await(ctx context.Context, token string, r *pacing.TurnRequest) (t grantedTurn, due time.Duration) {
	if len(r.Candidates) == 0 {
		return grantedTurn{}, 0
	}

	var result pacing.TurnResult

	shared := p.isShared(r.Host)
	if shared {
		var err error

		p.own.Vouch(r)
		result, err = p.broker.AwaitSharedTurn(ctx, token, *r)
		shared = err == nil
	}

	if !shared {
		t.own, result = p.own.Wait(ctx, *r)
	}

	banned := slices.ContainsFunc(r.Candidates, func(c pacing.Candidate) bool { return c.Banned && c.Proxy == result.Proxy })

	return grantedTurn{proxy: result.Proxy, banned: banned, outcast: result.Outcast, own: t.own, id: result.ID, token: token, host: r.Host}, result.Due
}

// observe ends a turn, and returns what follows from its attempt.
func (p *pacers) observe(ctx context.Context, t grantedTurn, attempt pacing.Attempt) pacing.ObservationReply {
	if t.own.Valid() {
		return t.own.Observe(attempt)
	}

	if t.id == "" { // the request was sent out of turn
		return pacing.ObservationReply{}
	}

	v, err := p.broker.ObserveSharedTurn(ctx, t.token, pacing.Observation{ID: t.id, Attempt: attempt})
	if err != nil {
		v.Action = pacing.Retry
		v.Inquiry = attempt.Inquiry

		return v
	}

	if attempt.Status != 0 {
		p.noteLimit(t.host, v.Limited)
	}

	return v
}

// end is like observe for a caller that needs no verdict. t may be none.
func (p *pacers) end(ctx context.Context, t grantedTurn, attempt pacing.Attempt) {
	switch {
	case t.own.Valid():
		t.own.Observe(attempt)
	case t.id != "":
		go p.observe(ctx, t, attempt)
	}
}

func (p *pacers) cancel(ctx context.Context, t grantedTurn) { p.end(ctx, t, pacing.Attempt{}) }

// share hands a host over to the API's pacer if other gateways crawl too, and repeats the refusal that has shown its limit.
func (p *pacers) share(ctx context.Context, token string, r *pacing.TurnRequest, attempt pacing.Attempt) {
	if !p.broker.SharesPacer() {
		return
	}

	p.noteLimit(r.Host, true)

	if !p.isShared(r.Host) {
		return
	}

	r.Control = true

	if t, _ := p.await(ctx, token, r); t.id != "" {
		p.observe(ctx, t, attempt)
	} else {
		p.cancel(ctx, t)
	}
}

// publish sends the gateway's own findings to the API until ctx is canceled.
func (p *pacers) publish(ctx context.Context) {
	ticker := time.NewTicker(publishEvery)
	defer ticker.Stop()

	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}

		p.mu.Lock()
		disproved := p.disproved
		p.disproved = nil
		p.mu.Unlock()

		current := slices.DeleteFunc(p.own.Findings(), func(f pacing.HostFinding) bool { return p.isShared(f.Host) })
		p.broker.PublishFindings(ctx, append(disproved, current...))
	}
}
