package addon

import (
	"context"

	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/plan"
	"example.com/fairlead/activities/addon/setstore"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/contested"
	"example.com/fairlead/temporal/wire"
)

// correctedFields returns the fields whose drift a heal or a sync has just corrected. Without an end, it returns
// those that have outdated a waiting plan.
func (a *Activities) correctedFields(ctx context.Context, o *addons.Addon, now *addons.AddonStatus, end *wire.AddonSyncEnd) []wire.AddonField {
	if end == nil {
		return a.outdatingFields(ctx, o, now)
	}

	if end.Outcome != wire.OutcomeSucceeded {
		return nil
	}

	if end.Corrected != nil {
		return *end.Corrected
	}

	// A sync of the applied content corrects drift too. With spec.manualSync, nothing else does.
	sync := endedSync(&o.Status, now, addons.OutcomeSucceeded)
	if sync.Plan == "" || sync.Lifecycle != "" || sync.Hash != o.Status.AppliedHash {
		return nil
	}

	applied, _ := a.Store.Plan(ctx, o.Name, setstore.Digest(sync.Plan)) // an unreadable plan only delays the warning

	return driftedFields(applied.Items)
}

// outdatingFields returns the fields that another writer has changed again between two plans that wait for an approval.
// Nothing corrects them meanwhile, and each such change voids the approval.
func (a *Activities) outdatingFields(ctx context.Context, o *addons.Addon, now *addons.AddonStatus) []wire.AddonField {
	old := &o.Status

	bothWait := old.Phase == addons.PhaseOutOfSync && now.Phase == addons.PhaseOutOfSync && old.Sets != nil && now.Sets != nil
	if !bothWait || old.Sets.Plan == now.Sets.Plan || old.Sets.Plan == "" || now.Sets.Plan == "" {
		return nil
	}

	// An unreadable plan only delays the warning.
	earlier, _ := a.Store.Plan(ctx, o.Name, setstore.Digest(old.Sets.Plan))
	latest, _ := a.Store.Plan(ctx, o.Name, setstore.Digest(now.Sets.Plan))

	before := map[manifest.ID]plan.Item{}
	for _, item := range earlier.Items {
		before[item.ID] = item
	}

	var changed []plan.Item

	for _, item := range latest.Items {
		if was := before[item.ID]; was.DriftValue != "" && was.DriftPointer == item.DriftPointer && was.DriftValue != item.DriftValue {
			changed = append(changed, item)
		}
	}

	return driftedFields(changed)
}

// driftedFields returns the drifted field of each item that is written.
func driftedFields(items []plan.Item) (fields []wire.AddonField) {
	for _, item := range items {
		written := item.Action == plan.Create || item.Action == plan.Update || item.Unmarked
		if written && len(fields) < wire.MaxDrifted {
			fields = append(fields, wire.AddonField{Object: wire.AddonObject(RefOf(item.ID, item.Version)), Pointer: item.DriftPointer, Manager: item.DriftManager})
		}
	}

	return fields
}

// endContests removes the warnings of fields that are no longer contested. The workflow does not carry them, so it may
// have no status to publish.
func (a *Activities) endContests(ctx context.Context, o *addons.Addon) error {
	if !contested.Ended(o, a.Now()) {
		return nil
	}

	o.Status.Warning = contested.OtherWarnings(&o.Status)
	o.Status.Corrections = contested.Current(o, a.Now())
	contested.AddWarning(&o.Status)

	return a.write(ctx, o, addonRef(o))
}
