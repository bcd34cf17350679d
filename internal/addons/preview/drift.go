package preview

import (
	"context"
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/kube/unreadable"
)

// Drift is the result of comparing selected objects of the applied render with the cluster.
type Drift struct {
	// Request and Plan cover only those objects, and prune nothing.
	Request plan.Request
	Plan    *plan.Plan
	// Changed are the items that need a write.
	Changed []plan.Item
	// Skipped marks the objects that a rollback has yet to write, and that nobody has changed since.
	Skipped map[manifest.ID]bool
	// Inventory is the add-on's whole inventory.
	Inventory storage.Inventory
	Revision  string
	Secrets   mask.Mask
	// Followed is nil unless FollowDrift copied live values, such as a rotated password, into the applied render.
	// It is then the updated render, which the caller must store in place of the applied one.
	Followed *storage.Render

	applied storage.Render
}

// IsSettled reports whether the add-on is idle and has a stored render to compare the cluster with. Idle means that
// its last sync completed, no sync is in progress, and the add-on is neither suspended nor being deleted. A sync
// that is not running does not count as in progress if the stored render says what runs.
func IsSettled(a *addons.Addon) bool {
	s := &a.Status
	idle := s.Sync == nil || (s.Phase != addons.PhaseSyncing && leftStoredRender(s))
	return s.Adopted && idle && s.Sets != nil && s.Sets.Render != "" && !a.Suspended() && a.DeletionTimestamp.IsZero() && !unreadable.Is(a)
}

// leftStoredRender reports whether the unfinished sync has made all of its writes, or only corrects drift. Before the
// writes, a pre hook may have changed objects on purpose, such as by scaling a workload down for a migration.
func leftStoredRender(s *addons.AddonStatus) bool {
	corrects := s.Sync.Lifecycle == None && s.Sync.Hash == s.AppliedHash

	return corrects || (s.Sync.Applied && s.Sets != nil && s.Sync.Render == s.Sets.Render)
}

// Drift compares the selected objects of the add-on's applied render with the cluster. It uses the stored render,
// and does not contact the chart or git repository. Call it only if IsSettled(a) is true.
func (pv *Previewer) Drift(ctx context.Context, a *addons.Addon, selected func(manifest.ID) bool) (*Drift, error) {
	applied, err := pv.Store.Render(ctx, a.Name, storage.Digest(a.Status.Sets.Render))
	if err != nil {
		return nil, err
	}

	return pv.drift(ctx, a, applied, selected)
}

// FollowDrift checks whether correcting the drift d would revert live values that `helm upgrade` preserves,
// such as a rotated password. If so, it updates the render with those values and returns a new Drift that
// covers all objects and has Followed set. Otherwise it returns d.
func (pv *Previewer) FollowDrift(ctx context.Context, a *addons.Addon, d *Drift) (*Drift, error) {
	rendered := source.Rendered{Render: d.applied}
	if updated, err := pv.follow(ctx, a, &rendered, d.Plan); !updated {
		return d, err
	}

	d, err := pv.drift(ctx, a, rendered.Render, func(manifest.ID) bool { return true })
	if err == nil {
		d.Followed = &rendered.Render
	}
	return d, err
}

func (pv *Previewer) drift(ctx context.Context, a *addons.Addon, applied storage.Render, selected func(manifest.ID) bool) (_ *Drift, err error) {
	d := &Drift{Revision: applied.Revision, applied: applied}

	d.Inventory, err = pv.Store.SetsOf(a).RequireInventory(ctx)
	if err != nil {
		return nil, err
	}

	secrets, err := pv.Sources.Secrets(ctx, a)
	if err != nil {
		return nil, err
	}
	d.Secrets = Mask(applied.Set, secrets)
	// Collect the secret values of the whole render, so that the planner masks them all. The request contains only
	// the selected objects, so the planner would not find the secrets of the others by itself.
	for _, o := range applied.Set.Objects {
		secrets = append(secrets, mask.SecretsOf(o.Unstructured)...)
	}
	for _, h := range applied.Set.Hooks {
		secrets = append(secrets, mask.SecretsOf(h.Unstructured)...)
	}
	secrets = append(secrets, applied.Set.Sensitive...)
	d.Request = pv.Request(a, applied, nil, secrets)
	d.Request.Prune, d.Request.ReplaceAllowed = false, false
	d.Request.Set = manifest.Set{Objects: slices.DeleteFunc(slices.Clone(applied.Set.Objects), func(o manifest.Object) bool { return !selected(o.ID()) })}
	d.Request.Previous = slices.DeleteFunc(slices.Clone(d.Inventory), func(o plan.Owned) bool { return !selected(o.ID) })

	d.Plan, err = pv.Planner().Plan(ctx, d.Request)
	if err != nil {
		return nil, err
	}
	d.Changed = slices.DeleteFunc(slices.Clone(d.Plan.Items), func(item plan.Item) bool { return writeVerb(item) == "" })
	d.Skipped = pv.stillSkipped(ctx, d)
	return d, nil
}
