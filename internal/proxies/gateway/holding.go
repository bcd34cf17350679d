package gateway

import (
	"cmp"
	"context"
	"hash/crc32"
	"hash/maphash"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"example.com/fairlead/internal/pkg/recent"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/pacing"
)

const (
	maxSites   = 1 << 13
	maxClients = 1 << 12
)

// holding holds what is known of each site and client, by their hashes. It is safe for concurrent use.
type holding struct {
	seed maphash.Seed
	// hungUp spares requests the lookup of their client until any has hung up.
	hungUp atomic.Bool

	mu      sync.Mutex
	sites   recent.Map[uint64, *siteRecord]
	clients recent.Map[uint64, *pacing.Client]
	// answers is keyed by host, because all tokens wait for the same pauses.
	answers recent.Map[string, siteAnswer]
}

// siteRecord is what one host has shown to one token. A request looks it up once.
type siteRecord struct {
	pacing.HoldMemory

	mu sync.Mutex
	// controls has one for each of the directories that were served last, oldest first.
	controls []*control
	// succeeded is the sender of the latest request whose response was not an error.
	succeeded sender
}

// sender tells apart the requests of one token that a site may treat differently.
type sender struct {
	run, session string
	key          uint32
}

// clientKey tells apart the programs that share a token.
type clientKey struct{ token, run, address, agent string }

// describeToPacer sets f.sections and f.held from the request.
func (f *failover) describeToPacer() {
	f.sections = sectionsOf(&f.request, f.target.path)
	f.held = pacing.ClientRequest{
		Key: f.sections[pacing.SectionKey], Cookie: f.sections[pacing.SectionCookie], Page: crc32.ChecksumIEEE([]byte(f.target.path)),
		Directory: f.sections[pacing.SectionPath], Reads: f.request.Method == http.MethodGet || f.request.Method == http.MethodHead,
	}
}

// lockSite returns the record of the request's host. The caller must unlock it.
func (f *failover) lockSite() *siteRecord {
	if f.site == nil {
		key := maphash.Comparable(f.holding.seed, [2]string{f.login.token, f.target.host})

		f.holding.mu.Lock()
		f.site = entryOf(&f.holding.sites, key)
		f.holding.mu.Unlock()
	}

	f.site.mu.Lock()

	return f.site
}

// lockClient returns the record of the request's client. The caller must unlock f.holding.mu.
func (f *failover) lockClient() *pacing.Client {
	key := maphash.Comparable(f.holding.seed, f.clientKey())
	f.holding.mu.Lock()

	return entryOf(&f.holding.clients, key)
}

func (p *peer) clientKey() clientKey {
	if p.address == "" {
		p.address, _, _ = net.SplitHostPort(p.tcp.RemoteAddr().String()) // without one, the rest must do
	}

	return clientKey{token: p.login.token, run: p.crawl.idOrEmpty(), address: p.address, agent: p.request.Get("User-Agent")}
}

func entryOf[V siteRecord | pacing.Client](all *recent.Map[uint64, *V], key uint64) *V {
	entry, _ := all.Get(key)
	if entry == nil {
		entry = new(V)
		all.Set(key, entry)
	}

	return entry
}

func (x *exchange) recordServed(r *response) {
	s := x.lockSite()
	defer s.mu.Unlock()

	from := sender{x.crawl.idOrEmpty(), x.login.session, x.held.Key}
	isError := r.head.Status >= http.StatusBadRequest

	if !isError {
		s.succeeded = from
	}

	// One client's wrong key or URLs must not take proxies away from the others.
	r.outcome.ClientError = isError && r.head.Status < http.StatusInternalServerError && from != s.succeeded

	// An error, a redirect or a cached page may come from in front of the site's limiter.
	if x.testsWait && x.held.Refusals == 0 && r.head.Status < http.StatusMultipleChoices && !isCached(&r.head) {
		x.pacing.endPauses(x.target.host, slots.CandidateOf(&r.Proxy).Pool, s.DisproveWait())
	}

	now := r.started.Add(r.latency)
	s.Served(&x.held, r.head.Get("Set-Cookie") != "", r.latency, now)

	if !x.facts.Control {
		x.recordControl(r, now)
	}
}

// credibleWait is pacing.HoldMemory.CredibleWait.
func (f *failover) credibleWait(o pacing.Outcome) time.Duration {
	s := f.lockSite()
	defer s.mu.Unlock()

	return s.CredibleWait(pacing.Refusal{Outcome: o, At: time.Now()})
}

// recordRefusal returns the decision on a refusal, and what that tells the pacer.
func (f *failover) recordRefusal(r *response, o pacing.Outcome) (d pacing.HoldDecision, e pacing.Evidence) {
	e.Path = pacing.ShowablePath(endpointOf(f.target.path))

	s := f.lockSite()
	defer s.mu.Unlock()

	now := time.Now()
	e.Overtaken = s.Refused(&f.held, pacing.Refusal{
		Outcome: o, At: now, SetsCookie: r.head.Get("Set-Cookie") != "", Banned: r.turn.banned, Rotating: r.Proxy.Rotating,
	})
	d = s.Decide(&f.held, now)
	e.Block = d.Reason == pacing.HoldBlock
	e.Excused = r.turn.banned || r.turn.outcast || d.Reason == pacing.HoldPersonal && d.For > pacing.HoldPrompt

	// The refusal of an address that has never been served says nothing about the page.
	e.Final = d.IsOver(&f.held, now) && !r.turn.outcast
	if e.Final {
		s.Delivers(&f.held, now)
	}

	return d, e
}

// recordEnd records what a request that was not served has shown about its client.
func (x *exchange) recordEnd(ctx context.Context, canceled bool) {
	switch waited := x.waited + x.waitedInVain; {
	case canceled && waited > pollSingle && ctx.Err() == nil:
		// The site comes first, because the client's timeout makes its other requests eligible as trials.
		x.lockSite().HungUp(time.Now())
		x.site.mu.Unlock()

		x.lockClient().HungUp(x.seen.Sub(x.facts.Arrived), x.crawl != nil, time.Now())
		x.holding.mu.Unlock()
		x.holding.hungUp.Store(true)
		x.countTimeout()
	case !canceled && x.held.Refusals > 0:
		x.lockSite().Delivered(x.held, x.verdict.Concern == pacing.Page, time.Now())
		x.site.mu.Unlock()
		x.countHold(func(h *RunHolds) { h.Refused++ })
	}
}

// decide is pacing.HoldMemory.Decide.
func (f *failover) decide() pacing.HoldDecision {
	s := f.lockSite()
	defer s.mu.Unlock()

	return s.Decide(&f.held, time.Now())
}

// holdLeft returns how much longer a refusal may be withheld, or an untried request may wait before it may be due to test
// a pause.
func (f *failover) holdLeft() time.Duration {
	maxWait := f.maxWait()

	s := f.lockSite()
	defer s.mu.Unlock()

	if f.held.Refusals == 0 {
		s.Arrived(&f.held, f.facts.Arrived)

		return min(s.FirstAttemptBy(maxWait)-time.Since(f.facts.Arrived), s.UntilTrial(&f.held, maxWait, f.facts.Arrived, time.Now()))
	}

	return s.Decide(&f.held, time.Now()).For - time.Since(f.held.FirstSent)
}

// needsOwnAnswer reports whether an untried request should be sent out of turn. tooLate means that it would otherwise get
// the gateway's error, which a plain proxy would not send.
func (f *failover) needsOwnAnswer(due, maxWait time.Duration, tooLate bool) bool {
	s := f.lockSite()
	defer s.mu.Unlock()

	spentKey := f.held.Key != 0 && due > f.options.TurnWait
	f.testsWait = due > maxWait && s.TakeTrial(&f.held, maxWait, f.facts.Arrived, time.Now())

	return f.testsWait || s.AwaitsRenewal(&f.held) || tooLate && (spentKey || s.IsUntested(&f.held, time.Now()))
}

// siteWorks reports whether the site has served the token any page.
func (f *failover) siteWorks() bool {
	s := f.lockSite()
	defer s.mu.Unlock()

	return s.Works()
}

// maxWait returns the age up to which the request may wait, so that its client still gets the response.
func (f *failover) maxWait() time.Duration {
	timeout := cmp.Or(f.login.timeout, f.learnedTimeout())
	if timeout == 0 {
		return f.options.TurnWait
	}

	s := f.lockSite()
	defer s.mu.Unlock()

	// A browser's timeout covers a page with all its images, so those do not wait out a long block.
	if f.request.Get("Sec-Fetch-Dest") == "image" && s.RefusedFor(&f.held, time.Now()) > timeout/2 {
		timeout = min(timeout, pacing.HoldPrompt)
	}

	return min(pacing.LastStart(timeout, s.Latency), f.options.TurnWait)
}

func (f *failover) learnedTimeout() time.Duration {
	if !f.holding.hungUp.Load() {
		return 0
	}

	defer f.holding.mu.Unlock()

	return f.lockClient().Timeout(f.facts.Arrived, time.Now())
}
