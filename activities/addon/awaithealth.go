package addon

import (
	"cmp"
	"context"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon/health"
	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/look"
	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/mask"
	"example.com/fairlead/activities/addon/setstore"
	"example.com/fairlead/activities/outcome"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// messageAfter is the time after a sync from which a new health message is reported even if the health status
// is unchanged.
const messageAfter = 15 * time.Second

// AwaitHealth checks the applied objects once. It returns their health if that differs from the
// published one, and otherwise an *outcome.NotYet whose delay grows with the age of the sync.
func (a *Activities) AwaitHealth(ctx context.Context, in wire.AddonSettleInput) (wire.AddonHealth, error) {
	o, err := a.polled(ctx, in)
	if err != nil {
		return wire.AddonHealth{}, err
	}
	inventory, err := a.Look.Inventory(ctx, o.Name, setstore.Digest(in.Inventory))
	if err != nil {
		return wire.AddonHealth{}, classify(err)
	}
	since := a.Now().Sub(cmp.Or(o.Status.LastSynced, &o.CreationTimestamp).Time)
	unchanged := &outcome.NotYet{After: min(max(since, time.Second), time.Minute), What: o.Name + " is still " + in.Told.Status}
	if since < messageAfter && a.hasStatus(ctx, inventory, in.Told.Status) {
		return wire.AddonHealth{}, unchanged
	}
	// The first attempt runs right after a status write, so it ignores a change of the message alone.
	withMessage := since >= messageAfter && attempt(ctx) > 1
	now, changed, err := a.healthChange(ctx, o, inventory, func(now wire.AddonHealth) bool {
		return now.Status != in.Told.Status || withMessage && now.Message != in.Told.Message
	})
	if err == nil && !changed {
		return wire.AddonHealth{}, unchanged
	}
	return now, err
}

// polled returns the cached Addon if it shows the sync that the poll follows, or else the live one.
func (a *Activities) polled(ctx context.Context, in wire.AddonSettleInput) (*addons.Addon, error) {
	o := &addons.Addon{}
	err := a.Look.Neighbours.Cache.Get(ctx, client.ObjectKey{Name: in.Addon.Name}, o)
	if err == nil && string(o.UID) == in.Addon.UID && look.Settled(o) && o.Status.Sets.Inventory == in.Inventory && a.justSynced(o) {
		return o, nil
	}
	return a.getActive(ctx, in.Addon)
}

func (a *Activities) justSynced(o *addons.Addon) bool {
	return o.Status.LastSynced != nil && a.Now().Sub(o.Status.LastSynced.Time) < messageAfter
}

// hasStatus is the cheap check of a rollout. It returns false on an error, which the full check reports.
func (a *Activities) hasStatus(ctx context.Context, inventory kept.Inventory, status string) bool {
	now, err := a.Look.Progress(ctx, inventory)
	return err == nil && string(now) == status
}

// healthChange returns the masked health and whether differs is true for it. It reads the secrets to mask only
// if the unmasked health differs.
func (a *Activities) healthChange(ctx context.Context, o *addons.Addon, inventory kept.Inventory, differs func(wire.AddonHealth) bool) (now wire.AddonHealth, changed bool, err error) {
	raw, err := a.Look.RawHealth(ctx, inventory)
	if err != nil {
		return now, false, a.masked(ctx, o, err)
	}
	if !differs(healthOf(health.Brief(raw, mask.Mask{}.Leaf))) {
		return now, false, nil
	}
	secrets, err := a.secretsOf(ctx, o)
	if err != nil {
		return now, false, err
	}
	now = healthOf(health.Brief(raw, secrets.Leaf))
	return now, differs(now), nil
}

// secretsOf returns the mask for an add-on's values and applied render. With outcome.ErrLost,
// the mask covers only the values.
func (a *Activities) secretsOf(ctx context.Context, o *addons.Addon) (mask.Mask, error) {
	values, err := a.Look.Sources.Secrets(ctx, o)
	if err != nil || o.Status.Sets == nil || o.Status.Sets.Render == "" {
		return look.Mask(manifest.Set{}, values), err
	}
	applied, err := a.Store.Render(ctx, o.Name, setstore.Digest(o.Status.Sets.Render))
	return look.Mask(applied.Set, values), classifyLost(err)
}

// masked returns err without the add-on's secrets, or the error from reading them.
func (a *Activities) masked(ctx context.Context, o *addons.Addon, err error) error {
	secrets, readErr := a.secretsOf(ctx, o)
	if readErr != nil {
		return readErr
	}
	return safeError(secrets, err)
}
