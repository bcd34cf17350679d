package classify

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
	// passed is when such a refusal last proved not to concern its page, and stuck when one last did.
	passed, stuck time.Time
	// met is when an address that has been served last got such a refusal.
	met time.Time
	// released is when the pauses for such refusals were last ended without a response.
	released time.Time
	// fresh is when a page last got its first such refusal, and crowded when two pages last did so within crowdWithin.
	fresh, crowded time.Time
}

// suggestsLimit reports whether o is probably due to a limit.
func (h history) suggestsLimit(o Outcome, now time.Time) bool {
	if recently(h.stuck, now) {
		return o.Wait > 0 && h.passed.After(h.stuck)
	}

	return o.Explicit() || recently(h.passed, now)
}

func (h *history) countPage(now time.Time) {
	if now.Sub(h.fresh) < crowdWithin {
		h.crowded = now
	}

	h.fresh = now
}

func recently(t, now time.Time) bool { return now.Sub(t) < rememberFor }

// weigh returns how much a refusal counts against the lanes, and whether it is believed to be a limit. One of a kind that
// has concerned pages counts in full only once a control, or a row of pages, has been refused too.
func (h history) weigh(attempt *Attempt, now time.Time) (weight float64, limit bool) {
	q := &attempt.Inquiry
	row := attempt.Evidence.Block && attempt.NoControl
	limit = q.Cleared || h.suggestsLimit(attempt.Outcome, now) || row && (attempt.Explicit() || recently(h.passed, now))

	switch {
	case q.Contradictions > 0:
		return 0, false
	case limit && attempt.Wait > 0:
		return certain, true
	case limit, row, !recently(h.stuck, now):
		return 1, limit
	case recently(h.passed, now) && q.Refusals == 1:
		return doubtful, false
	}

	return 0, false
}
