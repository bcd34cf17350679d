package proxy

import (
	"slices"
	"strings"
	"time"

	"example.com/fairlead/temporal/wire"
)

const (
	// placeRetry is the delay before a place (a zone or host) that had no capacity is tried again. It limits a
	// Proxy to 12 insert operations an hour there.
	placeRetry = 5 * time.Minute
	// prepareRetry is the delay before a place is tried again after Prepare failed there with a transient error.
	// Other places are tried in the meantime.
	prepareRetry = time.Minute
	// firstInsertRetry is the delay after an insert operation fails for a reason other than capacity. It
	// doubles up to placeRetry.
	firstInsertRetry = 5 * time.Second
)

// rejection records that creating the instance in a place failed, and when to try that place again.
type rejection struct {
	Trouble
	Place   string    `json:"place,omitempty"`
	RetryAt time.Time `json:"retryAt"`
}

// recordRejection handles a failed Prepare or Create that an activity retry cannot fix, because the next attempt
// needs a new insert operation or another place. It records a rejection for decideRejected and returns true; for
// any other failure it returns false. After a failed insert, it always increments InsertNumber and removes
// FailureInsertPrefix from t.Type.
func (s *State) recordRejection(step Step, t *Trouble, now time.Time) bool {
	r := s.find(step.Entry)
	delay := min(firstInsertRetry<<min(max(r.InsertNumber, 0), 6), placeRetry)
	class, insertFailed := strings.CutPrefix(t.Type, wire.FailureInsertPrefix)
	if insertFailed {
		t.Type = class
		r.InsertNumber++
	}
	switch {
	case class == wire.FailureQuota && (insertFailed || step.Movable):
		delay = placeRetry
	case class == wire.FailureTransient && step.Movable && r.Unused:
		delay = prepareRetry
	case class == wire.FailurePermanent, !insertFailed:
		return false
	}
	s.Rejections = slices.DeleteFunc(s.Rejections, func(old rejection) bool { return old.Place == r.Place })
	s.Rejections = append(s.Rejections, rejection{*t, r.Place, now.Add(delay)})
	s.Trouble = nil
	return true
}

// rejectionAt returns the last rejection in the given place, or the zero value.
func (s *State) rejectionAt(place string) rejection {
	for _, r := range s.Rejections {
		if r.Place == place {
			return r
		}
	}
	return rejection{}
}

// bestPlace returns the first untried place, or else the one that is due soonest.
func (s *State) bestPlace(want wire.Claim) string {
	return slices.MinFunc(want.Places, func(a, b string) int {
		return s.rejectionAt(a).RetryAt.Compare(s.rejectionAt(b).RetryAt)
	})
}

// movable reports whether cur may be created elsewhere. An instance that exists,
// such as a halted one, stays where it is.
func (s *State) movable(want wire.Claim, cur *Record) bool {
	return !s.planAtMost4() && len(want.Places) > 1 && cur.Fresh && cur.Seen.State == ""
}

// decideRejected waits for the next retry, or gives up a place that is full or
// unreachable. It returns false if the rejections do not prevent a Create now.
func decideRejected(s State, want wire.Claim, cur *Record, now time.Time) (decision, bool) {
	last := s.rejectionAt(cur.Place)
	if last.RetryAt.IsZero() || !cur.Fresh {
		return decision{}, false
	}
	place := cur.Place
	if (last.Type == wire.FailureQuota || cur.Unused) && s.movable(want, cur) {
		place = s.bestPlace(want)
	}
	retryAt := s.rejectionAt(place).RetryAt
	v := last.explain(decision{phase: wire.PhaseProvisioning})
	switch {
	case cur.Deleting, place != cur.Place && !retryAt.After(now):
		v.step = removalStep(s, cur)
	case retryAt.After(now):
		v.msg = v.msg.join("; ", s.message(msgRetryAt, timeOfDay(retryAt)))
		v.step = Step{Kind: Rest, Until: retryAt}
	default:
		return decision{}, false
	}
	return v, true
}

// decideNew adds the next instance to the ledger, or waits if the creation budget is used up. vacant is the record
// of a deleted instance, or nil. If it is set, the new instance is created in vacant.Place and inherits the
// retained resources.
func decideNew(s State, want wire.Claim, vacant *Record, now time.Time) decision {
	if until := s.budgetUntil(now); until.After(now) {
		return decideBudget(s, until)
	}
	// The incarnation is the sequence number of the status that first publishes the entry, so it is unique.
	e := wire.Entry{Provider: want.Provider, Place: s.bestPlace(want), Name: want.InstanceName, Incarnation: s.Stored.Sequence + 1, Hash: want.Hash}
	if vacant != nil {
		e.Place = vacant.Place
	}
	return decision{step: Step{Kind: Enter, Entry: withAttemptDeadline(e, s.Trouble != nil, now)}}
}
