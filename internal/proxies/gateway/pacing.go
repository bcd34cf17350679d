package gateway

import (
	"context"
	"slices"
	"sync"
	"time"

	"example.com/fairlead/internal/pkg/recent"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/pacing/classify"
	"example.com/fairlead/internal/proxies/pacing/wait"
)

const (
	publishEvery = time.Second
	// calmFor is how long a host must have shown no limit before the gateway paces it by itself again.
	calmFor        = 30 * time.Second
	maxSharedHosts = 1 << 12
)

// pacing chooses between the gateway's own pacer and that of the API. Gateways that learned a limit separately would
// each take the other's requests for a lower limit, so they share the API's pacer for a host that has shown one. Without
// the API, each continues with its own.
type pacing struct {
	own    *wait.Pacer
	broker *slots.Broker

	mu     sync.Mutex
	shared recent.Map[string, sharedHost]
	// disproved has a finding for each wait that a trial has disproved since the last publication.
	disproved []wait.HostFinding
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
	// outcast is wait.Result.Outcast.
	outcast bool
	own     wait.ProxyTurn
	// id is set if the turn is the API's.
	id, token, host string
}

func (p *pacing) isShared(host string) bool {
	return !p.limitedAt(host).IsZero() && p.broker.SharesPacer()
}

func (p *pacing) limitedAt(host string) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()

	h, _ := p.shared.Get(host)

	return h.limitedAt
}

// noteLimit records whether a response through the API's pacer has shown a limit.
func (p *pacing) noteLimit(host string, limited bool) {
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
func (p *pacing) endPauses(host string, served wait.Pool, until time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.disproved = append(p.disproved, wait.HostFinding{Host: host, Pool: served, Finding: classify.Finding{Resumed: true}})
	p.shared.Set(host, sharedHost{notBefore: until})
	p.own.ForgetHost(host)
}

// troubled reports whether a request must get its turn before its slot. An opaque tunnel cannot show that a limit is over,
// so it follows only a recent one.
func (p *pacing) troubled(host string, opaque bool) bool {
	if p.own.Troubled(host) {
		return true
	}

	return p.isShared(host) && (!opaque || time.Since(p.limitedAt(host)) < calmFor)
}

// tryTake returns a turn for a slot, if that is due now. A trial is always due.
func (p *pacing) tryTake(r *wait.Request, use slots.Use) (_ grantedTurn, ok bool) {
	if !use.Trial && p.isShared(r.Host) {
		return grantedTurn{}, false
	}

	r.Control = r.Control || use.Trial
	own, ok := p.own.TryTake(r, slots.CandidateOf(&use.Proxy))

	return grantedTurn{proxy: use.Proxy.UID, own: own}, ok
}

// await is wait.Pacer.Wait. It returns a turn, or else Result.Due.
func (p *pacing) await(ctx context.Context, token string, r *wait.Request) (t grantedTurn, due time.Duration) {
	if len(r.Candidates) == 0 {
		return grantedTurn{}, 0
	}

	var result wait.Result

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

	banned := slices.ContainsFunc(r.Candidates, func(c wait.Candidate) bool { return c.Banned && c.Proxy == result.Proxy })

	return grantedTurn{proxy: result.Proxy, banned: banned, outcast: result.Outcast, own: t.own, id: result.ID, token: token, host: r.Host}, result.Due
}

// observe ends a turn, and returns what follows from its attempt.
func (p *pacing) observe(ctx context.Context, t grantedTurn, attempt classify.Attempt) wait.Reply {
	if t.own.Valid() {
		return t.own.Observe(attempt)
	}

	if t.id == "" { // the request was sent out of turn
		return wait.Reply{}
	}

	v, err := p.broker.ObserveSharedTurn(ctx, t.token, wait.Observation{ID: t.id, Attempt: attempt})
	if err != nil {
		v.Action = classify.Retry
		v.Inquiry = attempt.Inquiry

		return v
	}

	if attempt.Status != 0 {
		p.noteLimit(t.host, v.Limited)
	}

	return v
}

// end is like observe for a caller that needs no verdict. t may be none.
func (p *pacing) end(ctx context.Context, t grantedTurn, attempt classify.Attempt) {
	switch {
	case t.own.Valid():
		t.own.Observe(attempt)
	case t.id != "":
		go p.observe(ctx, t, attempt)
	}
}

func (p *pacing) cancel(ctx context.Context, t grantedTurn) { p.end(ctx, t, classify.Attempt{}) }

// share hands a host over to the API's pacer if other gateways crawl too, and repeats the refusal that has shown its limit.
func (p *pacing) share(ctx context.Context, token string, r *wait.Request, attempt classify.Attempt) {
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
func (p *pacing) publish(ctx context.Context) {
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

		current := slices.DeleteFunc(p.own.Findings(), func(f wait.HostFinding) bool { return p.isShared(f.Host) })
		p.broker.PublishFindings(ctx, append(disproved, current...))
	}
}
