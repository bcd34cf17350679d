package addon

import (
	"cmp"
	"fmt"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

// These pure functions divide the steps of Next between the Addon's workflow and its operations.

// needsOperation reports whether a step is the work of a sync, a rollback or an uninstall.
func needsOperation(step Step) bool {
	switch step.Kind {
	case Apply, Hook, Tidy, Verify, Test, Remove:
		return true
	case Publish:
		return !step.Replan && (step.Status.Phase == wire.AddonSyncing || step.Status.Phase == wire.AddonUninstalling)
	}

	return false
}

// subjectOf identifies the work that is due. It returns "" before the preview.
func subjectOf(s *State, c wire.AddonClaim) string {
	switch p := s.Work.Preview; {
	case c.Deleting:
		return wire.LifecycleDelete
	case p == nil:
		return ""
	case p.Rollback.Revision > 0:
		return fmt.Sprint("revision ", p.Rollback.Revision)
	default:
		return p.Hash
	}
}

// outcomeOf returns how an operation ends before the next step, or the zero value if it runs that step.
func outcomeOf(op *operation.Record, s *State, c wire.AddonClaim, next Step) operation.Outcome {
	reason := endOf(op, s, c, next)
	synced := s.Stored.AppliedHash == op.Subject && s.Stored.Tests.Result != wire.TestsPending
	applied := s.Sync == nil && (op.Type == wire.WorkflowAddonRollback || synced)

	switch {
	case reason == "":
		return operation.Outcome{}
	case op.Type == wire.WorkflowAddonUninstall && next.Kind == Release && c.Uninstall:
		return operation.Outcome{Status: operation.Completed, Message: "uninstalled; retained: " + cmp.Or(s.Work.Kept, "nothing")}
	case applied && op.Failure == "":
		return operation.Outcome{Status: operation.Completed, Message: s.Stored.Message}
	}

	return op.Unfinished(reason)
}

// endOf returns why the next step is not part of the operation, or "" if it is.
func endOf(op *operation.Record, s *State, c wire.AddonClaim, next Step) string {
	isSync := op.Type == wire.WorkflowAddonSync
	awaitsTests := isSync && s.Sync == nil && s.Stored.Tests.Result == wire.TestsPending

	switch {
	case op.Displaced:
		return "another workflow has taken over"
	case s.Sync == nil && !awaitsTests, isSync && s.Sync != nil && s.Sync.RollbackTo > 0:
		return "the sync is no longer in progress"
	case next.Kind == End, next.Kind == Release, next.Kind == Eject:
		return "the Addon was deleted, and its objects are retained"
	case cmp.Or(subjectOf(s, c), op.Subject) != op.Subject, op.Retry && s.Failure == nil:
		return "superseded by a newer change"
	case publishesStop(next):
		return next.Status.Message
	case next.Kind != Park, op.Retry && !next.Until.IsZero(), awaitsTests && op.Failure == "":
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
	if first.Kind == Publish {
		op.Reported = progressOf(first.Status)
	}

	switch p := s.Work.Preview; {
	case c.Deleting:
		op.Type = wire.WorkflowAddonUninstall
		op.Summary = "Uninstall " + addon.Name
		op.Facts.Add("trigger", "the Addon was deleted with the annotation rendimiento.ai/uninstall")
		op.Facts.Add("revision", s.Stored.Revision)
	case first.Kind == Test:
		op.Type = wire.WorkflowAddonSync
		op.Summary = fmt.Sprintf("Test %s at %s", addon, p.Revision)
		op.Facts.Add("trigger", "the release's tests are due")
	default:
		describeSync(&op, s, addon)

		if isResumed(s) {
			op.Facts.Add("follows", c.Operation)
		}
	}

	if s.Failure != nil && s.FailedSubject == op.Subject {
		op.Retry = true
		op.Failure = s.Failure.Message
		op.Summary += " (retries)"
		op.Facts.Add("retries after", op.Failure)
	}

	return op
}

// describeSync describes the sync or rollback of the previewed plan.
func describeSync(op *operation.Record, s *State, addon wire.AddonRef) {
	p := s.Work.Preview
	op.Type = wire.WorkflowAddonSync
	op.Summary = fmt.Sprintf("Sync %s to %s", addon, p.Revision)

	if p.Rollback.Revision > 0 {
		op.Type = wire.WorkflowAddonRollback
		op.Summary = fmt.Sprintf("Roll back %s to revision %d (%s)", addon, p.Rollback.Revision, p.Revision)
	}

	approver := "no approval was required"

	if a := s.Sync.Approver; a.Name != "" {
		op.Summary += ", approved by " + a.Name
		approver = a.Name + " (unverified)"

		if a.Verified {
			approver = a.Name + " (verified by a token)"
		}
	}

	op.Facts.Add("trigger", triggerOf(s))
	op.Facts.Add("approver", approver)
	op.Facts.Add("from", p.Previous)
	op.Facts.Add("to", p.Revision)
	op.Facts.Add("objects", describeCounts(p.Counts))
	op.Facts.Add("changes", p.Summary)
	op.Facts.Add("plan", p.PlanHash)
}

// triggerOf says what made the previewed plan necessary.
func triggerOf(s *State) string {
	switch p := s.Work.Preview; {
	case p.Rollback.Automatic:
		return "the upgrade failed: " + p.Rollback.Reason
	case p.Rollback.Revision > 0:
		return "a rollback was requested"
	case p.Lifecycle == wire.LifecyclePrune:
		return "the rollout has finished, so its old objects are pruned"
	case isResumed(s):
		return "an unfinished sync resumes"
	case p.Hash == s.Stored.AppliedHash:
		return "the cluster differs from the source"
	case p.Cause != "":
		return p.Cause
	case !s.Stored.Adopted:
		return "the Addon was created"
	case p.Previous != p.Revision:
		return "the source has another revision"
	}

	return "the spec or the values changed"
}

// isResumed reports whether an earlier operation has begun the previewed sync.
func isResumed(s *State) bool {
	begun := s.Stored.Sync

	return begun != nil && begun.Hash == s.Work.Preview.Hash && begun.Lifecycle == s.Work.Preview.Lifecycle
}
