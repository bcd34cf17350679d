package addon

import (
	"cmp"
	"errors"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

// UninstallAddon is the workflow that deletes an add-on's objects. It starts when the Addon was deleted with the
// annotation rendimiento.ai/uninstall, and has passed the gates of gates.go. Afterwards, Workflow removes the finalizer.
func UninstallAddon(ctx workflow.Context, in operation.Handover[handover]) (operation.Handover[handover], error) {
	return operate(ctx, in, func(uninstall *execution) error {
		if err := uninstall.beginUninstall(ctx); err != nil {
			return err
		}

		if err := uninstall.runPreHooks(ctx); err != nil {
			return err
		}

		if err := uninstall.deleteObjects(ctx); err != nil {
			return err
		}

		return uninstall.runPostHooks(ctx)
	})
}

// beginUninstall publishes the phase Uninstalling.
func (o *execution) beginUninstall(ctx workflow.Context) error {
	s := &o.state
	earlier := cmp.Or(s.Sync, &wire.AddonSync{})

	sync := cloneSync(earlier)
	if sync.Lifecycle != wire.LifecycleDelete {
		sync = &wire.AddonSync{ID: o.newSyncID(ctx), Lifecycle: wire.LifecycleDelete}
	}

	sync.Failure = ""
	status, _ := o.progress(sync, o.describeProgress(sync))

	// The removal finds the unfinished hooks of an earlier sync through its plan.
	status.Sets.Plan = cmp.Or(earlier.Plan, status.Sets.Plan)

	return o.write(ctx, status, "", s.Ended)
}

func (o *execution) deleteObjects(ctx workflow.Context) error {
	const summary = "delete the add-on's objects"

	s := &o.state

	// Without an inventory, nothing was ever applied.
	if in := (wire.AddonRemoveInput{Addon: o.addon, Inventory: s.Stored.Sets.Inventory}); in.Inventory != "" && !s.Sync.Applied {
		removed, err := execute[wire.AddonRemoved](ctx, o, step{kind: removing, summary: summary, start: func(ctx workflow.Context, resumed wire.StillWaiting) workflow.Future {
			return workflow.ExecuteActivity(withWaitOptions(ctx, summary, applyWindow), wire.ActivityAddonRemove, in, resumed)
		}})
		if err != nil {
			return err
		}

		if removed.Failed != "" {
			return &stepError{message: clauses("uninstalling: "+removed.Failed, o.cancelUninstallHint())}
		}

		// A post-delete hook may fail, and its retry runs in another workflow.
		s.Sync.Retained = clip(removed.Retained)
	}

	s.Sync.Applied = true

	return nil
}

// uninstalled reports whether only the finalizer is left of an uninstall.
func (s *State) uninstalled(c wire.AddonClaim) bool {
	deleted := c.Deleting && c.Uninstall && s.Sync != nil && s.Sync.Lifecycle == wire.LifecycleDelete && s.Sync.Applied
	_, post := splitHooks(c.Hooks)

	return deleted && (len(post) == 0 || s.Sync.Tidied == post[0].Event)
}

// jobOfDeletion returns the job for an Addon that is deleted. st is its stop, or nil.
func (s *State) jobOfDeletion(c wire.AddonClaim, st *stop) job {
	switch {
	case c.Gone, !c.Uninstall && !c.Eject && c.Waits == "":
		return job{Kind: jobRelease}
	case st != nil:
		return job{stop: st, retries: st.reason == reasonRetry}
	case c.Eject, s.uninstalled(c):
		return job{Kind: jobRelease}
	}

	return job{Kind: jobUninstall}
}

// release hands the add-on over to Helm if that was requested, and removes the finalizer. It reports whether the
// workflow is done.
func (r *run) release(ctx workflow.Context) (done bool, err error) {
	s := &r.state
	c := r.claimed

	if c.Gone {
		return true, nil
	}

	if !c.Uninstall {
		r.recordStop(ctx, "the Addon was deleted, and its objects are retained")
	}

	if c.Eject {
		_, err = untilEdited[struct{}](ctx, r, "write Helm's release record", wire.ActivityAddonEject, r.addon)
	}

	if cause, failed := errors.AsType[*stepError](err); failed {
		s.fail(cause.message, c.Inputs, workflow.Now(ctx))

		return false, r.publishWait(ctx, job{stop: s.retryStop(c)})
	} else if err != nil {
		return false, err
	}

	// The history outlives the Addon. But an unreadable Addon takes no status, and must still be released.
	if s.Ended != nil {
		_ = r.publish(ctx, s.status(c, wire.AddonPending, s.Ended.Message), "")
	}

	// The starter signals when the finalizer is gone. That signal would fail the workflow task of a local activity.
	in := wire.AddonReleaseInput{Addon: r.addon, Uninstalled: c.Uninstall, Retained: cmp.Or(s.Sync, &wire.AddonSync{}).Retained}
	err = workflow.ExecuteActivity(withObjectOptions(ctx, "remove the finalizer of "+r.addon.String()), wire.ActivityAddonRelease, in).Get(ctx, nil)

	return err == nil, err
}

// cancelUninstallHint says how to cancel an uninstall. It is "" unless the Addon is being deleted.
func (r *run) cancelUninstallHint() string {
	if !r.claimed.Deleting {
		return ""
	}

	return "to retain its objects instead: kubectl annotate addon " + r.addon.Name + " rendimiento.ai/uninstall-"
}
