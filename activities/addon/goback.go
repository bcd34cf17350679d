package addon

import (
	"context"
	"errors"
	"slices"
	"strings"

	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/look"
	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/plan"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// goesBack reports whether the sync in progress returns to an earlier release: by a rollback, or because the
// source was reverted.
func goesBack(s *addons.AddonStatus) bool {
	reverted := slices.ContainsFunc(s.Releases, func(r addons.ReleaseRecord) bool {
		return r.Outcome == addons.OutcomeSucceeded && r.Hash == s.Sync.Hash
	})
	return s.Sync.Lifecycle == wire.LifecycleRollback || s.Sync.Lifecycle == wire.LifecycleUpgrade && reverted
}

// skipFailed takes the objects that err names out of the plan, so that the others can be applied. It reports
// whether there were any. A dry run cannot predict every refusal: deletions have none, some webhooks do not take
// part, and a quota may admit each object but not all of them.
func (p *loadedPlan) skipFailed(err error) (skipped bool) {
	var failed plan.Errors
	errors.As(err, &failed)
	for _, one := range failed {
		i := slices.IndexFunc(p.Items, func(item plan.Item) bool { return item.ID == one.ID && item.Failed == "" })
		if i < 0 {
			continue
		}
		was := p.Items[i]
		p.Items[i] = plan.Item{ID: was.ID, Version: was.Version, UID: was.UID, Action: plan.Unchanged, Failed: one.Err.Error()}
		if was.Action == plan.Prune {
			p.Items[i].Action = plan.Keep
			p.Counts.Prune--
		}
		p.refused = append(p.refused, was.ID)
		skipped = true
	}
	return skipped
}

// recordSkipped records in inventory which objects a rollback has yet to write. An automatic rollback may write any
// object. A requested one may write only those that its approved plan did not skip.
func (a *Activities) recordSkipped(ctx context.Context, p *loadedPlan, inventory kept.Inventory) {
	s := &p.addon.Status

	switch s.Sync.Lifecycle {
	case wire.LifecycleRollback:
		automatic := s.Rollback != nil && s.Rollback.Automatic
		skipped := map[manifest.ID]bool{}

		for _, item := range p.Items {
			skipped[item.ID] = item.Failed != "" && (automatic || slices.Contains(p.refused, item.ID))
		}

		objects := slices.DeleteFunc(slices.Clone(p.render.Set.Objects), func(o manifest.Object) bool { return !skipped[o.ID()] })
		a.Look.RecordSkipped(ctx, inventory, objects)
	case wire.LifecyclePrune: // the rollback's postponed prunes write nothing
		for _, before := range p.request.Previous {
			if i := slices.IndexFunc(inventory, func(o plan.Owned) bool { return o.ID == before.ID }); i >= 0 {
				inventory[i].Skipped = before.Skipped
			}
		}
	}
}

// finishesRollback reports whether the add-on stays at a rollback that has skipped objects. It is false once a person
// has approved the source again and only a window is missing, because any write would void that approval.
func finishesRollback(a *addons.Addon) bool {
	approved := a.Status.Hold != nil && a.Status.Hold.Reason == addons.HoldWindow

	return look.Held(a) && a.Status.Rollback.Unrestored != "" && !approved
}

// stillUnrestored returns what the status must say of a rollback's skipped objects, once those in matching match the
// stored render. It returns nil if that changes nothing.
func (a *Activities) stillUnrestored(ctx context.Context, o *addons.Addon, matching []plan.Item) *wire.AddonUnrestored {
	if !look.Held(o) {
		return nil
	}

	const separator = ", "

	names := slices.DeleteFunc(strings.Split(o.Status.Rollback.Unrestored, separator), func(name string) bool {
		return slices.ContainsFunc(matching, func(item plan.Item) bool { return item.ID.String() == name })
	})

	out := &wire.AddonUnrestored{Objects: strings.Join(names, separator), Warning: o.Status.Warning}
	if out.Objects == o.Status.Rollback.Unrestored {
		return nil
	}

	// A plan cannot predict every refusal, so the causes are retained until no object is left. The same goes for a
	// failure to plan, which the next reconcile reports.
	if out.Objects == "" {
		if applied, err := a.Look.Pinned(ctx, o); err == nil {
			out.Warning = applied.Warning
		}
	}

	return out
}
