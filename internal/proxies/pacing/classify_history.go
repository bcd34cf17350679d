package pacing

import "time"

const (
	// rememberFor is how long a site is expected to mean the same by a kind of refusal. If such refusals have passed
	// within stormFor, the next may well be one of them.
	rememberFor = 10 * time.Minute
	stormFor    = 5 * time.Second
	// Two pages that are refused within crowdWithin may be the start of a limit.
	crowdWithin = time.Second
)

// history is what a kind of refusal has turned out to mean at a site.
type history struct {
	// lastTemporary is when such a refusal last proved not to concern its page, and lastOfPage when one last did.
	lastTemporary, lastOfPage time.Time
	// lastOfServedAddress is when an address that has been served last got such a refusal.
	lastOfServedAddress time.Time
	// lastUnpaused is when the pauses for such refusals were last ended without a response.
	lastUnpaused time.Time
	// lastNewPage is when a page last got its first such refusal, and lastBurst when two last did so within crowdWithin.
	lastNewPage, lastBurst time.Time
	// streak holds the latest such refusals.
	streak streak
}

// streak is a series of refusals that all went to one address, which was not served between them.
type streak struct {
	address     *Address
	first, last time.Time
	// previous is when the streak before this one ended.
	previous time.Time
}

// add counts a refusal, which may start a new streak.
func (s *streak) add(a *Address, now time.Time) {
	if s.address != a || !a.lastServed.Before(s.first) {
		*s = streak{address: a, first: now, previous: s.last}
	}

	s.last = now
}

// suggestsLimit reports whether o is probably due to a limit.
func (h history) suggestsLimit(o Outcome, now time.Time) bool {
	if recently(h.lastOfPage, now) {
		return o.Wait > 0 && h.lastTemporary.After(h.lastOfPage)
	}

	return o.Explicit() || recently(h.lastTemporary, now)
}

func (h *history) countPage(now time.Time) {
	if now.Sub(h.lastNewPage) < crowdWithin {
		h.lastBurst = now
	}

	h.lastNewPage = now
}

func recently(t, now time.Time) bool { return now.Sub(t) < rememberFor }

// weigh returns how much a refusal counts against the lanes, and whether it is believed to be a limit. One of a kind that
// has concerned pages counts in full only once a control, or a row of pages, has been refused too.
func (h history) weigh(attempt *Attempt, now time.Time) (weight float64, limit bool) {
	q := &attempt.Inquiry
	row := attempt.Evidence.Block && attempt.NoControl
	limit = q.Cleared || h.suggestsLimit(attempt.Outcome, now) || row && (attempt.Explicit() || recently(h.lastTemporary, now))

	switch {
	case q.Contradictions > 0:
		return 0, false
	case limit && attempt.Wait > 0:
		return certain, true
	case limit, row, !recently(h.lastOfPage, now):
		return 1, limit
	case recently(h.lastTemporary, now) && q.Refusals == 1:
		return doubtful, false
	}

	return 0, false
}
