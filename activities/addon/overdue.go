package addon

import (
	"context"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

// This file makes an automatic rollback wait for a Job or Pod that one of its hooks would delete. The wait is a hold of
// the rollback's plan alone, so a fix is subject only to its own gates.

// hookHold returns the holds of the automatic rollback of o, apart from a freeze.
func (a *Activities) hookHold(ctx context.Context, o *addons.Addon) (wire.AddonHolds, error) {
	why, err := a.Previewer.AwaitedHook(ctx, o, o.Status.Sync != nil && o.Status.Sync.Writing)
	if why == "" {
		return wire.AddonHolds{}, err
	}

	return wire.AddonHolds{Addon: Ref(o), Schedule: wire.AddonHold{Reason: string(addons.HoldHook), Message: why}}, nil
}

// compareHookHold is compareHolds for that wait. A migration may run for hours, so the checks become less frequent.
func (a *Activities) compareHookHold(ctx context.Context, o *addons.Addon, was wire.AddonHolds, since time.Time) (wire.AddonHolds, error) {
	now, err := a.hookHold(ctx, o)
	if err != nil || now != was {
		return now, err
	}

	return now, &outcome.NotYet{After: min(max(time.Since(since)/20, hookPoll), maxHoldPoll), What: now.Schedule.Message}
}
