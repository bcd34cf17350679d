package legacy

import (
	"cmp"
	"slices"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

// These pure functions divide the steps of Next between the Addon's workflow and its operations. What is specific to one
// operation is in sync.go, rollback.go and uninstall.go.

// briefWrites is the number of objects that take about a second to apply.
const briefWrites = 50

// needsOperation reports whether a step is the work of a sync, a rollback or an uninstall.
func needsOperation(step Step) bool {
	switch step.Kind {
	case Apply, Hook, Tidy, Verify, Test, Remove:
		return true
	case Publish:
		works := step.Status.Phase == wire.AddonSyncing || step.Status.Phase == wire.AddonUninstalling

		return step.unplanned || (works && !step.Replan)
	}

	return false
}

// subjectOf identifies the work that is due. It returns "" before the preview.
func subjectOf(s *State, c wire.AddonClaim) string {
	switch p := s.Work.Preview; {
	case c.Deleting:
		return wire.LifecycleDelete
	case p == nil && s.hasUnlistedFailure():
		return cmp.Or(s.Failure.Change.Content, s.Failure.Change.Spec)
	case p == nil:
		return ""
	case p.Rollback.Revision > 0:
		return subjectOfRollback(p.Rollback.Revision)
	default:
		return p.Hash
	}
}

// endOf returns why the next step is not part of the operation, or "" if it is. inProgress says whether the state still
// has work of the operation's type.
func endOf(op *operation.Record, s *State, c wire.AddonClaim, next Step, inProgress bool) string {
	switch {
	case op.Displaced:
		return "another workflow has taken over"
	case next.unplanned && subjectOf(s, c) == op.Subject:
		return ""
	case !inProgress:
		return "the sync is no longer in progress"
	case next.Kind == End, next.Kind == Release, next.Kind == Eject:
		return "the Addon was deleted, and its objects are retained"
	case cmp.Or(subjectOf(s, c), op.Subject) != op.Subject, op.Retry && s.Failure == nil:
		return "superseded by a newer change"
	case publishesStop(next):
		return next.Status.Message
	case next.Kind != Park, op.Retry && !next.Until.IsZero():
		return ""
	case s.Sync == nil && op.Failure == "": // the tests wait until the release is healthy
		return ""
	}

	return joined(s.Stored.Phase, s.Stored.Message)
}

// publishesStop reports whether a step publishes a wait for something other than a retry, such as an approval. Only
// the Addon's workflow does that (see requestedPlan).
func publishesStop(step Step) bool {
	if step.Kind != Publish || step.Ended != nil || step.Replan || needsOperation(step) {
		return false
	}

	return step.Status.Phase != wire.AddonSynced && step.Status.WaitingFor != reasonRetry.waitingFor
}

// newOperation describes the operation that starts with the given step.
func newOperation(s *State, addon wire.AddonRef, c wire.AddonClaim, first Step) operation.Record {
	op := operation.Record{Subject: subjectOf(s, c), Facts: operation.Facts{"Add-on: " + addon.Name}, Reported: progressOf(s.Stored)}
	if first.Kind == Publish && !isBrief(s, c) {
		op.Reported = progressOf(first.Status)
	}

	switch {
	case c.Deleting:
		describeUninstall(&op, s, addon)
	case first.unplanned:
		describeUnplanned(&op, s, addon, c)
	case first.Kind == Test:
		describeTests(&op, s, addon)
	case s.Work.Preview.Rollback.Revision > 0:
		describeRollback(&op, s, addon, c)
	default:
		describeSync(&op, s, addon, c)
	}

	if s.Failure != nil && s.FailedSubject == op.Subject && !first.unplanned {
		op.Retry = true
		op.Failure = s.Failure.Message
		op.Summary += " (retries)"
		op.Facts.Add("retries after", op.Failure)
	}

	return op
}

// describePlan adds the previewed plan and its approver to the description of a sync or a rollback.
func describePlan(op *operation.Record, s *State, c wire.AddonClaim, trigger string) {
	p := s.Work.Preview
	approver := "no approval was required"

	if a := s.Sync.Approver; a.Name != "" {
		op.Summary += ", approved by " + a.Name
		approver = a.Name + " (unverified)"

		if a.Verified {
			approver = a.Name + " (verified by a token)"
		}
	}

	op.Facts.Add("trigger", trigger)
	op.Facts.Add("approver", approver)
	op.Facts.Add("from", p.Previous)
	op.Facts.Add("to", p.Revision)
	op.Facts.Add("objects", describeCounts(p.Counts))
	op.Facts.Add("changes", p.Summary)
	op.Facts.Add("plan", p.PlanHash)

	if isResumed(s) {
		op.Facts.Add("follows", c.Operation)
	}
}

// isBrief reports whether the operation that is due has nothing to wait for. The search attributes of the Addon's
// workflow then show only its result.
func isBrief(s *State, c wire.AddonClaim) bool {
	p := s.Work.Preview
	if s.Version < 9 || p == nil {
		return false
	}

	waits := len(p.Hooks) > 0 || p.Counts.Prune+p.Counts.Replace > 0 || remediates(c, p.Lifecycle)

	return !waits && p.Writes <= briefWrites
}

// reportsBefore reports whether an operation sends its progress to the Addon's workflow before a step. Each report costs
// that workflow a task, so only a step that waits is worth one.
func reportsBefore(s *State, next Step) bool {
	if s.Version < 9 {
		return next.Kind != Publish
	}

	return slices.Contains([]StepKind{Hook, Verify, Test, Remove, Park}, next.Kind)
}
