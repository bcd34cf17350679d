package pacing

import (
	"math"
	"time"
)

// This file, with classify_*.go, decides from evidence whether a refusal concerns its page, its address or the whole
// site. It has no I/O, no lock and no clock.
//
// A Site has a lane for each address and one for all of them, and a controller for each of the two scopes (see
// pace_controller.go). Refusals that come close together pause the lanes that they fall into, and a lone one is taken for chance. An
// Inquiry follows one request through its attempts. It blames the page only if the site serves another page where it
// has just refused this one. The status decides nothing by itself: the site remembers what each kind of refusal turned
// out to mean.
//
// Start reading at Ticket.Observe in classify_inquiry.go.

const (
	// IdleAfter is how long a site must have had no request, waiting or in progress, for its runs to start again.
	IdleAfter = 3 * time.Second
	// FirstWidth is the number of concurrent requests with which an address starts.
	FirstWidth = 8
	// outcastDelay is how long an address that has never been served leaves the probe of a paused site to others.
	outcastDelay = 250 * time.Millisecond
	// maxSpread is how many times as often a site with many addresses is probed as a single address.
	maxSpread = 3
	// A served response is believed to have used up the allowance only if it resets within these bounds. A shorter time
	// is mostly rounding, and a longer one may concern a single path or account.
	minReset = 2 * time.Second
	maxReset = 2 * time.Minute
)

// Policy holds what is known of a site before any request.
type Policy struct {
	// Rotating means that each request has another address, so that only the whole site is paced.
	Rotating bool `json:"rotating,omitempty"`
	// NoSlowDown pauses refused addresses, but learns no limit. PauseSite applies any announced wait to all addresses.
	NoSlowDown bool `json:"noSlowDown,omitempty"`
	PauseSite  bool `json:"pauseSite,omitempty"`
}

// Site is what one host has shown to one pool of proxies. The zero value is ready for use.
type Site struct {
	Policy
	// Shared means that others crawl the site unseen, so it may work although it has served nothing here.
	Shared bool

	// each paces every address, and whole paces the lane `all`.
	each, whole Controller
	all         stream

	// used is when a request last waited, began or ended. restarted is when idle time last ended.
	used, restarted time.Time
	// The lane `all` was last paused from wakeFrom to wakeUntil.
	wakeFrom, wakeUntil time.Time
	// succeeded is the latest lastServed of a response that was not an error. An address may get one error for every page.
	succeeded time.Time
	// askedUntil is the end of the longest wait among the refusals that have paused the lane `all`.
	askedUntil time.Time
	// nextProbe spaces the probes of addresses that stay paused while the site is not.
	nextProbe time.Time
	// working counts the addresses that have been served, and strangers the refusals of others since the latest response.
	working, strangers int
	// lastRefused is the latest address whose refusal counted against the whole site.
	lastRefused *Address
	// blind is true if the latest refusal had no control, although the site had served a page.
	blind bool
	// excusedStragglers is true once a run of the lane `all` has been too short to be a measurement.
	excusedStragglers bool

	history [kinds]history
	chance  chance
	found   findings
}

// Address is what a Site has shown to one proxy. The zero value is ready for use.
type Address struct {
	stream

	// refused is when the latest refusal arrived.
	refused time.Time
}

// Ticket is one attempt's turn.
type Ticket struct {
	site       *Site
	address    *Address
	own, whole LaneTurn
}

// Next returns the time of the next turn on an address. A request that ends can bring it forward.
func (s *Site) Next(a *Address, now time.Time) time.Time {
	s.use(a, now)

	// An address that was refused together with all others probably works again when they do.
	a.Wake(s.wakeFrom, s.wakeUntil)

	next := s.whole.Next(&s.all.Lane, now)
	if s.Rotating {
		return next
	}

	switch {
	case s.all.Paused() && s.IsOutcast(a): // any other address is a better probe
		next = next.Add(outcastDelay)
	case !s.all.Paused() && a.Probes() > 0:
		next = Later(next, s.nextProbe)
	}

	return Later(next, s.each.Next(&a.Lane, now))
}

// NextControl is like Next for a request that tests an address now, and so skips any back-off.
func (s *Site) NextControl(a *Address) time.Time {
	return Later(a.NextSpaced(), s.all.NextSpaced())
}

// Announced returns the end of the wait that the site has asked of an address, or of all.
func (s *Site) Announced(a *Address) time.Time { return Later(a.Announced(), s.all.Announced()) }

// Take starts an attempt. The caller must end it with Observe.
func (s *Site) Take(a *Address, now time.Time) Ticket {
	s.use(a, now)

	t := Ticket{site: s, address: a, own: s.each.Take(&a.Lane, now), whole: s.whole.Take(&s.all.Lane, now)}
	s.recordBinding(ScopeAddress, &s.each, t.own)
	s.recordBinding(ScopeSite, &s.whole, t.whole)

	return t
}

// Paused reports whether the whole site is paused.
func (s *Site) Paused() bool { return s.all.Paused() }

// Refuses reports whether the site refuses an address, or all of them, for more than a few pages.
func (s *Site) Refuses(a *Address) bool {
	return s.all.Paused() && (s.all.proven || !s.works()) || a.Paused() && (a.proven || !a.Known())
}

// NeedsOtherPage reports whether only another page can show if the pause of the site, or else of an address, has a cause.
func (s *Site) NeedsOtherPage(a *Address) bool { return s.blind && !s.Refuses(a) }

// Limited reports whether the site as a whole is paused, or has shown a limit.
func (s *Site) Limited() bool { return s.all.Paused() || s.each.Active() || s.whole.Active() }

// Vouch records that the site has served an address at some time, although no Ticket has shown that.
func (s *Site) Vouch(a *Address, now time.Time) {
	if !a.Known() {
		s.working++
		a.lastServed = now.Add(-rememberFor)
		s.all.lastServed = Later(s.all.lastServed, a.lastServed)
	}
}

// Recall records that the site has served an address before the first Ticket. It got the given number of responses in the
// site's latest period of use, which must be the same for all addresses.
func (s *Site) Recall(a *Address, responses int, since, until time.Time) {
	s.use(a, since)
	s.Vouch(a, until)
	a.Recall(responses, since, until)
	s.all.Recall(responses, since, until)
	s.all.lastServed = until
	s.used = Later(since, until)
}

// Known reports whether the site has ever served the address.
func (a *Address) Known() bool { return !a.lastServed.IsZero() }

// use starts new runs after idle time, which is no measurement.
func (s *Site) use(a *Address, now time.Time) {
	if now.Sub(s.used) > IdleAfter && s.all.Pending() == 0 {
		s.restarted = now
		s.all.Restart(math.MaxInt32, now)
	}

	s.used = now

	if a.Paused() && a.Known() && !a.refused.After(s.history[a.kind].lastUnpaused) {
		a.Release()
	}

	if a.Since().Before(s.restarted) {
		a.Restart(FirstWidth, now)
	}
}

func (s *Site) works() bool { return !s.all.lastServed.IsZero() }

// IsOutcast reports whether the site has only ever refused an address, although it has served others.
func (s *Site) IsOutcast(a *Address) bool {
	return !s.Rotating && a.Paused() && !a.Known() && s.works()
}

func (s *Site) spread() int { return min(max(s.working/2, 1), maxSpread) }

func (t Ticket) end(now time.Time) {
	t.site.use(t.address, now)
	t.address.End()
	t.site.all.End()
}
