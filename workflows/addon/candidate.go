package addon

import (
	"cmp"
	"errors"

	"example.com/fairlead/temporal/wire"
)

// candidate is a change that has arrived while a sync is unfinished. It takes over only at a safe point, and only if it
// passes every gate there. See unfinished.go.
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

	// stop is the gate that stops the change. It is also nil if the change cannot be planned.
	stop        *stop
	passesGates bool
	// isNewOffer is true if the status has not shown Offer yet.
	isNewOffer bool
	// reverts is true if the change restores the content of the last finished sync.
	reverts bool
}

// point is where an unfinished sync is when a candidate is previewed.
type point struct {
	// safe is true if a candidate that passes its gates may take over.
	safe         bool
	betweenSteps bool
}

// candidateOf describes the result of a preview of the source. It is pure.
func (s *State) candidateOf(c wire.AddonClaim, at point, p *wire.AddonPreview, err error) *candidate {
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

	// A hook's timeout starts a moment before its Job does, so the claim can show a hook as working after its result.
	if at.betweenSteps && next.stop != nil && next.stop.reason == reasonHook {
		next.stop = nil
	}

	next.passesGates = next.stop == nil

	switch {
	case !at.safe:
		next.awaitSync(c.Hook.Message)
	case next.passesGates:
		next.Note = p.Revision + " is next"
	default:
		next.Note = p.Revision + " is next: " + next.stop.message
		next.Offer = p
		next.WaitingFor = cmp.Or(next.stop.hold.Reason, next.stop.waitingFor)
		next.isNewOffer = p.PlanHash != s.Stored.PlanHash
	}

	return next
}

// awaitSync makes the candidate wait for the next safe point, without an offer. detail may be empty.
func (next *candidate) awaitSync(detail string) {
	next.Note = joined(next.Revision+" waits for this sync", detail)
	next.Offer = nil
	next.WaitingFor = ""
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
	s.observe(c, &status)
	status.AppliedSyncRequest = s.handledRequest(c, next.Offer)

	return s.withPlan(status, next.Offer), next.Offer.Render
}

// clearCandidate removes the name of an earlier candidate from sync.
func clearCandidate(sync *wire.AddonSync) {
	sync.Next = ""
	sync.NextGeneration = 0
	sync.NextHash = ""
}

// showIn names the candidate in sync.
func (next *candidate) showIn(sync *wire.AddonSync) {
	sync.Next = next.Revision
	sync.NextGeneration = next.Generation
	sync.NextHash = next.Hash
}
