package look

import (
	"context"
	"slices"

	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/mask"
	"example.com/fairlead/activities/addon/plan"
	"example.com/fairlead/activities/addon/setstore"
	"example.com/fairlead/activities/addon/source"
	addons "example.com/fairlead/api/addons/v1alpha1"
)

// Drift compares some objects of the applied render with the cluster.
type Drift struct {
	// Request and Plan cover only those objects, and prune nothing.
	Request plan.Request
	Plan    *plan.Plan
	// Changed are the items that need a write.
	Changed []plan.Item
	// Inventory is the add-on's whole inventory.
	Inventory kept.Inventory
	Revision  string
	Secrets   mask.Mask
	// Followed replaces the applied render if it is not nil. See FollowDrift.
	Followed *kept.Render

	applied kept.Render
}

// Settled reports whether the last sync of a completed and its render is still the desired
// state of the cluster.
func Settled(a *addons.Addon) bool {
	s := &a.Status
	return s.Adopted && s.Sync == nil && s.Sets != nil && s.Sets.Render != "" && !a.Suspended() && a.DeletionTimestamp.IsZero()
}

// Drift compares the selected objects of a Settled add-on's stored render with the cluster. It
// does not contact the source.
func (l *Looker) Drift(ctx context.Context, a *addons.Addon, selected func(manifest.ID) bool) (*Drift, error) {
	applied, err := l.Store.Render(ctx, a.Name, setstore.Digest(a.Status.Sets.Render))
	if err != nil {
		return nil, err
	}
	return l.drift(ctx, a, applied, selected)
}

// FollowDrift returns d, unless restoring it would revert values that `helm upgrade` preserves.
// It then compares all objects with a render that has those values.
func (l *Looker) FollowDrift(ctx context.Context, a *addons.Addon, d *Drift) (*Drift, error) {
	rendered := source.Rendered{Render: d.applied}
	if moved, err := l.follow(ctx, a, &rendered, d.Plan); !moved {
		return d, err
	}
	d, err := l.drift(ctx, a, rendered.Render, func(manifest.ID) bool { return true })
	if err == nil {
		d.Followed = &rendered.Render
	}
	return d, err
}

func (l *Looker) drift(ctx context.Context, a *addons.Addon, applied kept.Render, selected func(manifest.ID) bool) (_ *Drift, err error) {
	d := &Drift{Revision: applied.Revision, applied: applied}
	if d.Inventory, err = l.Inventory(ctx, a.Name, setstore.Digest(a.Status.Sets.Inventory)); err != nil {
		return nil, err
	}
	secrets, err := l.Sources.Secrets(ctx, a)
	if err != nil {
		return nil, err
	}
	d.Secrets = Mask(applied.Set, secrets)
	for _, o := range applied.Set.Objects { // the request covers only some objects, so collect the secrets of all
		secrets = append(secrets, mask.SecretsOf(o.Unstructured)...)
	}
	for _, h := range applied.Set.Hooks {
		secrets = append(secrets, mask.SecretsOf(h.Unstructured)...)
	}
	secrets = append(secrets, applied.Set.Sensitive...)
	d.Request = l.Request(a, applied, nil, secrets)
	d.Request.Prune, d.Request.ReplaceAllowed = false, false
	d.Request.Set = manifest.Set{Objects: slices.DeleteFunc(slices.Clone(applied.Set.Objects), func(o manifest.Object) bool { return !selected(o.ID()) })}
	d.Request.Previous = slices.DeleteFunc(slices.Clone(d.Inventory), func(o plan.Owned) bool { return !selected(o.ID) })
	if d.Plan, err = l.Planner().Plan(ctx, d.Request); err != nil {
		return nil, err
	}
	d.Changed = slices.DeleteFunc(slices.Clone(d.Plan.Items), func(item plan.Item) bool { return writeVerb(item) == "" })
	return d, nil
}
