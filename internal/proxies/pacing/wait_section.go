package pacing

import (
	"slices"
	"time"
)

// A limit may cover only a section of a host, such as one endpoint or one API key. There are two ways to find that out:
//
//   - While the host's main lanes are closed, a section that has not been refused gets a trial in lanes of its own. It
//     retains them if it is served.
//   - A section that keeps being served while others are refused is spared, until it is refused itself.

const (
	maxSections = 1 << 13
	// A section is spared once it would have had expectedRefusals, if the refusals fell on all requests alike.
	expectedRefusals = 2.5
	// The counts start again after a host has had no refusal for countFor.
	countFor = 10 * time.Minute
	// A site has many paths and cookies, so their trials are spaced. Each refused one doubles the gap.
	minTrialGap = time.Second
	maxTrialGap = time.Minute
	// They also need an announced wait with more than trialMargin left. Otherwise a served trial may merely show its end.
	trialMargin = 2 * time.Second
)

// lanes names the sites of a host that pace one section. The zero value is the main lanes.
type lanes struct {
	// level is the section's index in Sections plus one.
	level int
	hash  uint32
}

var (
	mainLanes   = lanes{}
	sparedLanes = lanes{level: -1}
)

type sectionKey struct {
	refusals *refusals
	lanes
}

// counts holds how many requests were served, and how many were refused at their first attempt.
type counts struct{ served, refused float64 }

type section struct {
	counts

	// refusedAt is the time of its latest refusal in the main lanes or in a trial. It has had its own lanes since apartAt,
	// unless that is zero.
	refusedAt, apartAt time.Time
}

// refusals is the state of a host that has refused a request.
type refusals struct {
	counts

	// status is that of the main lanes' latest refusal, which describes the host until `until`. mainServed is when they
	// were last served.
	status            int
	until, mainServed time.Time
	// latest is the latest refusedAt of any section.
	latest    time.Time
	nextTrial time.Time
	trialGap  time.Duration
}

// The methods below require the pacer's mutex.

// lanesOf returns the lanes for a request.
func (h *host) lanesOf(sections Sections) lanes {
	all := h.refusals

	for i := 0; all != nil && i < len(sections); i++ {
		own := lanes{i + 1, sections[i]}
		s, _ := h.pacer.sections.Get(sectionKey{all, own})
		missed := s.refused == 0 && s.served > 0 && s.served*all.refused >= expectedRefusals*(all.served+all.refused)

		switch {
		case !s.apartAt.IsZero():
			return own
		case missed && sections[i] != 0 && i != SectionCookie:
			return sparedLanes
		}
	}

	return mainLanes
}

// isApart reports whether s paces a section that has passed its trial.
func (h *host) isApart(s *poolSite) bool {
	return !h.pacer.sections.Peek(sectionKey{h.refusals, s.lanes}).apartAt.IsZero()
}

// trialFor returns the lanes in which a request is tried although the main ones are closed, or else mainLanes.
func (h *host) trialFor(w *waiter, now time.Time) lanes {
	all := h.refusals
	if all == nil || w.Control || w.options[0].address.site.lanes != mainLanes {
		return mainLanes
	}

	announced := func(o option) bool { return o.address.site.Announced(&o.address.Address).Sub(now) > trialMargin }
	unannounced := func(o option) bool { return !announced(o) && !o.address.site.IsOutcast(&o.address.Address) }
	open := func(o option) bool { return unannounced(o) && !o.address.site.Paused() && !o.address.Paused() }

	for i, hash := range w.Sections {
		own := lanes{i + 1, hash}
		s, _ := h.pacer.sections.Get(sectionKey{all, own})

		// A response that was already on its way does not end a refusal.
		switch refused := !s.refusedAt.IsZero() && all.mainServed.Sub(s.refusedAt) < maxTrialGap; {
		case refused, !s.refusedAt.Before(all.latest):
		case i == SectionKey && !slices.ContainsFunc(w.options, open):
			return own
		case now.Before(all.nextTrial), w.PauseSite, !slices.ContainsFunc(w.options, announced), slices.ContainsFunc(w.options, unannounced):
			return mainLanes
		default:
			all.nextTrial = now.Add(max(all.trialGap, minTrialGap))

			return own
		}
	}

	return mainLanes
}

// count applies a response to the sections of its request.
func (h *host) count(t ProxyTurn, attempt *Attempt, now time.Time) {
	used := t.address.site.lanes
	refused := attempt.Refused()
	exhausted := refused || attempt.Reset > 0 && attempt.Remaining == 0

	if exhausted && (h.refusals == nil || now.After(h.refusals.until)) {
		h.refusals = &refusals{}
	}

	all := h.refusals
	if all == nil || attempt.Status == 0 || t.concernsAddress(attempt) {
		return
	}

	if until := now.Add(countFor + attempt.Wait); exhausted && until.After(all.until) {
		all.until = until
	}

	switch {
	case used.level > 0 && !h.joinsMain(used, attempt.Outcome, now):
		return
	case used == mainLanes && refused:
		all.status = attempt.Status
	case used == mainLanes:
		all.mainServed = now
	}

	counted := t.isCounted(attempt)
	all.add(refused, counted)

	for i, hash := range t.sections {
		key := sectionKey{all, lanes{i + 1, hash}}
		s, _ := h.pacer.sections.Get(key)
		s.add(refused, counted)

		if exhausted {
			s.refusedAt = now
			all.latest = now
		}

		h.pacer.sections.Set(key, s)
	}
}

// concernsAddress reports whether the attempt was refused on an address that the site has never served.
func (t ProxyTurn) concernsAddress(attempt *Attempt) bool {
	return attempt.Refused() && !attempt.Explicit() && t.address.site.IsOutcast(&t.address.Address)
}

// isCounted reports whether a refusal of the attempt enters the counts of its sections.
func (t ProxyTurn) isCounted(attempt *Attempt) bool {
	first := !attempt.Control && !attempt.Inquiry.Refusal.Refused()

	return first && (t.address.Known() || t.address.site.lanes != mainLanes)
}

// joinsMain applies a response in a section's own lanes, and reports whether the main lanes' refusals cover it after all.
func (h *host) joinsMain(own lanes, o Outcome, now time.Time) (joins bool) {
	all := h.refusals
	key := sectionKey{all, own}
	s, _ := h.pacer.sections.Get(key)

	// If the main lanes were served right after the trial, that has only shown the end of a common pause.
	alike := o.Refused() && (o.Status == all.status || all.status == 0)
	joins = alike && (s.apartAt.IsZero() || all.mainServed.After(s.apartAt))

	switch {
	case joins:
		s.apartAt = time.Time{}
		all.trialGap = min(max(2*all.trialGap, minTrialGap), maxTrialGap)
	case !o.Refused() && s.apartAt.IsZero():
		s.apartAt = now
		all.nextTrial = now
		all.trialGap = 0
	}

	h.pacer.sections.Set(key, s)

	return joins
}

func (c *counts) add(refused, counted bool) {
	if !refused {
		c.served++
	} else if counted {
		c.refused++
	}
}
