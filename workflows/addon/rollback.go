package addon

import (
	"errors"
	"fmt"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

// RollBackAddon is the workflow that restores the stored render of an earlier release. It starts when a user has
// approved the plan of a requested rollback, or when a failed upgrade has called startRollback.
func RollBackAddon(ctx workflow.Context, in operation.Handover[handover]) (operation.Handover[handover], error) {
	return operate(ctx, in, func(rollback *execution) error {
		if err := rollback.pin(ctx); err != nil {
			return err
		}

		if err := rollback.runPreHooks(ctx); err != nil {
			return rollback.endRequest(ctx, wire.AddonApplied{}, err)
		}

		// Restore what can be restored, and name the rest.
		applied, err := rollback.apply(ctx)
		if err != nil {
			return err
		}

		if err := rollback.runPostHooks(ctx); err != nil {
			return rollback.endRequest(ctx, applied, err)
		}

		// The source is then held until it changes, or someone syncs.
		if err := rollback.record(ctx, applied, applied.Health); err != nil {
			return err
		}

		return rollback.awaitHealth(ctx)
	})
}

// endRequest gives up a requested rollback if err is the failure of a hook, and returns any other error. Retrying would
// keep the request open, which holds back the fix and stops drift correction. After a pre hook, no object has changed.
// After a post hook, the add-on stays at the restored revision.
func (o *execution) endRequest(ctx workflow.Context, applied wire.AddonApplied, err error) error {
	s := &o.state

	if cause, ok := errors.AsType[*stepError](err); !ok || !cause.hook || o.Plan.Rollback.Automatic {
		return err
	}

	status := s.status(o.observed(), wire.AddonError, "")
	if s.Sync.Applied {
		status = o.appliedStatus(ctx, applied, applied.Health)
	}

	status.Rollback.Reason = clip(err.Error())
	status.Phase = wire.AddonError
	status.Message = clip(s.rolledBack(status.Rollback))

	s.Failure = nil
	o.reconcileAfterwards()
	o.setFailure(err.Error())

	return o.publishEnd(ctx, withoutSync(status), o.render(), o.entry(ctx, wire.OutcomeFailed, err.Error()))
}

// choosesRollback reports whether the failure of sync starts an automatic rollback. A failure is a safe point, so a
// candidate that passes its gates goes first. A person may also have just edited the remediation.
func (o *execution) choosesRollback(ctx workflow.Context, sync *wire.AddonSync, cause *stepError) bool {
	o.inbox.drain(o.run)

	if signalled := o.dirty || o.previewDue || o.Next != nil; !signalled && !remediates(o.claimed, sync) {
		return false
	}

	if o.readAddon(ctx) != nil {
		return false
	}

	p, err := resultOf[*wire.AddonPreview](ctx, o.previewCandidate(ctx, candidateTimeout))

	f := o.runningSync(ctx, step{kind: betweenSteps}, o.claimed)
	f.failed = true
	f.rollsBack = remediates(o.claimed, sync) && !cause.inconclusive && !hasLongerTimeout(sync, o.claimed)

	//exhaustive:enforce
	switch o.judge(f, p, err) {
	case runRollBack:
		return true
	case runGiveWay, runOn: // the failure is published, and the next decision starts the candidate or waits for the retry
	case runStop, runRestartStep: // readAddon has handled these
	case runReplan: // f lacks its fact
	}

	return false
}

// startRollback publishes the decision for an automatic rollback, which ends the operation. The Addon's workflow then
// plans the rollback. rejected is the hash of the content to undo.
func (o *execution) startRollback(ctx workflow.Context, tests wire.AddonTests, rejected, syncID string) error {
	s := &o.state
	rollback := wire.AddonRollback{Revision: o.claimed.LastHealthy, SourceHash: rejected, Automatic: true, Reason: o.op.Failure}

	status := s.status(o.observed(), wire.AddonSyncing, fmt.Sprintf("rolling back to revision %d: %s", rollback.Revision, rollback.Reason))
	status.Tests = tests
	status.Rollback = rollback
	status.Sync = &wire.AddonSync{ID: syncID + "r", Lifecycle: wire.LifecycleRollback, RollbackTo: rollback.Revision, Generation: o.generation}
	status.Sync.Unchecked = s.owesCheck(o.claimed)

	s.Failure = nil
	o.op.Retry = false
	o.reconcileAfterwards()

	return o.publish(ctx, status, o.render())
}

// rollsBackAutomatically reports whether an automatic rollback is unfinished.
func (s *State) rollsBackAutomatically() bool {
	return s.Sync != nil && s.Sync.RollbackTo > 0 && s.Stored.Rollback.Automatic
}

// prunesAfterRollback reports whether p only runs the postponed prunes of an add-on that stays rolled back.
func prunesAfterRollback(p *wire.AddonPreview) bool {
	return p.Held && p.Lifecycle == wire.LifecyclePrune
}

// heldMessage explains why p is not applied after a rollback. It is "" for a plan that no rollback holds.
func (s *State) heldMessage(p *wire.AddonPreview) string {
	if !p.Held {
		return ""
	}

	return s.rolledBack(s.Stored.Rollback) + "; staying there until the definition changes or someone syncs"
}

// rolledBack describes a finished rollback.
func (s *State) rolledBack(r wire.AddonRollback) string {
	text := fmt.Sprintf("rolled back to revision %d", r.Revision)
	if r.Unrestored != "" {
		text += " except " + r.Unrestored
	}
	switch {
	case r.Automatic:
		return fmt.Sprintf("%s after the upgrade failed (%s)", text, quote(r.Reason, maxQuotedReason))
	case r.Reason != "":
		return fmt.Sprintf("the rollback to revision %d failed (%s)", r.Revision, quote(r.Reason, maxQuotedReason))
	}
	return text
}

// asRollback prefixes text with "rollback to revision N" if p is the preview of a rollback. Otherwise it
// returns text unchanged.
func asRollback(p *wire.AddonPreview, text string) string {
	if p == nil || p.Rollback.Revision == 0 {
		return text
	}
	return joined(fmt.Sprintf("rollback to revision %d", p.Rollback.Revision), text)
}
