package pacing

import (
	"context"
	"slices"
	"sync"
	"time"

	"example.com/fairlead/internal/pkg/recent"
	"example.com/fairlead/internal/proxies/pacing/shares"
)

// This file, with wait_*.go, queues requests for their turns at a site. A turn is the right to send one request through
// one proxy.
//
// A Pacer holds a Site for each host, and adds the lock, the clock and the timers. Each
// gateway has one. So has the API, for the sites at which several gateways have met a limit.

const (
	maxHosts     = 1 << 13
	maxAddresses = 1 << 15
	maxPools     = 64
	// sweepEvery is the number of new hosts after which the addresses of dropped hosts are deleted.
	sweepEvery = maxHosts / 4
	// limitingFor is how long a host counts as limiting after a refusal, or after a request under a limit.
	limitingFor = 30 * time.Second
)

// Pacer hands out turns. It is safe for concurrent use.
type Pacer struct {
	// shared is true at the API, which does not see the requests before a limit was met.
	shared bool

	mu        sync.Mutex
	hosts     recent.Map[shares.SiteID, *host]
	addresses recent.Map[addressKey, *proxyAddress]
	sections  recent.Map[sectionKey, section]
	// limiting holds the hosts that may have a finding. A crawl of many other hosts does not displace them.
	limiting map[shares.SiteID]*host
	// added counts the hosts that were new.
	added int
}

type host struct {
	calm
	// busy is nil until openLanes.
	*busy

	pacer *Pacer
	id    shares.SiteID
	name  string
}

// busy is the state of a host that has lanes.
type busy struct {
	queue

	sites []*poolSite
	// timer serves the queue at wakeAt.
	timer  *time.Timer
	wakeAt time.Time
	// limitingUntil is extended only by responses, because the turns of opaque tunnels show nothing.
	limitingUntil time.Time
	// refusals is nil until the first refusal.
	refusals *refusals
}

type poolSite struct {
	Site

	host  *host
	pool  Pool
	lanes lanes
	// subject is nil until the first refusal.
	subject *Subject
	turns   int
}

type addressKey struct {
	site           *poolSite
	proxy, address string
}

type proxyAddress struct {
	Address
	addressKey

	lastTurn int
	// banned is true from a verdict of Ban until the address is served.
	banned bool
}

// ProxyTurn is the right to send one request. The zero value is none.
type ProxyTurn struct{ *turnState }

type turnState struct {
	host     *host
	sections Sections
	ticket   Ticket
	address  *proxyAddress

	// At a calm host, these stand in for the ticket and the address.
	candidate Candidate
	policy    Policy
	sent      time.Time
}

// NewPacer returns a Pacer. shared means that gateways also crawl without it.
func NewPacer(shared bool) *Pacer {
	p := &Pacer{shared: shared, limiting: map[shares.SiteID]*host{}}
	p.hosts.Limit = maxHosts
	p.addresses.Limit = maxAddresses
	p.sections.Limit = maxSections

	return p
}

// IsLimiting reports whether a host has recently refused or limited requests.
func (p *Pacer) IsLimiting(name string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	if len(p.limiting) == 0 {
		return false
	}

	h := p.limiting[shares.IDOf(name)]

	return h != nil && time.Now().Before(h.limitingUntil)
}

// TryTake returns a turn on c, if that is due now. It does not use r.Candidates.
func (p *Pacer) TryTake(r *TurnRequest, c Candidate) (_ ProxyTurn, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()

	now := time.Now()
	h := p.hostOf(r.Host)

	if t := h.takeCalm(r, c, now); t != nil {
		return ProxyTurn{t}, true
	}

	h.openLanes(now)
	a := h.addressOf(h.lanesOf(r.Sections), r.policy(), c, now)

	if !r.Control && a.site.Next(&a.Address, now).After(now) {
		return ProxyTurn{}, false
	}

	return a.take(r.Sections, now), true
}

// Wait waits for a turn, for at most r.Timeout and LongestWait. r must have a candidate. The caller must end a turn with Observe.
func (p *Pacer) Wait(ctx context.Context, r TurnRequest) (ProxyTurn, TurnResult) {
	p.mu.Lock()
	defer p.mu.Unlock()

	now := time.Now()
	h := p.hostOf(r.Host)
	w := &waiter{TurnRequest: r, since: now.Add(-r.Waited), done: make(chan struct{}), options: make([]option, len(r.Candidates))}

	h.openLanes(now)
	h.place(w, h.lanesOf(r.Sections), now)

	if trial := h.trialFor(w, now); trial != mainLanes {
		h.place(w, trial, now)
	}

	h.add(w)

	// Each waiting request calls again every second, so one without a turn must not cost a pass over the queue.
	if w.choose(now) != nil || h.wakeAt.Before(now) {
		h.advance(now)
	} else if !w.due.IsZero() && w.due.Before(h.wakeAt) {
		h.setTimer(w.due, now)
	}

	if !w.turn.Valid() && !w.due.IsZero() {
		p.await(ctx, w)
	}

	if w.turn.Valid() {
		a := w.turn.address
		outcast := a.site.IsOutcast(&a.Address) && w.hasKnown()

		return w.turn, TurnResult{Proxy: a.proxy, Outcast: outcast}
	}

	h.remove(w)

	if w.due.IsZero() {
		return ProxyTurn{}, TurnResult{}
	}

	return ProxyTurn{}, TurnResult{Due: max(time.Until(w.due), 1)}
}

// await unlocks p.mu while it waits.
func (p *Pacer) await(ctx context.Context, w *waiter) {
	p.mu.Unlock()
	defer p.mu.Lock()

	select {
	case <-w.done:
	case <-ctx.Done():
	case <-time.After(min(w.Timeout, LongestWait)):
	}
}

// Vouch sets the field Served of r's candidates, for another pacer.
func (p *Pacer) Vouch(r *TurnRequest) {
	p.mu.Lock()
	defer p.mu.Unlock()

	h := p.hostOf(r.Host)
	h.openLanes(time.Now())

	for i, c := range r.Candidates {
		r.Candidates[i].Served = h.addressOf(mainLanes, r.policy(), c, time.Now()).Known()
	}
}

// Forget drops what has been learned about a host.
func (p *Pacer) Forget(id shares.SiteID) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.hosts.Set(id, nil)
	delete(p.limiting, id)
}

// ForgetHost is Forget for a host's name.
func (p *Pacer) ForgetHost(name string) { p.Forget(shares.IDOf(name)) }

// Findings returns what limits the limiting hosts.
func (p *Pacer) Findings() (all []HostFinding) {
	p.mu.Lock()
	defer p.mu.Unlock()

	now := time.Now()

	for id, h := range p.limiting {
		if len(h.waiting) == 0 && now.After(h.limitingUntil) {
			delete(p.limiting, id)
		}

		all = append(all, h.findings(now)...)
	}

	return all
}

// Valid reports whether t is a turn.
func (t ProxyTurn) Valid() bool { return t.turnState != nil }

// Observe ends the turn. An attempt without a status says nothing about the site.
func (t ProxyTurn) Observe(attempt Attempt) ObservationReply {
	h := t.host

	h.pacer.mu.Lock()
	defer h.pacer.mu.Unlock()

	now := time.Now()
	if !attempt.Control && h.endCalm(t.turnState, attempt.Outcome, now) {
		return ObservationReply{}
	}

	h.openLanes(now)

	a := t.address
	v := ObservationReply{Verdict: t.ticket.Observe(attempt, now), Limited: a.site.Limited() || a.Paused() || a.site.lanes != mainLanes}
	h.count(t, &attempt, now)

	// A ban closes an address to the whole host, but a section's lanes do not know what the others were served.
	if v.Concern == Ban && (a.site.lanes.level > 0 || a.isServedElsewhere(now)) {
		v.Concern = Block
	}

	a.banned = v.Concern == Ban || a.banned && a.Paused()

	if attempt.Refused() && !attempt.Control {
		a.site.widen(attempt.Evidence.Path, t.sections)
	}

	if attempt.Refused() || attempt.Status != 0 && (v.Limited || attempt.Reset > 0 && attempt.Remaining == 0) {
		h.limitingUntil = Later(h.limitingUntil, now.Add(limitingFor+attempt.Wait))
		h.pacer.markLimiting(h)
	}

	h.advance(now)

	return v
}

// Findings returns what limits the host of a turn that Wait has returned.
func (t ProxyTurn) Findings() []HostFinding {
	h := t.host

	h.pacer.mu.Lock()
	defer h.pacer.mu.Unlock()

	return h.findings(time.Now())
}

// The methods below require the pacer's mutex.

func (p *Pacer) hostOf(name string) *host {
	id := shares.IDOf(name)

	h, _ := p.hosts.Get(id)
	if h != nil {
		return h
	}

	h = p.limiting[id]
	if h == nil {
		h = &host{pacer: p, id: id, name: name}
		p.sweep()
	}

	p.hosts.Set(id, h)

	return h
}

// sweep counts a new host, and now and then deletes the addresses of dropped hosts. An address retains its host, which is
// several times its size, so in a crawl of many hosts maxAddresses alone would allow about 90 MB.
func (p *Pacer) sweep() {
	p.added++
	if p.added%sweepEvery != 0 {
		return
	}

	p.addresses.DeleteFunc(func(key addressKey) bool {
		h := key.site.host
		return p.hosts.Peek(h.id) != h && p.limiting[h.id] != h
	})
}

// place sets the options of a request.
func (h *host) place(w *waiter, in lanes, now time.Time) {
	for i, c := range w.Candidates {
		w.options[i] = option{c, h.addressOf(in, w.policy(), c, now)}
	}
}

func (h *host) addressOf(in lanes, policy Policy, c Candidate, now time.Time) *proxyAddress {
	s := h.siteOf(c.Pool, in)
	s.Policy = policy
	s.Rotating = c.Rotating
	key := addressKey{s, c.Proxy, c.Address}

	a, _ := h.pacer.addresses.Get(key)
	if a == nil {
		a = &proxyAddress{addressKey: key}
		h.pacer.addresses.Set(key, a)
	}

	if c.Served {
		s.Vouch(&a.Address, now)
	}

	return a
}

func (p *Pacer) markLimiting(h *host) {
	if current, _ := p.hosts.Get(h.id); current != h || p.limiting[h.id] == h { // it may have been forgotten
		return
	}

	// Without room, the hosts are still paced, and their next response lists them again.
	if len(p.limiting) >= maxHosts {
		clear(p.limiting)
	}

	p.limiting[h.id] = h
}

func (h *host) siteOf(pool Pool, in lanes) *poolSite {
	for _, s := range h.sites {
		if s.pool == pool && s.lanes == in {
			return s
		}
	}

	s := &poolSite{host: h, pool: pool, lanes: in}
	s.Shared = h.pacer.shared

	// Trials must not displace the main lanes.
	if len(h.sites) > maxPools {
		oldest := max(slices.IndexFunc(h.sites, func(s *poolSite) bool { return s.lanes != mainLanes }), 0)
		h.sites = slices.Delete(h.sites, oldest, oldest+1)
	}

	h.sites = append(h.sites, s)

	return s
}

// advance serves the queue, and sets the timer for its next turn.
func (h *host) advance(now time.Time) {
	if len(h.waiting) > 0 {
		h.setTimer(h.serve(now), now)
	}
}

func (h *host) setTimer(next, now time.Time) {
	h.wakeAt = next

	switch {
	case next.IsZero():
	case h.timer != nil:
		h.timer.Reset(next.Sub(now))
	default:
		h.timer = time.AfterFunc(next.Sub(now), func() {
			h.pacer.mu.Lock()
			defer h.pacer.mu.Unlock()

			h.advance(time.Now())
		})
	}
}

func (h *host) findings(now time.Time) (all []HostFinding) {
	spares := slices.ContainsFunc(h.sites, h.isApart)

	for _, s := range h.sites {
		f, ok := s.Finding(now)

		// Direct leases sit out a wait until they learn that it spares some sections, however old its last refusal is.
		ok = ok || (spares && now.Before(s.WaitEnd()))

		if ok && s.subject != nil && (s.lanes == mainLanes || h.isApart(s)) {
			s.subject.Spares = spares
			all = append(all, HostFinding{Pool: s.pool, Finding: f, Subject: *s.subject, Host: h.name})
		}
	}

	return all
}

func (a *proxyAddress) take(sections Sections, now time.Time) ProxyTurn {
	a.site.turns++
	a.lastTurn = a.site.turns

	return ProxyTurn{&turnState{host: a.site.host, ticket: a.site.Take(&a.Address, now), address: a, sections: sections}}
}

// isServedElsewhere reports whether the host has lately served the address in other lanes.
func (a *proxyAddress) isServedElsewhere(now time.Time) bool {
	return slices.ContainsFunc(a.site.host.sites, func(s *poolSite) bool {
		other := s.host.pacer.addresses.Peek(addressKey{s, a.proxy, a.address})

		return s != a.site && other != nil && other.ServedLately(now)
	})
}
