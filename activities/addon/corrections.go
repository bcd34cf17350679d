package addon

import (
	"context"

	"example.com/fairlead/activities/addon/plan"
	"example.com/fairlead/activities/addon/setstore"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/contested"
	"example.com/fairlead/temporal/wire"
)

// correctedFields returns the fields whose drift a heal or a sync has just corrected. end may be nil.
func (a *Activities) correctedFields(ctx context.Context, o *addons.Addon, now *addons.AddonStatus, end *wire.AddonSyncEnd) []wire.AddonField {
	if end == nil || end.Outcome != wire.OutcomeSucceeded {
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
