package addon

import (
	"cmp"
	"errors"

	"example.com/fairlead/temporal/wire"
)

// candidate is a change that has arrived while a sync is unfinished. It takes over only at a safe point, and only if it
// passes every gate there. docs/addons/reference.md#changes-during-a-sync has the rules.
type candidate struct {
	// Revision is the source's. Note says what the change waits for.
	Revision string `json:"revision"`
	Note     string `json:"note"`
	// Generation and Hash are NextGeneration and NextHash of wire.AddonSync.
	Generation int64  `json:"generation,omitempty"`
	Hash       string `json:"hash,omitempty"`
	// Offer is the plan that people can review and approve. It is set only at a safe point, because the remaining
	// steps of the sync would outdate any other.
	Offer *wire.AddonPreview `json:"offer,omitempty"`
	// WaitingFor is the name of the gate that stops the offered plan.
	WaitingFor string `json:"waitingFor,omitempty"`

	stop      *stop
	takesOver bool
	// reverts is true if the change restores the content of the last finished sync.
	reverts bool
}

// candidateOf judges the result of a preview of the source. It is pure.
func (s *State) candidateOf(c wire.AddonClaim, p *wire.AddonPreview, err error, safe bool) *candidate {
	if err != nil {
		next := &candidate{Revision: cmp.Or(s.Sync, &wire.AddonSync{}).Revision, Note: "the source has not been planned yet"}
		if cause, ok := errors.AsType[*stepError](err); ok && !cause.inconclusive {
			next.Revision = cmp.Or(cause.change.Revision, next.Revision)
			next.Note = "the source cannot be planned: " + cause.message
			next.Generation = c.Generation
		}

		return next
	}

	next := &candidate{
		Revision: p.Revision, Generation: c.Generation, Hash: p.Hash,
		stop: cmp.Or(s.stopOfSpec(c), s.stopOfPlan(c, p)), reverts: p.Hash == s.Stored.AppliedHash,
	}

	switch {
	case !safe:
		next.Note = joined(p.Revision+" waits for this sync", c.Hook.Message)
	case next.stop != nil:
		next.Note = p.Revision + " is next: " + next.stop.message
		next.Offer = p
		next.WaitingFor = cmp.Or(next.stop.hold.Reason, next.stop.waitingFor)
	default:
		next.Note = p.Revision + " is next"
		next.takesOver = true
	}

	return next
}

// atSafePoint reports whether a candidate may replace an unfinished sync that is not running.
func (s *State) atSafePoint(c wire.AddonClaim) bool {
	switch sync := s.Sync; {
	case sync.Failure != "", sync.HealthyBy != 0, hookGivesWay(c):
		return true
	case sync.Applied, c.Hook.Reason == wire.HookWorking, c.Hook.Reason == wire.HookFinished:
		return false
	default:
		// A person may have interrupted the writes in order to revert them. But another install would generate new
		// passwords, and pods may have started with the first ones.
		return !sync.Writing || sync.Lifecycle != wire.LifecycleInstall
	}
}

// isWithdrawnBy reports whether a person has stopped the sync before its first write, and has then reverted the source.
// The cluster still runs that content, so the revert does not have to pass its gates to end the sync.
func (s *State) isWithdrawnBy(next *candidate) bool {
	stopped := s.Stored.Phase != wire.AddonSyncing && s.Sync.Failure == ""
	gated := next.stop != nil && next.stop.reason != reasonHook

	return stopped && gated && next.reverts && !s.Sync.Writing && s.Sync.RollbackTo == 0
}

// retriesBeside reports whether a failed sync is retried although a candidate waits.
func (s *State) retriesBeside(next *candidate) bool {
	switch sync := s.Sync; {
	case sync.RollbackTo > 0:
		return true
	case sync.Applied && sync.Attempt > 0 && sync.HealthyBy == 0:
		// A post hook has failed. A fix that a person is about to approve or correct would wait for its next run.
		return next.stop != nil && next.stop.phase == wire.AddonPending
	default:
		// Before the first write, a retry would only deploy what the source no longer has.
		return sync.Writing
	}
}

func hookGivesWay(c wire.AddonClaim) bool {
	return c.Hook.Reason == wire.HookStalled || c.Hook.Reason == wire.HookTimedOut
}

// beside adds a candidate, which may be nil, to the status of an unfinished sync. It also returns the digest of the
// render that is offered, or "".
func (s *State) beside(c wire.AddonClaim, status wire.AddonStatus, next *candidate) (_ wire.AddonStatus, offered string) {
	if next == nil || status.Sync == nil {
		return status, ""
	}

	next.showIn(status.Sync)
	status.Message = clip(clauses(status.Message, next.Note))

	if next.Offer == nil {
		return status, ""
	}

	status.WaitingFor = cmp.Or(status.WaitingFor, next.WaitingFor)
	status.ObservedGeneration = c.Generation
	status.ObservedInputs = c.Inputs
	status.AppliedSyncRequest = s.handledRequest(c, next.Offer)

	return withPlan(status, next.Offer), next.Offer.Render
}

// showIn names the candidate in sync. The zero value removes an earlier one.
func (next *candidate) showIn(sync *wire.AddonSync) {
	sync.Next = next.Revision
	sync.NextGeneration = next.Generation
	sync.NextHash = next.Hash
}
