package lease

import (
	"math"
	"time"

	"example.com/fairlead/internal/proxies/hostname"
	"example.com/fairlead/internal/proxies/pacing/shares"
)

// site enforces the limits of one host, or of all hosts that a "*.domain" budget matches. It exists only while it
// has requests, leases or recent grants, and only for targets with a budget or a slowdown.
//
// A request that waits for a site's limits is in the same queues as any other. No proxy fits it while the site is
// closed, and the site offers it a proxy when a limit allows the next grant.
type site struct {
	engine *Engine
	name   string
	limits limits
	// turn spaces the grants. The site is closed while its alarm is scheduled.
	turn spacing
	// active counts the active leases, and usage the recent grants by proxy UID.
	active int
	usage  map[string]*proxyUsage
	// requests holds the requests in progress, whether queued or not.
	// fromGateways counts those that gateways sent.
	requests     map[*waiter]struct{}
	fromGateways int
	// lastGrant holds the number of each client's latest grant, out of the site's count of grants.
	lastGrant map[*client]uint64
	grants    uint64
	// lastTurn is the time of the latest turn.
	lastTurn instant
	recall   shares.Recall
}

// limits is a Budget in which a missing limit is infinite.
type limits struct {
	pattern                         string
	perProxy, perMinute, concurrent float64
}

// spacing is the time of the next grant in an evenly spaced sequence.
type spacing struct {
	alarm alarm
	next  instant
}

// SetBudgets replaces all budgets. A target that still has a budget retains its usage. Each call resets the feed
// of updates to the gateways (see Engine.Feed), so that they receive a full snapshot. Only a full snapshot lists
// the targets that have budgets.
func (e *Engine) SetBudgets(budgets []Budget) {
	e.mu.Lock()
	defer e.unlock()
	if e.err != nil {
		return
	}
	now := e.fireDueAlarms()
	e.feed.reset()
	e.budgets = map[string]limits{}
	for _, b := range budgets {
		l := limitsOf(b)

		// All patterns lead to one site, which is named after l.pattern.
		for _, pattern := range b.Patterns() {
			e.budgets[pattern] = l
		}
	}
	for _, s := range e.sites {
		s.changeLimits(now)
	}
	for _, p := range e.fleet.proxies {
		for r := range p.leases {
			r.leaveSite(now)
			r.joinSite(e.siteOf(r.target))
		}
	}
	e.assignSites(now)
	e.recallAll(now)
}

// Budgeted reports whether grants for target count against a budget.
func (e *Engine) Budgeted(target string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	_, l := e.limitsFor(target)
	return l.any()
}

// Patterns returns the hosts and patterns that spend the budget. The first one names its site in the journal.
func (b Budget) Patterns() []string {
	switch {
	case b.IncludeSubdomains:
		return []string{"*." + b.Target, b.Target}
	case b.Alias != "":
		return []string{b.Target, b.Alias}
	}

	return []string{b.Target}
}

func limitsOf(b Budget) limits {
	l := noLimits()
	l.pattern = b.Patterns()[0]

	if b.PerMinute > 0 {
		l.perMinute = b.PerMinute
	}
	if b.MaxConcurrent > 0 {
		l.concurrent = float64(b.MaxConcurrent)
	}
	if b.PerProxyPerMinute > 0 || !l.any() {
		l.perProxy = b.PerProxyPerMinute
	}
	return l
}

func noLimits() limits {
	return limits{perProxy: math.Inf(1), perMinute: math.Inf(1), concurrent: math.Inf(1)}
}

func (l limits) any() bool { return !math.IsInf(min(l.perProxy, l.perMinute, l.concurrent), 1) }

// maxBatch returns the most leases that one request may get: no more than may be active, nor than are due in a second.
func (l limits) maxBatch() int {
	return int(min(l.concurrent, max(1, l.perMinute/60), math.MaxInt32))
}

// interval returns the spacing of grants at a rate per minute.
func interval(perMinute float64) time.Duration {
	return time.Duration(min(float64(time.Minute)/perMinute, float64(-never/2)))
}

// limitsFor returns the limits of a host, and the name of the site that enforces them.
func (e *Engine) limitsFor(host string) (name string, l limits) {
	l, found := hostname.Match(e.budgets, host)
	switch {
	case !found:
		return host, noLimits()
	case l.pattern == hostname.Any:
		return host, l
	}
	return l.pattern, l
}

// siteOf finds or creates the site of a host. It returns nil if nothing limits the host.
func (e *Engine) siteOf(host string) *site {
	name, l := e.limitsFor(host)
	if e.sites[name] == nil && !l.any() && e.slowdowns[host] == nil {
		return nil
	}
	return e.site(name, l)
}

// siteFor is like siteOf, but returns nil for a request that a gateway's share pays for.
func (e *Engine) siteFor(req *Request) *site {
	if req.FromShare {
		return nil
	}
	return e.siteOf(req.Target)
}

func (e *Engine) site(name string, l limits) *site {
	s := e.sites[name]
	if s == nil {
		s = &site{
			engine: e, name: name, limits: l, turn: spacing{next: never}, lastTurn: never, recall: shares.Recall{Ordered: map[string]int{}},
			usage: map[string]*proxyUsage{}, requests: map[*waiter]struct{}{}, lastGrant: map[*client]uint64{},
		}
		s.turn.alarm.handler = s
		e.sites[name] = s
	}
	return s
}

// changeLimits applies the current budgets to s.
func (s *site) changeLimits(now instant) {
	name, l := s.engine.limitsFor(s.name)
	if name != s.name {
		l = noLimits()
	}
	s.limits = l
	if math.IsInf(l.perProxy, 1) {
		s.forgetUsage()
	}
	s.turn.next = min(s.turn.next, now+interval(l.perMinute))
	s.wake(now)
}

// assignSites moves each queued request to the site that limits its target now.
func (e *Engine) assignSites(now instant) {
	for _, w := range e.queued() {
		if w.done {
			continue
		}
		w.leaveSite()
		w.joinSite(e.siteFor(w.req))
		if w.site != nil {
			w.site.wake(now)
		} else {
			e.serveQueued(w, now)
		}
	}
}

func (w *waiter) joinSite(s *site) {
	if s == nil {
		return
	}
	w.site = s
	s.requests[w] = struct{}{}
	if w.req.Reservation {
		s.fromGateways++
	}
}

func (w *waiter) leaveSite() {
	if s := w.site; s != nil {
		w.site = nil
		delete(s.requests, w)
		if w.req.Reservation {
			s.fromGateways--
		}
		s.dropIfUnused()
	}
}

func (r *record) joinSite(s *site) {
	if s != nil {
		r.site = s
		s.active++
		s.recall.Ordered[r.gateway]++
	}
}

func (r *record) leaveSite(now instant) {
	if s := r.site; s != nil {
		r.site = nil
		s.active--
		s.recall.Ordered[r.gateway]--
		if len(s.requests) > 0 {
			s.wake(now)
		}
		s.dropIfUnused()
	}
}

func (s *site) dropIfUnused() {
	if s.active+len(s.requests)+len(s.usage) == 0 && !s.recall.Active() && !s.turn.pending() {
		delete(s.engine.sites, s.name)
	}
}

// spend counts the new lease r on p against the limits of s.
func (s *site) spend(r *record, p *proxy, w *waiter, now instant) {
	r.joinSite(s)
	r.undo.usage = s.takeTurn(w, p, now)
}

// takeTurn counts the request of w through p against the rates of s, and returns its entry in the usage, if any.
func (s *site) takeTurn(w *waiter, p *proxy, now instant) *usage {
	s.grants++
	s.lastGrant[w.client] = s.grants
	pause := s.pause()
	s.turn.take(s.engine, pause, now)
	s.lastTurn = s.turn.next - pause

	if slow := s.engine.slowdownFor(w.req.Target, p, w.req.Reservation); slow != nil {
		slow.spend(s.engine, now)
	}
	return s.countUsage(p, now)
}

func (t *spacing) take(e *Engine, interval time.Duration, now instant) {
	// A turn that is still ahead stays so, as when a batch takes several at once.
	t.next = min(max(t.next, now)+shares.UntilNextTurn(now-t.next, interval), -never)
	if t.next > now {
		e.schedule(&t.alarm, t.next)
	}
}

func (t *spacing) pending() bool { return t.alarm.index > 0 }

// wake makes s serve its requests as soon as its turn allows. The site is closed until then, so that a freed
// proxy cannot go to a request out of the site's order.
func (s *site) wake(now instant) { s.engine.schedule(&s.turn.alarm, max(now, s.turn.next)) }
