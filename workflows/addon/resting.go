package addon

import (
	"cmp"
	"errors"
	"time"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
)

// This file handles a sync at rest whose source has changed. It gathers the facts for decideAtRest, and obeys it.

// jobOfResting returns the job of that sync, or jobGiveWay. p and previewErr are the result of the source's preview.
func (r *run) jobOfResting(ctx workflow.Context, p *wire.AddonPreview, previewErr error) (job, error) {
	s := &r.state
	c := r.claimed

	f := s.restingSync(c, workflow.Now(ctx))
	f.next = s.candidateOf(c, f.point(), p, previewErr)

	//exhaustive:enforce
	switch decideAtRest(f, workflow.Now(ctx)) {
	case restWithdraw:
		s.Sync.StopCause = wire.StopReverted

		return job{Kind: jobGiveWay}, nil
	case restGiveWay:
		return job{Kind: jobGiveWay}, nil
	case restPostponeRetry:
		s.fail(s.Sync.Failure, c.Inputs, workflow.Now(ctx))

		return s.awaitRetry(c, f.next), nil
	case restAwaitRetry:
		return s.awaitRetry(c, f.next), nil
	case restResume, restStay: // only a plan of the remainder shows which
	}

	return r.jobOfRemainder(ctx, f)
}

// jobOfRemainder plans the remaining steps of a sync that continues beside a candidate, and decides again with the result.
func (r *run) jobOfRemainder(ctx workflow.Context, f restingSync) (job, error) {
	s := &r.state
	c := r.claimed
	j := job{}

	pinned, err := r.previewPinned(ctx)
	if err == nil {
		j = s.jobOf(c, pinned)
	}

	_, unplanned := errors.AsType[*stepError](err)
	f.remainder = remainder{lost: loop.FailureType(err) == wire.FailureLost, unplanned: unplanned, gate: j.stop}

	//exhaustive:enforce
	switch decideAtRest(f, workflow.Now(ctx)) {
	case restGiveWay:
		return job{Kind: jobGiveWay}, nil
	case restResume, restStay: // j is the sync, or its wait
	case restWithdraw, restAwaitRetry, restPostponeRetry: // the first decision has ruled these out
	}

	if unplanned {
		// This attempt has failed, which is a safe point, so decide again.
		s.Sync.Failure = quote(clip(err.Error()), maxSyncFailure)
		f.next.showIn(s.Sync)
		s.fail(err.Error(), c.Inputs, workflow.Now(ctx))

		return job{}, errOutdated
	}

	j.Next = f.next

	return j, err
}

// restingSync gathers the facts about the unfinished sync, apart from its candidate.
func (s *State) restingSync(c wire.AddonClaim, now time.Time) restingSync {
	sync := s.Sync

	return restingSync{
		stage:        stageOf(sync, c.Hook, step{kind: notRunning}, now),
		failed:       sync.Failure != "",
		hookFailed:   sync.Attempt > 0,
		retryAt:      cmp.Or(s.Failure, &Failure{}).Until,
		isRollback:   sync.RollbackTo > 0,
		withdrawable: s.Stored.Phase != wire.AddonSyncing && sync.RollbackTo == 0 && !sync.Unchecked,
		withdrawn:    sync.StopCause == wire.StopReverted,
	}
}

// awaitRetry returns the wait of an unfinished sync for its retry. If the sync has failed, the status leads with
// what the candidate waits for, because that is what a person can act on.
func (s *State) awaitRetry(c wire.AddonClaim, next *candidate) job {
	if s.Sync.Failure == "" || next.Offer == nil {
		return job{Next: next, stop: s.retryStop(c), retries: true}
	}

	next.Note = "until then, the failed sync of " + s.Sync.Revision + " is retried: " + s.Sync.Failure

	return job{Plan: next.Offer, Next: next, stop: next.stop, retries: true}
}
