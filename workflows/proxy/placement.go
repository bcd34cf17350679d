package proxy

import (
	"slices"
	"strings"
	"time"

	"example.com/fairlead/temporal/wire"
)

const (
	// placeRetry is the delay before a place (a zone or host) that had no capacity is tried again. It limits a
	// Proxy to 12 insert operations an hour there. An insert operation is a cloud provider's asynchronous creation
	// of an instance.
	placeRetry = 5 * time.Minute
	// prepareRetry is the delay before a place is tried again after Prepare, the provider call that precedes
	// Create, failed there with a transient error. Other places are tried in the meantime.
	prepareRetry = time.Minute
	// firstInsertRetry is the delay after an insert operation fails for a reason other than capacity. It
	// doubles up to placeRetry.
	firstInsertRetry = 5 * time.Second
)

// rejection records that creating the instance in a place failed, and when to try that place again.
type rejection struct {
	CallFailure
	Place   string    `json:"place,omitempty"`
	RetryAt time.Time `json:"retryAt"`
}

// recordRejection records a rejection if a failed Prepare or Create calls for another place or a new insert
// operation. Retrying the same activity would not help then, so decideRejected chooses the next step.
// recordRejection reports whether it recorded a rejection.
//
// FailureInsertPrefix in t.Type marks a failed insert operation. recordRejection always removes that prefix and
// increments InsertNumber, so that the next Create starts a new operation.
func (s *State) recordRejection(step Step, t *CallFailure, now time.Time) bool {
	r := s.find(step.Entry)
	delay := min(firstInsertRetry<<min(max(r.InsertNumber, 0), 6), placeRetry)
	class, insertFailed := strings.CutPrefix(t.Type, wire.FailureInsertPrefix)
	if insertFailed {
		t.Type = class
		r.InsertNumber++
	}
	switch {
	case placeFull(class) && (insertFailed || step.Movable):
		delay = placeRetry
	case class == wire.FailureTransient && step.Movable && r.Unused:
		delay = prepareRetry
	case class == wire.FailurePermanent, !insertFailed:
		return false
	}
	s.Rejections = slices.DeleteFunc(s.Rejections, func(old rejection) bool { return old.Place == r.Place })
	s.Rejections = append(s.Rejections, rejection{*t, r.Place, now.Add(delay)})
	s.LastFailure = nil
	return true
}

func placeFull(failure string) bool {
	return failure == wire.FailureQuota || failure == wire.FailureNoCapacity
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

// bestPlace returns the first place without a rejection, or else the one that may be retried soonest.
func (s *State) bestPlace(want wire.Claim) string {
	return slices.MinFunc(want.Places, func(a, b string) int {
		return s.rejectionAt(a).RetryAt.Compare(s.rejectionAt(b).RetryAt)
	})
}

// movable reports whether the instance `cur` may be created in another place. It must have a pending Create
// (cur.Fresh) and must not exist yet. If the provider has reported the instance, it exists, and the pending Create
// is only a restart.
func movable(want wire.Claim, cur *Record) bool {
	return len(want.Places) > 1 && cur.Fresh && cur.Seen.State == ""
}

// decideRejected handles an instance whose creation failed in its current place. The instance may move if that
// place is full (placeFull), or if no Create was sent there (cur.Unused). If it may move and another place may
// be tried now, decideRejected removes its entry from status.instances, so that decideNew chooses a place again.
// Otherwise it waits for the next retry. It returns false if a Create may go ahead now.
func decideRejected(s State, want wire.Claim, cur *Record, now time.Time) (decision, bool) {
	last := s.rejectionAt(cur.Place)
	if last.RetryAt.IsZero() || !cur.Fresh {
		return decision{}, false
	}

	place := cur.Place
	if (placeFull(last.Type) || cur.Unused) && movable(want, cur) {
		place = s.bestPlace(want)
	}
	retryAt := s.rejectionAt(place).RetryAt
	v := last.explain(decision{phase: wire.PhaseProvisioning})
	switch {
	case cur.Deleting, place != cur.Place && !retryAt.After(now):
		v.step = removalStep(s, cur)
	case retryAt.After(now):
		v.msg = v.msg.join("; ", newMessage(msgRetryAt, timeOfDay(retryAt)))
		v.step = Step{Kind: AwaitTime, Until: retryAt}
	default:
		return decision{}, false
	}
	return v, true
}

// decideNew adds the next instance to the ledger (status.instances), or waits if too many instances were lost
// recently (see maxRecreations). `vacant` is nil, or the record of a deleted instance that left resources behind,
// such as a static address. If it is set, the new instance is created in the same place and inherits those
// resources.
func decideNew(s State, want wire.Claim, vacant *Record, now time.Time) decision {
	if until := s.budgetUntil(now); until.After(now) {
		return decideBudget(until)
	}
	// Incarnation distinguishes successive instances with the same name. It is the sequence number of the status
	// that first lists the entry, so it is unique.
	e := wire.Entry{Provider: want.Provider, Place: s.bestPlace(want), Name: want.InstanceName, Incarnation: s.Stored.Sequence + 1, Hash: want.Hash}
	e.Fingerprint = want.Fingerprint

	if vacant != nil {
		e.Place = vacant.Place
	}

	return decision{step: Step{Kind: AddEntry, Entry: withAttemptDeadline(e, s.LastFailure != nil, now)}}
}
