package slots

import (
	"context"
	"slices"
	"time"

	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/pacing"
	"example.com/fairlead/internal/proxies/reservation"
)

// maxCandidates bounds the proxies that one wait for a turn compares.
const maxCandidates = 128

// On returns r restricted to the proxy with this UID. Get then fails with ErrNoOther if that proxy cannot serve
// the host. r must not have a session.
func (r Request) On(uid string) Request {
	r.only = uid
	return r
}

// CandidateOf describes a proxy to a pacer.
func CandidateOf(p *reservation.Proxy) pacing.Candidate {
	pool := pacing.Pool{Namespace: access.NamespaceOf(p.Name), Name: p.Attributes["pool"], Rotating: p.Rotating}

	return pacing.Candidate{Pool: pool, Proxy: p.UID, Address: p.Address, Capacity: p.MaxLeases}
}

// AddCandidates fills in the proxies on which r may wait for a turn. There are none if only Get can tell which proxy r
// uses, as for a new session, or why it has none.
func (b *Broker) AddCandidates(to *pacing.TurnRequest, r Request) {
	b.mu.Lock()
	defer b.mu.Unlock()

	a := b.accounts[r.Token]
	if a == nil {
		return
	}

	now := b.clock.Now()
	w := &waiter{Request: b.narrow(a, r), account: a}
	ring := b.fleet.ring(w.Selection)
	to.Client = a.name

	switch {
	case r.Session != "" || r.only != "":
		ring = slices.DeleteFunc([]*proxy{b.boundProxy(w)}, func(p *proxy) bool { return p == nil })
	case b.link.down:
		ring = w.heldProxies()
	case len(r.Exclude) == 0 && !r.Plain:
		to.Group = "*" + w.Selection.key
	}

	// A proxy that has recently failed is a last resort.
	w.lastResort = !slices.ContainsFunc(ring, func(p *proxy) bool { return b.fleet.suits(w, p, now) })
	w.EarlyTrial = r.Session == "" && !r.Tunnel && !b.link.down
	b.fleet.sampled += maxCandidates

	for i := 0; i < len(ring) && len(to.Candidates) < maxCandidates; i++ {
		if p := ring[(b.fleet.sampled+i)%len(ring)]; b.fleet.suits(w, p, now) {
			to.Candidates = append(to.Candidates, w.candidateOf(p, now))
		}
	}
}

func (w *waiter) candidateOf(p *proxy, now time.Time) pacing.Candidate {
	c := CandidateOf(&p.Proxy)
	c.Banned = p.Cooldowns[w.Host] == reservation.Banned
	c.Rank = max(slices.IndexFunc(w.Selection.pools, func(pool *Selection) bool { return pool.matches(p) }), 0)

	if c.Banned {
		c.Rank += len(w.Selection.pools) + 1
	}

	if slowness := p.slowness(now); slowness > tolerance {
		c.Slowness = slowness
	}

	// A pacer does not see the proxy's other hosts and tunnels, nor the age of its requests.
	if !p.canTakeRequest(w.Host, now) || p.delivery.seemsHung {
		c.Slowness = float64(p.MaxLeases)
	}

	return c
}

// SharesPacer reports whether other gateways crawl too, and the API is there to pace them together.
func (b *Broker) SharesPacer() bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	return b.share.Portion() < 1 && b.hasPacer()
}

// AwaitSharedTurn is pacing.Pacer.Wait at the API.
func (b *Broker) AwaitSharedTurn(ctx context.Context, token string, r pacing.TurnRequest) (pacing.TurnResult, error) {
	return callPacer[pacing.TurnResult](ctx, b, token, reservation.PathPaceWait, r)
}

// ObserveSharedTurn is pacing.ProxyTurn.Observe at the API.
func (b *Broker) ObserveSharedTurn(ctx context.Context, token string, o pacing.Observation) (pacing.ObservationReply, error) {
	return callPacer[pacing.ObservationReply](ctx, b, token, reservation.PathPaceObserve, o)
}

// PublishFindings sends findings to the API, each with a token that covers its namespace.
func (b *Broker) PublishFindings(ctx context.Context, findings []pacing.HostFinding) {
	byToken := map[string][]pacing.HostFinding{}

	b.mu.Lock()
	for _, f := range findings {
		for token, a := range b.accounts {
			if a.feed.namespaces.Has(f.Namespace) && len(byToken[token]) < maxCandidates && b.hasPacer() {
				byToken[token] = append(byToken[token], f)

				break
			}
		}
	}
	b.mu.Unlock()

	for token, own := range byToken {
		// The next call repeats them.
		_, _ = callPacer[struct{}](ctx, b, token, reservation.PathFindings, pacing.Findings{Findings: own})
	}
}

// hasPacer reports whether the API is available, and its pacer has not just failed. It requires b.mu.
func (b *Broker) hasPacer() bool { return !b.link.down && b.clock.Now().After(b.noPacerUntil) }

func callPacer[Out, In any](ctx context.Context, b *Broker, token, path string, in In) (Out, error) {
	// A canceled call could leave a turn open at the API.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), pacing.LongestWait+probeTimeout)
	defer cancel()

	out, err := post[Out](ctx, b.api, token, path, in)
	if err == nil {
		return out, nil
	}

	b.mu.Lock()
	defer b.mu.Unlock()

	// The gateway can pace by itself, so only the other calls show whether the API is down.
	b.noPacerUntil = b.clock.Now().Add(probeTimeout)

	return out, err
}
