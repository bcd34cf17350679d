package legacy

import (
	"fmt"
	"slices"
	"time"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
)

// rejectedDelay is the wait after the API server permanently rejects a status.
const rejectedDelay = time.Minute

func (r *run) claim(ctx workflow.Context) (claim wire.AddonClaim, err error) {
	err = executeShort(withObjectOptions(ctx, "read "+r.addon.String()), r, wire.ActivityAddonClaim, r.addon).Get(ctx, &claim)
	return claim, r.reclaim(ctx, err)
}

func (r *run) preview(ctx workflow.Context, claim wire.AddonClaim) error {
	in := wire.AddonPreviewInput{Addon: r.addon, Generation: claim.Generation}
	if claim.Stored.Sequence == r.state.Stored.Sequence { // nothing was published since the claim
		in.ResourceVersion = claim.ResourceVersion
	}
	var p wire.AddonPreview
	summary := "render and compare with the cluster"
	if sync := r.state.Sync; sync != nil && sync.RollbackTo > 0 {
		summary = fmt.Sprintf("plan the rollback to revision %d", sync.RollbackTo)
	}
	if err := r.runLong(ctx, claim, withPreviewOptions(ctx, summary), wire.ActivityAddonPreview, in, &p); err != nil {
		return r.previewFailed(ctx, err, claim)
	}

	if p.Rollback.Revision == 0 { // a rollback does not read the source
		r.state.Known = change{Spec: claim.Spec}
	}

	if f := r.state.Failure; f != nil {
		f.Change = nil
	}

	r.state.Work.Preview, r.state.Retired = &p, p.Retired
	return nil
}

func (r *run) publish(ctx workflow.Context, s Step) error {
	if s.unplanned {
		r.state.Known = *r.state.Failure.Change
		r.setOperationFailure(s.Ended.Message)
	}

	if r.state.Work.Ended == nil {
		r.state.Work.Ended = s.Ended
	}
	in := wire.AddonPublishInput{Addon: r.addon, Status: s.Status, Render: s.Render, Ran: r.state.Work.Ran, Ended: r.state.Work.Ended}
	if s.Ran != nil {
		in.Ran = slices.Concat(in.Ran, *s.Ran)
	}
	err := r.executePublish(ctx, in).Get(ctx, nil)
	if err != nil {
		return r.publishFailed(ctx, err)
	}
	// Queue the pending sync requests before r.state.Stored changes. Queueing fills in a request's missing plan
	// hash from Stored. If the request were queued after the change, it could approve a new plan that the
	// requester has not seen.
	r.inbox.drainSyncs(r)
	r.state.Stored, r.state.Sync, r.superseded = s.Status, cloneSync(s.Status.Sync), false
	r.state.Work.Ran, r.state.Work.Ended = nil, nil
	if s.Done {
		r.complete(ctx)
	}
	if s.Replan {
		r.state.Work, r.state.Failure = Work{}, nil
	}
	return r.index(ctx, s.Status)
}

// publishFailed handles a failed status write. After a permanent rejection, it waits before the next attempt.
func (r *run) publishFailed(ctx workflow.Context, err error) error {
	if ctx.Err() != nil || loop.FailureType(err) != wire.FailurePermanent {
		return r.reclaim(ctx, err)
	}
	workflow.GetLogger(ctx).Error("the API server rejected the status", "error", err)
	r.dirty = true
	return workflow.Sleep(ctx, rejectedDelay)
}

// complete resets the reconcile's state after the status of a successful sync is published. If another reconcile
// is needed, it schedules one by setting r.reclaimLater.
func (r *run) complete(ctx workflow.Context) {
	w := r.state.Work
	defined := w.Defined
	switch {
	case w.Applied == nil && w.Preview.Writes > 0: // an earlier reconcile applied the approved plan, and the new preview has found further changes
		r.reclaimLater = true
	case w.Preview.Rollback.Revision > 0: // after a rollback, compute the plan that would sync the source again
		r.reclaimLater = true
	case r.deferredPruneDue() && (w.Preview.Writes > 0 || r.state.Version >= 9), r.state.testsDue():
		r.reclaimLater = true
	}
	r.state.Work = Work{Done: true}
	r.state.Failure = nil
	r.setOperationFailure("")
	r.state.Settled = workflow.Now(ctx).Add(settleTimeout)
	// Preview again if Work.Defined was set, which means that the sync changed CRDs, found new warnings or skipped
	// a failed object. Do so only once per workflow run, to avoid a loop with another writer that keeps reverting
	// a CRD. The periodic add-on sweep detects any difference that remains.
	if defined && !r.replanned {
		r.replanned, r.reclaimLater = true, true
	}
}

// deferredPruneDue reports whether deferred prunes can run. State.Retired means that some prunes are waiting for
// the add-on to become healthy.
func (r *run) deferredPruneDue() bool {
	return r.state.Retired && r.state.Stored.Health.Status == wire.Healthy
}

func (r *run) apply(ctx workflow.Context, s Step, claim wire.AddonClaim) error {
	in := wire.AddonApplyInput{Addon: r.addon, Plan: s.Plan, Part: s.Part, Approved: s.Approved}
	var applied wire.AddonApplied
	if err := r.runLong(ctx, claim, withLongOptions(ctx, asRollback(r.state.Work.Preview, applySummaries[s.Part]), applyWindow), wire.ActivityAddonApply, in, &applied); err != nil {
		// FailureLost means that the stored plan is missing. The next preview computes and stores it again. If
		// that plan is different, it needs a new approval.
		if loop.FailureType(err) == wire.FailureLost {
			r.state.LostPlan = s.Plan
			r.state.Sync.PlanHash, r.state.Sync.Approver = "", wire.Approver{}
		}
		return r.handleFailure(ctx, err, claim)
	}
	r.state.Work.Defined = r.state.Work.Defined || applied.Defined || applied.Replan
	switch {
	case applied.Moved != "":
		r.replan(ctx, joined(applied.Moved, applied.Failed), claim)
	case applied.Failed != "":
		r.recordFailure(ctx, applied.Failed, claim)
	case s.Part == wire.PartEarly:
		r.state.Work.Early = true
	default:
		r.state.Sync.Applied = true
		r.state.Work.Applied, r.state.Retired = &applied, applied.Retired
	}
	return nil
}

func (r *run) verify(ctx workflow.Context, s Step, claim wire.AddonClaim) error {
	in := wire.AddonVerifyInput{Addon: r.addon, Inventory: r.state.inventory(), Deadline: s.Until}

	// A worker of 0.7.0 would take an early result for a failure. It can run neither an operation nor version 8.
	if r.op != nil || r.state.Version >= 8 {
		in.Shown = &r.state.Stored.Health
	}

	summary := fmt.Sprintf("wait until the upgrade is healthy, or roll back at %s UTC", s.Until.Format(time.TimeOnly))
	window := max(s.Until.Sub(workflow.Now(ctx)), 0) + applyWindow
	var health wire.AddonHealth
	if err := r.runLong(ctx, claim, withWaitOptions(ctx, summary, window), wire.ActivityAddonVerify, in, &health); err != nil {
		r.state.Work.Inconclusive = true
		return r.handleFailure(ctx, err, claim)
	}

	// An outage or a later deadline is published before the wait continues.
	if health.PendingUntil != 0 {
		r.state.Sync.HealthyBy = health.PendingUntil
		r.state.Work.Interim = &health

		return nil
	}

	if health.Status != wire.Healthy && !health.Passed {
		r.recordFailure(ctx, fmt.Sprintf("not healthy within %s: %s", claim.RollbackAfter, joined(health.Status, health.Message)), claim)
		return nil
	}
	r.state.Work.Verified = &health
	return nil
}

func (r *run) eject(ctx workflow.Context, claim wire.AddonClaim) error {
	if err := r.runLong(ctx, claim, withPreviewOptions(ctx, "write Helm's release record"), wire.ActivityAddonEject, r.addon, nil); err != nil {
		return r.handleFailure(ctx, err, claim)
	}
	r.state.Work.Ejected = true
	return nil
}

// maxReplans limits how many times one reconcile plans again because objects changed after the preview.
const maxReplans = 3

// replan handles a sync that stopped because objects changed after the preview. It discards the plan and its
// approval, so that the next step is a new preview. After maxReplans such previews, it records a failure
// instead.
func (r *run) replan(ctx workflow.Context, changes string, claim wire.AddonClaim) {
	r.state.Work.Stopped++
	if r.state.Work.Stopped > maxReplans {
		r.recordFailure(ctx, changes, claim)
		return
	}
	end := r.state.historyEntry(wire.OutcomeStopped, r.state.unfinishedText(changes), workflow.Now(ctx))
	r.state.Sync.PlanHash, r.state.Sync.Approver = "", wire.Approver{}
	r.state.Work = Work{Stopped: r.state.Work.Stopped, Ran: r.state.Work.Ran, Ended: &end}
}

func (r *run) remove(ctx workflow.Context, claim wire.AddonClaim) error {
	if r.state.Stored.Sets.Inventory == "" { // nothing was ever applied
		r.state.Sync.Applied = true
		return nil
	}
	in := wire.AddonRemoveInput{Addon: r.addon, Inventory: r.state.Stored.Sets.Inventory}
	var removed wire.AddonRemoved
	if err := r.runLong(ctx, claim, withWaitOptions(ctx, "delete the add-on's objects", applyWindow), wire.ActivityAddonRemove, in, &removed); err != nil {
		return r.handleFailure(ctx, err, claim)
	}
	if removed.Failed != "" {
		r.recordFailure(ctx, "uninstalling: "+removed.Failed+"; "+cancelUninstallHint(r.addon), claim)
		return nil
	}
	r.state.Sync.Applied, r.state.Work.Kept = true, removed.Kept
	return nil
}

// release removes the finalizer. It reports whether the workflow is done.
func (r *run) release(ctx workflow.Context, claim wire.AddonClaim) (bool, error) {
	in := wire.AddonReleaseInput{Addon: r.addon, Uninstalled: claim.Uninstall, Kept: r.state.Work.Kept}
	// The starter signals when the finalizer is gone. That signal would fail the workflow task of a local activity.
	err := workflow.ExecuteActivity(withObjectOptions(ctx, "remove the finalizer of "+r.addon.String()), wire.ActivityAddonRelease, in).Get(ctx, nil)
	err = r.reclaim(ctx, err)
	return err == nil && !r.dirty, err
}

// cancelUninstallHint tells the user how to cancel an uninstall.
func cancelUninstallHint(addon wire.AddonRef) string {
	return "to retain its objects instead: kubectl annotate addon " + addon.Name + " rendimiento.ai/uninstall-"
}
