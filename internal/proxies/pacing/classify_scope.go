package pacing

import (
	"net/http"
	"slices"
	"time"
)

// Each refusal adds its weight to the excess of its address and of the site, and each response takes some off. A lane
// pauses when its excess passes a threshold.
const (
	// certain is a weight that pauses a lane by itself.
	certain = 10
	// doubtful is the weight of a refusal whose kind has concerned both pages and addresses. It counts only against its address.
	doubtful = 0.4
	// minOwnRun is how many responses an address's run needs to be a measurement, if the whole site was refused with it.
	// A limit of the site would leave each address a share that is too small to count.
	minOwnRun = 4
	// A run of the whole site may consist of stragglers if at least minStragglingFleet addresses work, and it has fewer
	// than maxStragglers responses. A longer run is a measurement, however large the fleet.
	minStragglingFleet = 3
	maxStragglers      = 10
	// Addresses that have never been served count against the site once more than maxStrangers are refused in a row.
	maxStrangers = 2
	// A refusal is lone if no other comes within loneAfter responses. A site that sends such refusals is noisy for the
	// next noisyFor responses. Under a learned limit they also come from slight overshoots, so it takes two within
	// twoLoneWithin.
	loneAfter     = 25
	noisyFor      = 300
	twoLoneWithin = 200
)

// stream is a lane with the evidence for its pause.
type stream struct {
	Lane

	excess float64
	// lastServed is when the latest request that was served had been sent.
	lastServed time.Time

	// kind is that of the pause's first refusal. The pause is explained if another limit accounts for it. proven is true if
	// the refusals are known not to concern their pages.
	kind              kind
	explained, proven bool
}

// chance recognizes a site that refuses some requests at any rate. Its fields are counts of the site's responses.
type chance struct {
	served int
	// loneAt is when the latest refusal will turn out to be lone, or 0.
	loneAt                 int
	noisyUntil, doubtUntil int
}

// tolerance returns the excess above which a lane pauses, and how much each response takes off.
func (s *Site) tolerance() (threshold, credit float64) {
	switch {
	case s.Rotating: // many of its addresses may be banned
		return 7, 1
	case s.chance.noisy():
		return 2.5, 0.12
	case s.each.Active() || s.whole.Active():
		return 1, 1.0 / loneAfter
	}

	return 1, 0.1
}

func (c *chance) noisy() bool { return c.served < c.noisyUntil }

// served applies a response that is not a refusal. retried is true if its page had been refused before.
func (s *Site) served(t Ticket, o Outcome, retried bool, now time.Time) {
	a := t.address

	s.strangers = 0

	if !a.Known() {
		s.working++
	}

	if s.all.IsProbe(t.whole) {
		s.wakeFrom = now.Add(-s.all.PausedFor(now) - IdleAfter)
		s.wakeUntil = t.whole.Sent

		if now.Before(s.WaitEnd()) {
			s.found.resumed = now
		}

		s.askedUntil = time.Time{}
	}

	if a.IsProbe(t.own) {
		s.nextProbe = now
	}

	ownRun := !s.pausedWithSite(a, now) || a.Served() >= minOwnRun
	s.each.Served(&a.Lane, t.own, s.causeOf(&a.stream, retried, ownRun), now)
	s.whole.Served(&s.all.Lane, t.whole, s.causeOfSitePause(t, retried, now), now)
	s.countChance()

	_, credit := s.tolerance()
	a.countServed(t.own.Sent, credit)
	s.all.countServed(t.own.Sent, credit)

	if o.Status < http.StatusBadRequest {
		s.succeeded = s.all.lastServed
	}

	// An earlier request's response may arrive later, with an older count.
	if t.own.Sent.Equal(a.lastServed) {
		a.believe(o, t.own.Sent)
	}
}

// closed applies a refusal of kind k that is due to its directory. The request has used up as much of a limit as any other.
func (s *Site) closed(t Ticket, k kind, now time.Time) {
	lanes := []*stream{&s.all, &t.address.stream}
	pausedAlike := slices.ContainsFunc(lanes, func(m *stream) bool { return m.Paused() && m.kind == k })

	// A limiter that refuses in another way has let the request through.
	if !pausedAlike && t.address.Known() && s.Refuses(t.address) {
		s.served(t, Outcome{}, false, now)

		return
	}

	for _, m := range lanes {
		switch pausedFor := m.PausedFor(now); {
		case !m.Paused():
			m.Credit(1)
		case pausedFor > windowFor, pausedFor > IdleAfter && !m.proven: // the lane may get no other request
			m.Release()
		}
	}
}

// pausedWithSite reports whether the whole site has been paused during the pause of an address.
func (s *Site) pausedWithSite(a *Address, now time.Time) bool {
	return s.all.Paused() || s.wakeUntil.After(now.Add(-a.PausedFor(now)))
}

// causeOfSitePause is causeOf for the lane of all addresses, when t is served.
//
// Suppose that ten addresses reach their quotas at about the same time. The whole site pauses, two stragglers with some
// allowance left are served, and the site pauses again for 10 s. Two pages in 10 s are not the site's rate. Only the first
// such run is excused, because a site may really be so slow, and each further block then costs pages.
func (s *Site) causeOfSitePause(t Ticket, retried bool, now time.Time) PauseCause {
	cause := s.causeOf(&s.all, retried, true)

	if cause == OwnLimit && !s.excusedStragglers && s.endsRunOfStragglers(t, now) {
		s.excusedStragglers = true

		return AnyLimit
	}

	return cause
}

// endsRunOfStragglers reports whether t ends a block of the whole site, whose run served less than a page for each address.
func (s *Site) endsRunOfStragglers(t Ticket, now time.Time) bool {
	endsBlock := s.all.IsProbe(t.whole) && s.all.PausedFor(now) > longPause
	served := s.all.Served()

	return endsBlock && s.working >= minStragglingFleet && served > 0 && served < min(s.working, maxStragglers)
}

func (s *Site) causeOf(m *stream, retried, own bool) PauseCause {
	switch {
	case s.NoSlowDown, !m.proven && !retried:
		return NoLimit
	case m.explained, !own:
		return AnyLimit
	}

	return OwnLimit
}

func (s *Site) countChance() {
	c := &s.chance
	c.served++

	if c.served != c.loneAt {
		return
	}

	limited := s.each.Active() || s.whole.Active()
	if limited && !c.noisy() && c.served < c.doubtUntil {
		s.each.Doubt()
		s.whole.Doubt()
	}

	if !limited || c.noisy() || c.served < c.doubtUntil {
		c.noisyUntil = c.served + noisyFor
	}

	c.doubtUntil = c.served + twoLoneWithin
}

func (m *stream) countServed(sent time.Time, credit float64) {
	m.excess = max(m.excess-credit, 0)
	m.lastServed = Later(m.lastServed, sent)
}

// believe applies the allowance that a served response has announced.
func (a *Address) believe(o Outcome, sent time.Time) {
	if o.Reset <= minReset || o.Reset > maxReset {
		a.Allow(0)

		return
	}

	a.Allow(max(o.Remaining, 1))

	if o.Remaining == 0 {
		a.Announce(sent.Add(o.Reset))
	}
}

// refused applies a refusal of the given weight. proven is true if it is known not to concern its page.
func (s *Site) refused(t Ticket, attempt *Attempt, weight float64, proven bool, now time.Time) {
	o := attempt.Outcome
	a := t.address
	wasPaused := a.Paused()
	threshold, _ := s.tolerance()

	if a.IsProbe(t.own) && !s.all.Paused() {
		s.nextProbe = now.Add(Backoff(a.PausedFor(now)) / time.Duration(s.spread()))
	}

	own, whole := s.apportion(t, o, weight, proven)
	a.excess += own
	a.refused = now
	s.all.excess += whole

	if weight > 0 && a.Known() && !wasPaused {
		s.chance.loneAt = s.chance.served + loneAfter
	}

	if o.Wait > 0 && s.waitCoversSite(t, attempt) {
		s.all.Announce(now.Add(o.Wait))
		s.all.excess = certain
	}

	sitePauses := s.all.Paused() || s.all.excess > threshold
	if !s.Rotating && (wasPaused && (weight > 0 || a.proven) || a.excess > threshold || sitePauses && weight >= 1) {
		s.pause(&a.stream, o, proven, false)
		s.each.Refused(&a.Lane, t.own, 1, now)
		a.Announce(now.Add(o.Wait))
	}

	if sitePauses && (weight >= 1 || s.all.proven) {
		// If only the address went beyond its limit, that explains the refusal.
		s.pause(&s.all, o, proven, s.each.Exceeds(t.own) && !s.whole.Exceeds(t.whole))
		s.whole.Refused(&s.all.Lane, t.whole, s.spread(), now)
		s.askedUntil = Later(s.askedUntil, now.Add(o.Wait))
	}
}

// waitCoversSite reports whether an announced wait applies to all addresses. A site that asks a fresh address to wait, after
// others were refused, means all of them, unless it means the page.
func (s *Site) waitCoversSite(t Ticket, attempt *Attempt) bool {
	a := t.address
	fresh := s.all.IsProbe(t.whole) && !a.Paused() && (a.Known() || s.all.Probes() > 0)

	return s.PauseSite || fresh && (attempt.Control || attempt.Inquiry.Refusals < ownWaitFrom)
}

// acquit ends the pauses that a page's own refusals may have caused.
func (s *Site) acquit(a *Address) {
	for _, m := range []*stream{&s.all, &a.stream} {
		if !m.proven {
			m.Release()
			m.excess = 0
		}
	}
}

// apportion returns how much a refusal counts against its address, and against the whole site.
func (s *Site) apportion(t Ticket, o Outcome, weight float64, proven bool) (own, whole float64) {
	a := t.address
	expected := proven && weight > 0 && !s.chance.noisy()

	switch {
	case !a.Known() && s.works() && !s.Rotating && (!proven || s.strangers < maxStrangers): // it may have been banned all along
		s.strangers++

		return certain, 0
	case a.Paused() && !s.shouldHaveRecovered(t, o), s.IsOutcast(a), s.NoSlowDown, weight < 1:
		return weight, 0
	}

	own = weight
	if expected && s.each.Expects(t.own) {
		own = certain
	}

	if expected && s.whole.Expects(t.whole) {
		return own, certain
	}

	// One address alone says nothing about the others.
	if s.lastRefused == a && !s.Rotating && !s.whole.Active() {
		return own, 0
	}

	s.lastRefused = a

	return own, min(weight, 1)
}

// shouldHaveRecovered reports whether the refusal of a paused address counts against the site: its announced wait is over, or the rest of
// the site has recovered since. One that was refused again after that may be banned, and must not keep pausing the site.
func (s *Site) shouldHaveRecovered(t Ticket, o Outcome) bool {
	a := t.address
	woken := a.refused.Before(s.wakeUntil) && (o.Explicit() || a.Probes() == 0)

	return a.IsProbe(t.own) && (o.Wait > 0 || woken)
}

// pause records the evidence for a pause that is about to begin or to be extended.
func (s *Site) pause(m *stream, o Outcome, proven, explained bool) {
	if !m.Paused() {
		m.kind = o.kind()
		m.explained = explained
		m.proven = false
		s.chance.loneAt = 0
	}

	m.excess = 0
	m.proven = m.proven || proven
}
