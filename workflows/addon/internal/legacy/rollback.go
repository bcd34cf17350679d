package legacy

import (
	"fmt"
	"time"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

func describeRollback(op *operation.Record, s *State, addon wire.AddonRef, c wire.AddonClaim) {
	p := s.Work.Preview
	op.Type = wire.WorkflowAddonRollback
	op.Summary = fmt.Sprintf("Roll back %s to revision %d (%s)", addon, p.Rollback.Revision, p.Revision)

	if p.Rollback.Automatic {
		describePlan(op, s, c, "the upgrade failed: "+p.Rollback.Reason)
	} else {
		describePlan(op, s, c, "a rollback was requested")
	}
}

func subjectOfRollback(revision int32) string { return fmt.Sprint("revision ", revision) }

// outcomeOfRollback completes a rollback once its result is published. See also endRequestedRollback.
func outcomeOfRollback(op *operation.Record, s *State, c wire.AddonClaim, next Step) operation.Outcome {
	switch reason := endOf(op, s, c, next, s.Sync != nil); {
	case reason == "":
		return operation.Outcome{}
	case s.Sync == nil && op.Failure == "":
		return operation.Done(s.Stored.Message)
	default:
		return op.Unfinished(reason)
	}
}

// remediates reports whether a sync is rolled back automatically if it fails. That is the case if automatic
// rollback is enabled (RollbackAfter), there is a healthy revision to return to, and the sync is an upgrade.
func remediates(c wire.AddonClaim, lifecycle string) bool {
	return c.RollbackAfter > 0 && c.LastHealthy > 0 && lifecycle == wire.LifecycleUpgrade
}

// nextOfFailure returns the step that follows a failure: list a change that has no plan, start an automatic rollback, end
// a requested one, or wait for the next retry.
func nextOfFailure(s State, c wire.AddonClaim, retry *stop, now time.Time) Step {
	switch p := s.Work.Preview; {
	case p == nil && s.hasUnlistedFailure() && s.Work.Ended == nil:
		return nextOfUnplanned(s, c, retry, now)
	case p == nil || s.stage() < stageRunning:
	case s.Version >= 6 && s.Work.Inconclusive: // the retry finds out how the release is doing
	case remediates(c, s.Sync.Lifecycle):
		return s.startRollback(c, s.Sync.Hash, s.Failure.Message, s.Sync.ID)
	case s.Version >= 5 && s.Work.HookFailed != "" && p.Rollback.Revision > 0 && !p.Rollback.Automatic:
		return s.endRequestedRollback(c, now)
	}
	return nextOfStop(s, c, retry, now)
}

// startRollback returns the step that writes the decision for an automatic rollback to the status. If this workflow
// is terminated, the next one then continues the rollback. `rejected` is the hash of the content to undo.
func (s *State) startRollback(c wire.AddonClaim, rejected, reason, syncID string) Step {
	rollback := wire.AddonRollback{Revision: c.LastHealthy, SourceHash: rejected, Automatic: true, Reason: reason}
	status := s.status(c, wire.AddonSyncing, fmt.Sprintf("rolling back to revision %d: %s", rollback.Revision, rollback.Reason))
	status.Sequence++
	status.Rollback = rollback
	status.Sync = &wire.AddonSync{ID: syncID + "r", Lifecycle: wire.LifecycleRollback, RollbackTo: rollback.Revision}
	return Step{Kind: Publish, Status: status, Render: s.Work.Preview.Render, Replan: true}
}

// endRequestedRollback returns the step that gives up a requested rollback after a hook failed. Retrying would
// keep the request open, which holds back the fix and stops drift correction. After a pre hook, no object has
// changed. After a post hook, the add-on stays at the restored revision.
func (s *State) endRequestedRollback(c wire.AddonClaim, now time.Time) Step {
	status := s.status(c, wire.AddonError, "")
	if s.Sync.Applied {
		status = s.appliedStatus(c)
		status.LastSynced = wholeSeconds(now)
	}
	status.Sequence++
	status.Sync, status.PlanHash, status.Sets.Plan, status.Risk, status.Counts = nil, "", "", "", wire.AddonCounts{}
	status.Rollback.Reason = s.Failure.Message
	status.Phase, status.Message = wire.AddonError, clip(rolledBack(status.Rollback))
	end := s.historyEntry(wire.OutcomeFailed, s.Failure.Message, now)
	return Step{Kind: Publish, Status: status, Render: s.Work.Preview.Render, Ended: &end, Replan: true}
}

// nextToVerify returns the next step in waiting for an applied upgrade to become healthy. It first sets a deadline
// and then writes it to the Addon's status, so that a restart of the workflow does not extend the wait.
func (s *State) nextToVerify(c wire.AddonClaim, now time.Time) Step {
	if s.Sync.HealthyBy == 0 {
		next := *s.Sync
		next.HealthyBy = now.Add(c.RollbackAfter).Unix()
		return Step{Kind: Begin, Sync: &next}
	}
	deadline := time.Unix(s.Sync.HealthyBy, 0).UTC()
	interim := s.Work.Interim
	unpublished := interim != nil && (interim.Status != s.Stored.Health.Status || interim.Pods != s.Stored.Health.Pods)

	if s.Stored.Sync.HealthyBy != s.Sync.HealthyBy || unpublished {
		message := fmt.Sprintf("waiting for %s to become healthy; rolling back to revision %d at %s otherwise",
			s.Work.Preview.Revision, c.LastHealthy, deadline.Format(time.RFC3339))
		status := s.planned(c, wire.AddonSyncing, message)
		if interim != nil {
			status.Health = healthOf(*interim)
		} else if a := s.Work.Applied; a != nil {
			status.Health = healthOf(a.Health)
		}
		return publishOr(*s, status, Step{Kind: Park})
	}
	return Step{Kind: Verify, Until: deadline}
}

// rolledBack describes a finished rollback.
func rolledBack(r wire.AddonRollback) string {
	text := fmt.Sprintf("rolled back to revision %d", r.Revision)
	if r.Unrestored != "" {
		text += " except " + r.Unrestored
	}
	switch {
	case r.Automatic:
		return fmt.Sprintf("%s after the upgrade failed (%s)", text, truncateSummary(r.Reason))
	case r.Reason != "":
		return fmt.Sprintf("the rollback to revision %d failed (%s)", r.Revision, truncateSummary(r.Reason))
	}
	return text
}

// heldMessage explains why the source is not applied after a rollback.
func (s *State) heldMessage() string {
	if s.Version < 5 {
		return rolledBack(s.Stored.Rollback) + "; staying there until the source changes or someone syncs"
	}
	return rolledBack(s.Stored.Rollback) + "; staying there until the definition changes or someone syncs"
}

// rejectedWithoutWrites reports whether a plan without writes or hooks must still wait, because its revision was
// rolled back. If the revision differs only in a failing test, it would otherwise be tested and rolled back forever.
func (s *State) rejectedWithoutWrites() bool { return s.Version >= 5 && s.Work.Preview.Held }

// withOpenRequest tells the reader of a failure that a rollback request holds back the source.
func (s *State) withOpenRequest(c wire.AddonClaim, message string) string {
	if s.Version < 5 || c.RollbackRequest == 0 || c.Deleting {
		return message
	}
	return "the source is not synced until the annotation rendimiento.ai/rollback-to is removed; " + message
}

// asRollback prefixes text with "rollback to revision N" if p is the preview of a rollback. Otherwise it
// returns text unchanged.
func asRollback(p *wire.AddonPreview, text string) string {
	if p == nil || p.Rollback.Revision == 0 {
		return text
	}
	return joined(fmt.Sprintf("rollback to revision %d", p.Rollback.Revision), text)
}
