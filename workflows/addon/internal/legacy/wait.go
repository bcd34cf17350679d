package legacy

import (
	"errors"
	"time"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
)

// settleTimeout is how long a run before version 7 polls applied objects until they are healthy. After that, the
// periodic add-on sweep checks their health.
const settleTimeout = time.Hour

// sleep waits for a signal, the next retry, or a change in the holds or the health of the applied objects. It also
// returns when the workflow's event history has grown so long that the workflow should continue as new.
func (r *run) sleep(ctx workflow.Context) error {
	if r.hasWork() {
		return nil
	}
	wait, cancel := workflow.WithCancel(ctx)
	selector := workflow.NewSelector(ctx).AddReceive(ctx.Done(), func(workflow.ReceiveChannel, bool) {})
	now := workflow.Now(ctx)
	if f := r.state.Failure; f != nil {
		timer := workflow.NewTimerWithOptions(wait, f.Until.Sub(now), workflow.TimerOptions{Summary: "wait before retrying"})
		selector.AddFuture(timer, func(workflow.Future) { r.dirty = true })
	}
	if until := r.healthPollDeadline(); until.After(now) && r.state.Version < 7 {
		in := wire.AddonSettleInput{Addon: r.addon, Inventory: r.state.Stored.Sets.Inventory, Told: r.state.Stored.Health}
		health := workflow.ExecuteActivity(withSettleOptions(wait, until.Sub(now)), wire.ActivityAddonSettle, in)
		selector.AddFuture(health, func(f workflow.Future) {
			var now wire.AddonHealth
			switch err := f.Get(ctx, &now); {
			case err != nil && r.state.Failure == nil:
				r.state.Settled = time.Time{} // clear the deadline to stop polling; the sweep checks the health
			case err != nil: // a retry of the sync is scheduled, and will check the health
			default:
				r.health = &now
			}
		})
	}
	r.awaitHolds(wait, selector)
	r.inbox.add(selector, r)

	for !r.hasWork() && r.health == nil && !loop.HistoryFull(ctx) {
		selector.Select(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	cancel()
	return nil
}

// publishHealth writes the health change that the sleep method received to the Addon's status. It does nothing if
// a reconcile is due (r.dirty), because the reconcile publishes the health.
func (r *run) publishHealth(ctx workflow.Context) error {
	r.readHealth(ctx)
	health := r.health
	r.health = nil
	if health == nil || r.dirty {
		return nil
	}
	status := r.state.Stored
	status.Health = healthOf(*health)
	if step := publishOr(r.state, status, Step{Kind: Park}); step.Kind == Publish {
		if err := r.publish(ctx, step); err != nil {
			return err
		}
	}
	r.dirty = r.dirty || r.deferredPruneDue() || r.state.testsDue()
	return nil
}

// readHealth sets r.health if a signal has reported a change. It ignores a failure, because the signal repeats while
// the status is outdated.
func (r *run) readHealth(ctx workflow.Context) {
	signalled := r.healthChanged
	r.healthChanged = false
	if !signalled || r.dirty || r.state.Stored.Sets.Inventory == "" {
		return
	}
	in := wire.AddonSettleInput{Addon: r.addon, Inventory: r.state.Stored.Sets.Inventory, Told: r.state.Stored.Health, Once: true}
	var now wire.AddonHealth
	if err := workflow.ExecuteActivity(withHealthOptions(ctx), wire.ActivityAddonSettle, in).Get(ctx, &now); err == nil {
		r.health = &now
	}
}

// healthPollDeadline returns when to stop polling the health of the applied objects, or zero for no poll.
// Health is polled after a sync until the objects are healthy. It is also polled while a sync waits for a
// retry, because a failed attempt does not update the health. It is not polled after a failed uninstall.
func (r *run) healthPollDeadline() time.Time {
	st, failure := r.state.Stored, r.state.Failure
	switch {
	case st.Sets.Inventory == "" || st.Health.Status == "":
		return time.Time{}
	case failure != nil && r.state.Sync != nil && r.state.Sync.Lifecycle == wire.LifecycleDelete:
		return time.Time{}
	case failure != nil:
		return failure.Until
	case r.state.runsRelease() && st.Health.Status != wire.Healthy:
		return r.state.Settled
	}
	return time.Time{}
}

// runsRelease reports whether the status describes a release that is applied and monitored. A plan may be waiting.
func (s *State) runsRelease() bool {
	st := s.Stored
	idle := st.Adopted && st.Sync == nil && st.Phase != wire.AddonSuspended
	return st.Phase == wire.AddonSynced || st.Rollback.Revision > 0 || s.Version >= 5 && idle
}

// runLong runs a long activity, and keeps receiving signals meanwhile. If a signal announces a change such as a
// deletion, suspension or edit (see claimOutdated), it cancels the activity, so that the change does not have to
// wait. Other changes are reconciled after the activity ends.
func (r *run) runLong(ctx workflow.Context, claim wire.AddonClaim, options workflow.Context, name string, in, out any) error {
	wait, cancel := workflow.WithCancel(options)
	defer cancel()
	future := workflow.ExecuteActivity(wait, name, in)
	selector := workflow.NewSelector(ctx).AddFuture(future, func(workflow.Future) {})
	r.inbox.add(selector, r)
	healed := false
	for !future.IsReady() && ctx.Err() == nil {
		selector.Select(ctx)
		// Correct drift without waiting for a preview, which can hang on an unreachable source. This is safe
		// because a preview only reads from the cluster.
		for name == wire.ActivityAddonPreview && len(r.drifted) > 0 && !future.IsReady() {
			healed = true
			if err := r.heal(ctx); err != nil {
				return err
			}
		}

		// Another claim would discard the result of an apply, so it must be needed, even if the apply has just ended.
		keepsResult := name == wire.ActivityAddonApply && r.state.Version >= 9
		if !r.dirty || future.IsReady() && !keepsResult {
			continue
		}

		r.dirty, r.reclaimLater = false, true
		if r.claimOutdated(ctx, claim) {
			r.dirty = true
			cancel()
			break
		}
	}
	r.dirty = r.dirty || healed // healing has made the preview out of date

	var failed *temporal.ApplicationError

	err := future.Get(ctx, out)
	if errors.As(err, &failed) && failed.Type() == wire.FailureStep {
		return failed.Details(out)
	}

	return err
}

// claimOutdated reads the Addon again and compares it with `claim`, an earlier snapshot of the Addon. It returns
// true if the spec was edited, a rollback was requested, or the deletion, uninstall, eject or suspension state
// changed. A change to the contents of the source or of referenced values does not count.
func (r *run) claimOutdated(ctx workflow.Context, claim wire.AddonClaim) bool {
	var latest wire.AddonClaim
	err := workflow.ExecuteActivity(withObjectOptions(ctx, "check "+r.addon.String()+" for changes"), wire.ActivityAddonClaim, r.addon).Get(ctx, &latest)
	if err != nil {
		return false // the Addon is read again once the long activity ends
	}
	return latest.Gone != claim.Gone || latest.Deleting != claim.Deleting || latest.Uninstall != claim.Uninstall ||
		latest.Suspended != claim.Suspended || latest.Generation != claim.Generation || latest.Eject != claim.Eject ||
		latest.RollbackRequest != claim.RollbackRequest && latest.RollbackRequest != 0
}
