package legacy

import (
	"cmp"
	"fmt"
	"time"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
	"example.com/fairlead/workflows/internal/operation"
)

// The Addon's own workflow previews, so a change that cannot be fetched, rendered or planned would be in no operation.
// It therefore gets one whose only step publishes the failure. Its retries get none, and neither does an outage of an
// unchanged source.

// change identifies what a preview was to plan.
type change struct {
	// Spec is that of the claim.
	Spec string `json:"spec,omitempty"`
	// Content is what the preview failed for. It is empty if the preview did not get far enough to find anything new.
	Content string `json:"content,omitempty"`
}

// previewFailed is handleFailure for a preview. It notes in the failure what could not be planned.
func (r *run) previewFailed(ctx workflow.Context, cause error, c wire.AddonClaim) error {
	s := &r.state
	previous := s.Failure

	if err := r.handleFailure(ctx, cause, c); err != nil || s.Failure == previous || s.Version < 9 {
		return err
	}

	found := loop.FailureDetail(cause).Change

	if revision := s.rollbackTarget(c); revision > 0 {
		found.Hash = subjectOfRollback(revision)
	} else if s.Sync == nil && c.Approve == s.Stored.PlanHash {
		found.Hash = cmp.Or(found.Hash, c.Approve) // an approved plan is a change, even if the spec is the same
	}

	// The retry of a failed operation may fail earlier, in its preview.
	if previous != nil && found.Hash == s.FailedSubject {
		found.Hash = ""
	}

	s.Failure.Change = &change{Spec: c.Spec, Content: found.Hash}
	s.Failure.Revision = found.Revision

	return nil
}

// rollbackTarget returns the revision that a preview plans to restore, or zero.
func (s *State) rollbackTarget(c wire.AddonClaim) int32 {
	if s.Sync != nil && s.Stored.Rollback.Automatic {
		return cmp.Or(c.RollbackRequest, s.Sync.RollbackTo)
	}

	return c.RollbackRequest
}

// hasUnlistedFailure reports whether the last preview failed for a change that has no history entry yet.
func (s *State) hasUnlistedFailure() bool {
	if s.Failure == nil || s.Failure.Change == nil {
		return false
	}

	failed := s.Failure.Change

	return failed.Spec != s.Known.Spec || cmp.Or(failed.Content, s.Known.Content) != s.Known.Content
}

// nextOfUnplanned returns the step that publishes the failure with a history entry.
func nextOfUnplanned(s State, c wire.AddonClaim, retry *stop, now time.Time) Step {
	s.Work.Ended = &wire.AddonSyncEnd{At: wholeSeconds(now), Outcome: wire.OutcomeFailed, Revision: s.Failure.Revision, Message: s.Failure.Message}
	step := nextOfStop(s, c, retry, now)
	step.Ended = s.Work.Ended
	step.unplanned = true

	return step
}

func describeUnplanned(op *operation.Record, s *State, addon wire.AddonRef, c wire.AddonClaim) {
	op.Type = wire.WorkflowAddonSync
	op.Summary = fmt.Sprintf("Sync %s to %s", addon, cmp.Or(s.Failure.Revision, "its source"))

	if revision := s.rollbackTarget(c); revision > 0 {
		op.Type = wire.WorkflowAddonRollback
		op.Summary = fmt.Sprintf("Roll back %s to revision %d", addon, revision)
	}

	op.Failure = s.Failure.Message
	op.Facts.Add("trigger", "a change that cannot be fetched, rendered or planned")
}
