package addon

import (
	"time"

	"example.com/fairlead/temporal/wire"
)

// This file has the one decision about an unfinished sync. Its operation (watch.go) and the Addon's workflow (decide.go)
// gather the facts, call decideSync, and obey. docs/addons/reference.md#changes-during-a-sync has the rules.

// action is what happens to an unfinished sync.
type action string

const (
	actContinue action = "continue"
	// actRestartStep runs the current step again, with new settings.
	actRestartStep action = "restart the step"
	// actStop stops the sync, which resumes when the reason no longer applies.
	actStop action = "stop"
	// actReplan stops the sync, so that its plan passes the gates again.
	actReplan action = "plan again"
	// actGiveWay ends the sync, and lets the source decide what runs next.
	actGiveWay action = "give way"
	// actWithdraw is actGiveWay for a sync that must not resume beside a later change either.
	actWithdraw action = "withdraw"
	actRollBack action = "roll back"
	// actAwaitRetry waits for the retry that is scheduled, and actPostponeRetry schedules a later one.
	actAwaitRetry    action = "wait for the retry"
	actPostponeRetry action = "postpone the retry"
)

// verdict is the result of decideSync.
type verdict struct {
	action action
	reason string
}

// situation has the facts about an unfinished sync.
type situation struct {
	stage   stage
	step    stepKind
	failure syncFailure
	// next is the candidate. It is nil if the source has no other content, or has not been previewed.
	next *candidate
	// claim is the latest claim. The operation began with firstClaim, and its current step with stepClaim.
	claim, firstClaim, stepClaim wire.AddonClaim
	pin                          pinFacts
}

// syncFailure describes the last attempt at a sync.
type syncFailure struct {
	failed bool
	// ofHook is true if a hook of the sync has failed.
	ofHook bool
	// rollsBack is true if the attempt has just failed, with evidence against an upgrade that can be rolled back.
	rollsBack bool
	// retryAt is set after a failure, and after an interruption in Temporal.
	retryAt time.Time
}

// pinFacts describes the sync's own plan.
type pinFacts struct {
	rollback bool
	// withdrawable is true if the sync is stopped, and the cluster still runs the last recorded release. withdrawn is true
	// after actWithdraw.
	withdrawable, withdrawn bool
	// lacksApproval is true if a person has set manualSync since the sync began without an approver.
	lacksApproval bool

	// The remaining fields are set once the rest of a stopped sync has been planned again.
	lost, unplanned bool
	gate            *stop
}

// decideSync returns what happens to an unfinished sync. The first case that applies decides. It is pure.
func decideSync(f situation, now time.Time) verdict {
	switch stopped := intervention(f.firstClaim, f.claim); {
	case stopped != "":
		return verdict{actStop, stopped}
	case f.usesEditedSetting():
		return verdict{actRestartStep, "a setting of the running step was edited"}
	case f.candidateCanTakeOver():
		return verdict{actGiveWay, "a newer change passes its gates at a safe point"}
	case f.failure.rollsBack:
		return verdict{actRollBack, "the upgrade has failed, and no fix can run"}
	case f.next == nil && f.pin.lacksApproval && !f.stage.hasWritten():
		return verdict{actReplan, "manualSync was set before the first write"}
	case f.isWithdrawn():
		return verdict{actWithdraw, "the source was reverted before the first write"}
	case f.failure.failed && !f.retriesBesideCandidate():
		return verdict{actGiveWay, "the sync has failed, and a retry would not help"}
	case now.Before(f.failure.retryAt):
		return verdict{actAwaitRetry, "the retry is not due"}
	case f.failure.failed && f.next != nil && f.next.isNewOffer:
		return verdict{actPostponeRetry, "the new plan may be the fix, which must not wait for another attempt"}
	case f.pin.lost, f.pin.unplanned && f.next.stop == nil:
		return verdict{actGiveWay, "the rest of the sync cannot be planned"}
	case f.pin.gate != nil && f.pin.gate.phase != wire.AddonPending:
		return verdict{actGiveWay, "the rest of the sync needs a person, who should decide about the newest change"}
	case f.pin.gate != nil:
		return verdict{actStop, f.pin.gate.message}
	}

	return verdict{actContinue, "nothing stops or replaces the sync"}
}

func (f situation) candidateCanTakeOver() bool {
	return f.next != nil && f.next.passesGates && f.isSafePoint()
}

// isSafePoint reports whether a candidate that passes its gates may take over.
func (f situation) isSafePoint() bool {
	return f.stage.isSafePoint() || f.failure.failed || f.pin.withdrawn
}

// usesEditedSetting reports whether the running step was started with a setting that has changed since.
func (f situation) usesEditedSetting() bool {
	was := f.stepClaim
	now := f.claim

	switch f.step {
	case runningHook:
		return now.HookTimeout != was.HookTimeout
	case writing:
		return was.Prune && !now.Prune
	case checkingHealth:
		newChecks := now.HealthChecks != "" && now.HealthChecks != was.HealthChecks

		return newChecks || now.RollbackAfter != was.RollbackAfter
	case runningTests:
		return !now.Test || now.HookTimeout != was.HookTimeout
	}

	return false
}

// isWithdrawn reports whether a person has stopped the sync before its first write, and has then reverted the source.
// The cluster still runs that content, so the revert does not have to pass its gates to end the sync.
func (f situation) isWithdrawn() bool {
	if f.next == nil || f.failure.failed {
		return false
	}

	gated := f.next.stop != nil && f.next.stop.reason != reasonHook

	return f.pin.withdrawn || (f.pin.withdrawable && !f.stage.hasWritten() && f.next.reverts && gated)
}

// retriesBesideCandidate reports whether a failed sync is retried, whatever candidate waits.
func (f situation) retriesBesideCandidate() bool {
	inPostHooks := f.stage == stagePostHook || f.stage == stageStalledPostHook

	switch {
	case f.next == nil, f.pin.rollback:
		return true
	case inPostHooks && f.failure.ofHook:
		// A fix that a person is about to approve or correct would wait for the hook's next run.
		return f.next.stop != nil && f.next.stop.phase == wire.AddonPending
	}

	// Before the first write, a retry would only deploy what the source no longer has.
	return f.stage.hasWritten()
}
