package pacing

import (
	"time"
)

const (
	// While refusals are known to be a limit, every controlEvery-th attempt of a request is followed by a control, because
	// its page may be refused as well.
	controlEvery = 5
	// A request whose page alone is asked to wait does so by itself from its ownWaitFrom-th refusal on.
	ownWaitFrom = 3
	// A wait beyond maxUntestedWait applies to an address only if a control gets it too, or if such waits have passed before.
	maxUntestedWait = 4 * time.Second
	// A 429 without a wait says that it is temporary. Where such refusals have only ever passed, one is taken for the page's
	// own once it has outlasted windowFor. Elsewhere, IdleAfter is enough.
	windowFor = 65 * time.Second
	// Without a control, a request is refused at least blindAttempts times. It also waits for a response to any other
	// request for up to blindFor, as it does at a site that other gateways may find working.
	blindAttempts = 4
	blindFor      = 10 * time.Second
	// A response rules out an outage if its request was sent overtakeBy later than the refused one, whose proxy may be slow.
	overtakeBy = 500 * time.Millisecond
)

// Attempt is what the gateway knows of one attempt.
type Attempt struct {
	Outcome

	// Control is true if the attempt repeated a page that the site has served, instead of the client's request.
	Control bool `json:"control,omitempty"`
	// NoControl is true if the gateway has no such page. NoRetry is true if it cannot repeat the client's request.
	NoControl bool `json:"noControl,omitempty"`
	NoRetry   bool `json:"noRetry,omitempty"`
	// Elapsed is the time since the request's first attempt.
	Elapsed time.Duration `json:"elapsed,omitempty"`
	// Inquiry is that of the request's latest Verdict.
	Inquiry  Inquiry  `json:"inquiry,omitzero"`
	Evidence Evidence `json:"evidence,omitzero"`
}

// Evidence is what the client's other requests say about a refusal.
type Evidence struct {
	// Overtaken is true if a like request was served since this one's previous refusal, and Block if several pages in a row
	// were refused. They stand in for a control that is served, and for one that is refused.
	Overtaken bool `json:"overtaken,omitempty"`
	Block     bool `json:"block,omitempty"`
	// Excused is true if a later attempt will show more, as after a refusal of an address that was never served.
	Excused bool `json:"excused,omitempty"`
	// Final is true if there is no reason to expect that waiting helps.
	Final bool `json:"final,omitempty"`
	// Closed, for an attempt without a status, is its response from a directory in which the site serves nothing.
	Closed Outcome `json:"closed,omitzero"`
	// Path is the start of the request's path, for a finding.
	Path string `json:"path,omitempty"`
}

// Inquiry holds the evidence about one request. It is zero until the request is refused.
type Inquiry struct {
	// Refusal is the page's latest refusal. Refusals counts those of its kind since a control was last refused.
	Refusal  Outcome `json:"refusal"`
	Refusals int     `json:"refusals,omitempty"`
	// Contradictions counts the other pages that were served where this one had just been refused.
	Contradictions int `json:"contradictions,omitempty"`
	// Cleared is true if a control was refused like the page.
	Cleared bool `json:"cleared,omitempty"`
	// Surprising is true if an address refused the page although it was working.
	Surprising bool `json:"surprising,omitempty"`
}

// Action is a request's next step.
type Action string

// The actions.
const (
	// Deliver ends the request. The client gets the page, or else its refusal.
	Deliver Action = ""
	// Retry repeats the request at its next turn.
	Retry Action = "retry"
	// Control repeats a page that the site has served, at the next turn of the address that has just refused.
	Control Action = "control"
)

// Concern is what a refusal is due to, as far as the evidence shows.
type Concern string

// The concerns.
const (
	Unknown Concern = ""
	Page    Concern = "page"
	Limit   Concern = "limit"
	// Block means that the address has been refused for long, and Ban that other addresses are served meanwhile or that
	// a ban rule matches.
	Block Concern = "block"
	Ban   Concern = "ban"
)

// Verdict is what follows from an attempt.
type Verdict struct {
	Action  Action  `json:"action,omitempty"`
	Concern Concern `json:"concern,omitempty"`
	// After is how long the request waits by itself, before it waits for a turn.
	After time.Duration `json:"after,omitempty"`
	// Elsewhere means that even a session should try another address.
	Elsewhere bool    `json:"elsewhere,omitempty"`
	Inquiry   Inquiry `json:"inquiry,omitzero"`
}

// Observe ends the attempt, and decides the request's next step.
func (t Ticket) Observe(attempt Attempt, now time.Time) Verdict {
	s := t.site
	q := &attempt.Inquiry
	t.end(now)

	var v Verdict

	switch {
	case attempt.Evidence.Closed.Refused():
		s.closed(t, attempt.Evidence.Closed.kind(), now)
	case attempt.Status == 0:
		v.Action = Retry
	case attempt.Control:
		v = t.observeControl(&attempt, now)
	case attempt.Refused():
		v = t.observeRefusal(&attempt, now)
	default:
		if q.Surprising {
			s.history[q.Refusal.kind()].lastTemporary = now
		}

		s.served(t, attempt.Outcome, q.Refusal.Refused(), now)
	}

	if attempt.Refused() {
		t.judgeAddress(&v, attempt.Outcome, now)
		s.recordRefusal(attempt.Outcome, now)
	}

	if v.Concern == Page {
		s.recordForbidden()
		s.acquit(t.address)
	}

	v.Inquiry = *q

	return v
}

func (t Ticket) observeRefusal(attempt *Attempt, now time.Time) Verdict {
	s := t.site
	a := t.address
	o := attempt.Outcome
	q := &attempt.Inquiry

	if q.Refusal.kind() != o.kind() {
		*q = Inquiry{}
	}

	q.Refusal = o
	q.Refusals++
	q.Surprising = q.Surprising || (a.Known() || s.Rotating) && !a.IsProbe(t.own)

	// No crawl has a control before its first response.
	s.blind = attempt.NoControl && s.works()
	attempt.weighEvidence(a)

	if t.mustTestWait(attempt, now) {
		return Verdict{Action: Control}
	}

	if q.Refusals == 1 {
		s.history[o.kind()].countPage(now)
	}

	weight, limit := s.history[o.kind()].weigh(attempt, now)
	if s.isLoneRepeat(attempt, now) {
		weight = 0
	}

	s.refused(t, attempt, weight, limit, now)

	v := t.nextStep(attempt, limit, now)
	if limit && v.Concern == Unknown {
		v.Concern = Limit
	}

	return v
}

// isLoneRepeat reports whether a single page is refused again, at a site that has shown no such limit. That must pause no lane,
// because the other requests in progress will show whether more than the page is refused.
func (s *Site) isLoneRepeat(attempt *Attempt, now time.Time) bool {
	h := s.history[attempt.kind()]
	suspect := attempt.Evidence.Block || s.all.Paused() || recently(h.lastTemporary, now) || now.Sub(h.lastBurst) < stormFor

	return attempt.Inquiry.Refusals > 1 && !suspect && s.all.Pending() > 0
}

// weighEvidence applies what the client's other requests say about a refusal on an address.
func (attempt *Attempt) weighEvidence(a *Address) {
	// Another request says nothing about this page on an address that is refused anyway.
	attempt.Evidence.Overtaken = attempt.Evidence.Overtaken && a.Known() && !a.Paused()

	if attempt.Evidence.Block && attempt.NoControl {
		attempt.Inquiry.Contradictions = 0
	}
}

// mustTestWait reports whether a refusal asks for a long wait that may concern only its page.
func (t Ticket) mustTestWait(attempt *Attempt, now time.Time) bool {
	h := t.site.history[attempt.kind()]
	known := h.lastTemporary.After(h.lastOfPage) && recently(h.lastTemporary, now) || attempt.Inquiry.Cleared || t.site.Refuses(t.address) || t.site.PauseSite

	return attempt.Wait > maxUntestedWait && !known && !attempt.NoControl && !attempt.NoRetry
}

// nextStep decides what follows a refusal of the client's request. limit is true if that is believed to be a limit.
func (t Ticket) nextStep(attempt *Attempt, limit bool, now time.Time) Verdict {
	s := t.site
	q := &attempt.Inquiry

	controlDue := q.Refusals > 1
	if limit && s.works() {
		controlDue = q.Refusals%controlEvery == controlEvery-1
	}

	// A page may be asked to wait for its own sake. It must then neither pause every address, nor be every probe.
	waitsAlone := attempt.Wait > 0 && q.Refusals >= ownWaitFrom
	othersServed := s.all.lastServed.After(now.Add(-attempt.Elapsed))

	switch {
	case attempt.Evidence.Final && attempt.Wait == 0:
		return s.giveUp(attempt, now)
	case attempt.NoRetry:
		return Verdict{}
	case attempt.Evidence.Overtaken, q.Refusals > 1 && t.address.lastServed.After(t.own.Sent), waitsAlone && othersServed && q.Refusals > controlEvery:
		return s.contradict(attempt, now)
	case waitsAlone && limit && q.Refusals%(2*ownWaitFrom) != 0:
		return Verdict{Action: Retry, After: attempt.Wait}
	case limit && attempt.Wait > 0 && !waitsAlone, !controlDue && !waitsAlone:
		return Verdict{Action: Retry}
	case attempt.NoControl:
		return s.withoutControl(attempt, now)
	}

	return Verdict{Action: Control}
}

func (t Ticket) observeControl(attempt *Attempt, now time.Time) Verdict {
	s := t.site
	a := t.address
	o := attempt.Outcome
	q := &attempt.Inquiry

	if !o.Refused() {
		// The page's own refusals may have paused the lanes, and are no measurement.
		if a.kind == q.Refusal.kind() && a.PausedFor(now) < stormFor {
			a.proven = false
			s.all.proven = false
		}

		s.served(t, o, false, now)

		return s.contradict(attempt, now)
	}

	// An address that has never been served says nothing about the page.
	known := a.Known() || s.Rotating
	if known {
		s.history[o.kind()].lastTemporary = now
	}

	s.refused(t, attempt, 2, known, now)

	// A limiter that refuses the control in another way has let the page through.
	if known && o.kind() != q.Refusal.kind() {
		return s.contradict(attempt, now)
	}

	*q = Inquiry{Refusal: q.Refusal, Cleared: known, Surprising: q.Surprising}

	return Verdict{Action: Retry, Concern: Limit}
}

// contradict counts evidence that the refusal concerns the page. The more often such refusals have passed, the more
// evidence it takes.
func (s *Site) contradict(attempt *Attempt, now time.Time) Verdict {
	q := &attempt.Inquiry
	h := &s.history[q.Refusal.kind()]
	q.Contradictions++
	q.Cleared = false

	needed := 2

	switch {
	case now.Sub(h.lastTemporary) < stormFor:
		needed = 5
	case recently(h.lastTemporary, now):
		needed = 3
	case recently(h.lastOfPage, now) && q.Refusal.Status != StatusClosed: // a proxy may have dropped the connection
		needed = 1
	}

	onlyPassed := recently(h.lastTemporary, now) && !recently(h.lastOfPage, now)
	early := attempt.Elapsed < IdleAfter && needed > 1 || attempt.Elapsed < windowFor && onlyPassed
	temporary := q.Refusal.Explicit() && q.Refusal.Wait == 0 && early

	if q.Contradictions >= needed && !temporary {
		h.lastOfPage = now

		return Verdict{Concern: Page}
	}

	// A limiter that this page keeps meeting just too early gives way after a rest.
	after := q.Refusal.Wait

	switch {
	case q.Contradictions >= needed:
		after = Backoff(attempt.Elapsed)
	case !recently(h.lastOfPage, now):
		after = max(after, Backoff(attempt.Elapsed)/4)
	}

	return Verdict{Action: Retry, After: after}
}

// withoutControl decides for a request that no other page can be compared with.
func (s *Site) withoutControl(attempt *Attempt, now time.Time) Verdict {
	k := attempt.kind()
	h := &s.history[k]
	mayPass := s.works() && (k == explicit || recently(h.lastTemporary, now))

	// Only a banned address is worth further attempts once those at a site that serves nothing have taken so long.
	overdue := k.isTemporary() && !s.works() && attempt.Elapsed >= IdleAfter/2
	tested := attempt.Inquiry.Refusals >= blindAttempts

	switch {
	case attempt.Evidence.Block, attempt.Evidence.Excused:
	case recently(h.lastOfPage, now) && !recently(h.lastTemporary, now):
		return Verdict{Concern: Page}
	case !mayPass && (tested || overdue) && attempt.Elapsed >= s.leastBlindWait(attempt, now):
		h.lastOfPage = now

		return s.giveUp(attempt, now)
	}

	// A refusal that pauses no lane must not be repeated in a tight loop.
	if tested && !s.all.Paused() {
		return Verdict{Action: Retry, After: Backoff(attempt.Elapsed) / 2}
	}

	return Verdict{Action: Retry}
}

// leastBlindWait returns for how long a request without a control is repeated, if nothing explains its refusal.
func (s *Site) leastBlindWait(attempt *Attempt, now time.Time) time.Duration {
	overtaken := s.all.lastServed.After(now.Add(overtakeBy - attempt.Elapsed))

	switch k := attempt.kind(); {
	case k != forbidden && s.works() && !overtaken:
		return windowFor
	case k.isTemporary() && s.Shared, s.all.Pending() > 0 && !s.works():
		return blindFor
	case s.Shared, s.works():
		return IdleAfter
	}

	return 0
}

// giveUp delivers a refusal whose cause is unknown. It ends the pauses, so that later requests get the site's answer at
// once, as they would without the gateway.
func (s *Site) giveUp(attempt *Attempt, now time.Time) Verdict {
	// A 429 that concerns a key, or every request, says nothing about the next one's page.
	if !attempt.Explicit() || attempt.Evidence.Overtaken {
		s.history[attempt.kind()].lastOfPage = now
	}

	s.history[attempt.kind()].lastUnpaused = now
	s.all.proven = false
	s.wakeFrom = time.Time{}
	s.wakeUntil = now

	return Verdict{Concern: Page}
}
