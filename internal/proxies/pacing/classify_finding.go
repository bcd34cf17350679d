package pacing

import (
	"time"
)

// currentFor is how long after its latest request a limit or a refusal still describes a crawl.
const currentFor = 30 * time.Second

// The scopes of a Finding.
const (
	ScopeAddress = "address"
	ScopeSite    = "site"
)

// Finding says what limits the crawl of a site now, and on what evidence.
type Finding struct {
	// Scope is empty if nothing does. Otherwise the site is Paused, has one of the two limits, or both.
	Scope      string  `json:"scope,omitempty"`
	Paused     bool    `json:"paused,omitempty"`
	PerMinute  float64 `json:"perMinute,omitempty"`
	Concurrent int     `json:"concurrent,omitempty"`
	// Inferred is true for a pause that the site has not asked for. Otherwise Asked is the rest of the site's wait.
	Inferred bool          `json:"inferred,omitempty"`
	Asked    time.Duration `json:"asked,omitempty"`
	// Resumed is true if the site has lately served a request before the end of its wait.
	Resumed bool `json:"resumed,omitempty"`
	// Next is the time until the next probe of a paused site, or until the pause becomes Inferred.
	Next time.Duration `json:"next,omitempty"`
	// Refusals counts the refused attempts, of which the latest had Status. Pages counts the refusals that were delivered
	// because they concern their page.
	Refusals int `json:"refusals"`
	Status   int `json:"status"`
	Pages    int `json:"pages,omitempty"`
}

// findings holds the two parts of a Finding, with the times at which they were last true.
type findings struct {
	limit, counts  Finding
	bound, refused time.Time
	// resumed is when the site last served a probe before the end of its wait.
	resumed time.Time
}

// Finding returns the site's current finding. ok is false if there is nothing to say.
func (s *Site) Finding(now time.Time) (f Finding, ok bool) {
	limit := s.found.limit
	f = s.found.counts
	f.Resumed = now.Sub(s.found.resumed) < currentFor

	switch next := s.whole.Next(&s.all.Lane, now).Sub(now); {
	case s.all.Paused() && next > -currentFor:
		return s.pauseFinding(max(next, 0), now), true
	case now.Sub(s.found.bound) < currentFor:
		return Finding{
			Scope: limit.Scope, PerMinute: limit.PerMinute, Concurrent: limit.Concurrent, Refusals: f.Refusals, Status: f.Status, Pages: f.Pages,
			Resumed: f.Resumed,
		}, true
	}

	return f, f.Resumed || now.Sub(s.found.refused) < currentFor
}

func (s *Site) pauseFinding(next time.Duration, now time.Time) Finding {
	asked := s.WaitEnd().Sub(now)
	f := Finding{Scope: ScopeSite, Paused: true, Inferred: asked <= 0, Next: next, Refusals: s.found.counts.Refusals, Status: s.found.counts.Status}

	// Direct leases follow the site's wait, and then the learned rate, but not the back-off.
	switch {
	case !f.Inferred:
		f.Asked = asked
		f.Next = min(next, asked)
	case s.found.limit.Scope == ScopeSite && s.whole.Active():
		f.PerMinute = s.found.limit.PerMinute
	}

	return f
}

// WaitEnd returns the end of the wait that the site has asked of all addresses.
func (s *Site) WaitEnd() time.Time { return Later(s.askedUntil, s.all.Announced()) }

// recordBinding records the limit that a turn was held to, if any.
func (s *Site) recordBinding(scope string, c *Controller, turn LaneTurn) {
	if perMinute, concurrent := c.Binding(turn); perMinute > 0 || concurrent > 0 {
		s.found.limit = Finding{Scope: scope, PerMinute: perMinute, Concurrent: concurrent}
		s.found.bound = turn.Sent
	}
}

func (s *Site) recordRefusal(o Outcome, now time.Time) {
	s.found.counts.Refusals++
	s.found.counts.Status = o.Status
	s.found.refused = now
}

// recordForbidden counts a refusal that was delivered. It is the page's own only if the site serves others.
func (s *Site) recordForbidden() {
	if s.works() {
		s.found.counts.Pages++
	}
}
