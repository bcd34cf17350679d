package addon

import (
	"cmp"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

// hasWork reports whether a signal is waiting to be acted on.
func (r *run) hasWork() bool { return r.dirty || len(r.drifted) > 0 || r.healthChanged }

// receiveChange receives one SignalChanged.
func (r *run) receiveChange(c workflow.ReceiveChannel) {
	var drift wire.AddonDrift

	c.ReceiveAsync(&drift)
	r.onSignal(signal{Drift: drift})
}

// onChanged handles a SignalChanged. If the signal names drifted objects, it adds them to r.drifted, so
// that only those objects are restored. Otherwise it makes a full reconcile due.
func (r *run) onChanged(drift wire.AddonDrift) {
	if drift.Health {
		r.healthChanged = true
		return
	}

	if len(drift.Objects) == 0 {
		r.noteChange()
	}

	if r.drifted = append(r.drifted, drift.Objects...); len(r.drifted) > wire.MaxDrifted {
		r.drifted = []string{wire.AllObjects}
	}
}

// heal restores the drifted objects from the stored render and records that in the sync history. It does not
// change the phase. For example, if the add-on's source is unavailable, its objects are still restored, but its
// phase remains Error.
func (r *run) heal(ctx workflow.Context) error {
	if len(r.drifted) == 0 || r.neverClaimed {
		return nil
	}
	in := wire.AddonDrift{Addon: r.addon, Objects: r.drifted}
	r.drifted = nil
	options := workflow.WithTaskQueue(withPreviewOptions(ctx, "restore drifted objects"), wire.WaitsOf(workflow.GetInfo(ctx).TaskQueueName))
	var healed wire.AddonHealed
	err := workflow.ExecuteActivity(options, wire.ActivityAddonHeal, in).Get(ctx, &healed)

	// After an error, a full reconcile reports the cause in the status.
	if err != nil || healed.Reconcile {
		r.outdateClaim()
	}

	if healed.Summary == "" && healed.Render == "" {
		return ctx.Err()
	}

	status := r.state.Stored
	status.Sets.Render = cmp.Or(healed.Render, status.Sets.Render)

	// The retry of an applied sync must not revert the values that the render has followed.
	status.Sync = cloneSync(r.state.Sync)
	if status.Sync != nil && status.Sync.Render == r.state.Stored.Sets.Render {
		status.Sync.Render = status.Sets.Render
	}

	if rest := healed.Unrestored; rest != nil {
		status.Rollback.Unrestored = rest.Objects
		status.Warning = clip(rest.Warning)
	}

	if healed.Summary != "" {
		now := wholeSeconds(workflow.Now(ctx))
		status.Sets.Inventory = healed.Inventory
		status.Health = healthOf(healed.Health)

		// LastSynced is part of a plan's hash. A heal must not void the approval of a plan that is waiting.
		if status.PlanHash == "" {
			status.LastSynced = now
		}

		r.state.Ended = cmp.Or(r.state.Ended, &wire.AddonSyncEnd{
			Revision: healed.Revision, PlanHash: healed.PlanHash, At: now, Outcome: wire.OutcomeSucceeded, Message: clip("healed: " + healed.Summary),
			Corrected: healed.Corrected,
		})
	}

	// The objects are restored, so the record must not be lost with an operation that was canceled meanwhile.
	recording := ctx
	if r.op != nil {
		recording, _ = workflow.NewDisconnectedContext(ctx)
	}

	err = r.publish(recording, status, "")

	if r.state.testsDue() {
		r.outdateClaim()
	}

	return cmp.Or(err, ctx.Err())
}
