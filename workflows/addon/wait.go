package addon

import (
	"time"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

// settlePatience is how long what was applied is waited for to be healthy. After that,
// sweeps look at it.
const settlePatience = time.Hour

// sleep waits for a signal, for the time of the next try, or for news of the health of what
// was applied.
func (r *run) sleep(ctx workflow.Context) error {
	if r.awake() {
		return nil
	}
	wait, cancel := workflow.WithCancel(ctx)
	selector := workflow.NewSelector(ctx).AddReceive(ctx.Done(), func(workflow.ReceiveChannel, bool) {})
	now := workflow.Now(ctx)
	if f := r.state.Failure; f != nil {
		timer := workflow.NewTimerWithOptions(wait, f.Until.Sub(now), workflow.TimerOptions{Summary: "until the next try"})
		selector.AddFuture(timer, func(workflow.Future) { r.dirty = true })
	}
	if until := r.watched(); until.After(now) {
		in := wire.AddonSettleInput{Addon: r.addon, Inventory: r.state.Stored.Sets.Inventory, Told: r.state.Stored.Health}
		health := workflow.ExecuteActivity(withSettleOptions(wait, until.Sub(now)), wire.ActivityAddonSettle, in)
		selector.AddFuture(health, func(f workflow.Future) {
			var now wire.AddonHealth
			switch err := f.Get(ctx, &now); {
			case err != nil && r.state.Failure == nil:
				r.state.Settled = time.Time{} // a sweep sees it
			case err != nil: // the next try sees it
			default:
				r.health = &now
			}
		})
	}
	r.inbox.add(selector, r)
	for !r.awake() && r.health == nil && !r.full(ctx) {
		selector.Select(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	cancel()
	return nil
}

// tellHealth publishes what sleep has heard of the health. If more has changed, the episode that
// follows sees it all.
func (r *run) tellHealth(ctx workflow.Context) error {
	now := r.health
	r.health = nil
	if now == nil || r.dirty {
		return nil
	}
	status := r.state.Stored
	status.Health = healthOf(*now)
	if step := publishOr(r.state, status, Step{Kind: Park}); step.Kind == Publish {
		if err := r.publish(ctx, step); err != nil {
			return err
		}
	}
	r.dirty = r.dirty || r.prunesRetired()
	return nil
}

// watched is until when the health of what was applied is watched: until that is healthy, and
// while nothing else can be seen, for no look at the add-on goes well.
func (r *run) watched() time.Time {
	st, failure := r.state.Stored, r.state.Failure
	switch {
	case st.Sets.Inventory == "" || st.Health.Status == "":
		return time.Time{}
	case failure != nil && r.state.Sync != nil && r.state.Sync.Lifecycle == wire.LifecycleDelete:
		return time.Time{}
	case failure != nil:
		return failure.Until
	case (st.Phase == wire.AddonSynced || st.Rollback.Revision > 0) && st.Health.Status != wire.Healthy:
		return r.state.Settled
	}
	return time.Time{}
}

// long waits for an activity that may take its time. A signal does not end it, unless the
// object is another one by then: a deletion, a pause or an edit need not wait.
func (r *run) long(ctx workflow.Context, claim wire.AddonClaim, options workflow.Context, name string, in, out any) error {
	wait, cancel := workflow.WithCancel(options)
	defer cancel()
	future := workflow.ExecuteActivity(wait, name, in)
	selector := workflow.NewSelector(ctx).AddFuture(future, func(workflow.Future) {})
	r.inbox.add(selector, r)
	healed := false
	for !future.IsReady() && ctx.Err() == nil {
		selector.Select(ctx)
		// A preview can hang on an unreachable source. It only reads, so drift need not wait.
		for name == wire.ActivityAddonPreview && len(r.drifted) > 0 && !future.IsReady() {
			healed = true
			if err := r.heal(ctx); err != nil {
				return err
			}
		}
		if future.IsReady() || !r.dirty {
			continue
		}
		r.dirty, r.later = false, true
		if r.overtaken(ctx, claim) {
			r.dirty = true
			cancel()
			break
		}
	}
	r.dirty = r.dirty || healed // the preview is out of date
	return future.Get(ctx, out)
}

// overtaken says whether the object is not any more what claim told.
func (r *run) overtaken(ctx workflow.Context, claim wire.AddonClaim) bool {
	var now wire.AddonClaim
	err := workflow.ExecuteActivity(withObjectOptions(ctx, "read "+r.addon.String()+", which changed"), wire.ActivityAddonClaim, r.addon).Get(ctx, &now)
	if err != nil {
		return false // it is read again when this is over
	}
	return now.Gone != claim.Gone || now.Deleting != claim.Deleting || now.Uninstall != claim.Uninstall ||
		now.Suspended != claim.Suspended || now.Generation != claim.Generation || now.Eject != claim.Eject ||
		now.RollbackRequest != claim.RollbackRequest && now.RollbackRequest != 0
}
