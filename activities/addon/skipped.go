package addon

import (
	"context"
	"slices"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/preview"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/temporal/wire"
)

// This file finishes a rollback that has skipped objects. Drift correction restores them once the cluster accepts
// them, and does so even with spec.manualSync.

// recordSkipped records in inventory which objects a rollback has yet to write. An automatic rollback may write any
// object. A requested one may write only those that its approved plan did not skip.
func (a *Activities) recordSkipped(ctx context.Context, p *loadedPlan, inventory storage.Inventory) {
	s := &p.addon.Status

	// Without manualSync, drift correction needs no record, and setting it afterwards must stop every write.
	switch {
	case s.Sync.Lifecycle == wire.LifecycleRollback && p.addon.Spec.ManualSync:
		automatic := s.Rollback != nil && s.Rollback.Automatic
		skipped := map[manifest.ID]bool{}

		for _, item := range p.Items {
			skipped[item.ID] = item.Failed != "" && (automatic || slices.Contains(p.refused, item.ID))
		}

		// An object that the chart looks up may hold a rotated password that the restored release lacks.
		objects := slices.DeleteFunc(slices.Clone(p.render.Set.Objects), func(o manifest.Object) bool {
			return !skipped[o.ID()] || source.LookedUp(p.render, o.ID())
		})
		a.Previewer.RecordSkipped(ctx, inventory, objects)
	case s.Sync.Lifecycle == wire.LifecyclePrune: // the rollback's postponed prunes write nothing
		for _, before := range p.request.Previous {
			if i := slices.IndexFunc(inventory, func(o plan.Owned) bool { return o.ID == before.ID }); i >= 0 {
				inventory[i].Skipped = before.Skipped
			}
		}
	}
}

// finishesRollback reports whether the add-on stays at a rollback that has skipped objects. It is false once a person
// has approved the source again, because any write would void that approval. It is also false in the phase Error, in
// which the plan that the status shows could not be updated after a write.
func finishesRollback(a *addons.Addon) bool {
	s := &a.Status
	approvedByHash := s.Plan != nil && s.Plan.Hash != "" && s.Plan.Hash == a.Spec.Approve
	approved := approvedByHash || a.Spec.SyncRequest > s.AppliedSyncRequest

	// An edit that the status does not reflect yet may end the rollback.
	current := s.ObservedGeneration == a.Generation && s.Phase != addons.PhaseError

	return preview.IsHeld(a) && s.Rollback.Unrestored != "" && current && !approved
}

// stillUnrestored returns what the status must say of a rollback's skipped objects, once those in matching match the
// stored render. It returns nil if the status stays as it is.
func (a *Activities) stillUnrestored(ctx context.Context, o *addons.Addon, matching []plan.Item) *wire.AddonUnrestored {
	const separator = ", "

	if !preview.IsHeld(o) || o.Status.Rollback.Unrestored == "" {
		return nil
	}

	listed := o.Status.Rollback.Unrestored
	truncated := strings.Contains(listed, "…")

	rest := strings.Join(slices.DeleteFunc(strings.Split(listed, separator), func(name string) bool {
		return slices.ContainsFunc(matching, func(item plan.Item) bool { return item.ID.String() == name })
	}), separator)

	// A plan cannot predict every refusal, so the warning retains the causes until no object is left.
	if rest != "" && !truncated {
		return &wire.AddonUnrestored{Objects: rest, Warning: o.Status.Warning}
	}

	// After an error, the reconcile that follows reports the cause. A truncated list lacks names, so it is cleared only
	// if the whole release matches.
	applied, err := a.Previewer.Pinned(ctx, o)

	switch {
	case err != nil && !truncated:
		return &wire.AddonUnrestored{Warning: o.Status.Warning}
	case err != nil, truncated && (applied.Writes > 0 || applied.Plan.Err() != nil):
		return nil
	}

	return &wire.AddonUnrestored{Warning: applied.Warning}
}
