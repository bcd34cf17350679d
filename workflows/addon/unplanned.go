package addon

import (
	"cmp"
	"fmt"
	"time"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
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

// previewFailed schedules the retry of a preview, and notes in the failure what could not be planned.
func (s *State) previewFailed(c wire.AddonClaim, cause *stepError, now time.Time) {
	found := cause.change

	if revision := s.rollbackTarget(c); revision > 0 {
		found.Hash = subjectOfRollback(revision)
	} else if s.Sync == nil && c.Approve == s.Stored.PlanHash {
		found.Hash = cmp.Or(found.Hash, c.Approve) // an approved plan is a change, even if the spec is the same
	}

	// The retry of a failed operation may fail earlier, in its preview.
	if s.Failure != nil && found.Hash == s.FailedSubject {
		found.Hash = ""
	}

	s.fail(cause.message, c.Inputs, now)
	s.Failure.Change = &change{Spec: c.Spec, Content: found.Hash}
	s.Failure.Revision = found.Revision
	s.Failure.Missing = found.Missing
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

// reportUnplanned publishes the failure of the preview with a history entry.
func (o *execution) reportUnplanned(ctx workflow.Context) error {
	s := &o.state
	now := workflow.Now(ctx)
	s.Known = *s.Failure.Change

	if s.testsDue() {
		o.reconcileAfterwards()
	}

	end := historyEntry(&wire.AddonSync{Revision: s.Failure.Revision}, wire.OutcomeFailed, s.Failure.Message, now)

	return o.publishEnd(ctx, s.stopped(o.claimed, nil, s.retryStop(o.claimed), now), "", end)
}

func describeUnplanned(op *operation.Record, s *State, addon wire.AddonRef, c wire.AddonClaim) {
	op.Summary = fmt.Sprintf("Sync %s to %s", addon, cmp.Or(s.Failure.Revision, "its source"))

	if revision := s.rollbackTarget(c); revision > 0 {
		op.Type = wire.WorkflowAddonRollback
		op.Summary = fmt.Sprintf("Roll back %s to revision %d", addon, revision)
	}

	op.Failure = s.Failure.Message
	op.Facts.Add("trigger", "a change that cannot be fetched, rendered or planned")
}
