package addon

import (
	"cmp"
	"context"
	"time"

	"example.com/fairlead/activities/addon/health"
	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/look"
	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/mask"
	"example.com/fairlead/activities/addon/setstore"
	"example.com/fairlead/activities/outcome"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/temporal/wire"
)

// messageDelay is the period after a sync in which AwaitHealth ignores changes of the health message. Changes
// of the health status are always reported.
const messageDelay = 15 * time.Second

// AwaitHealth checks the health of the applied objects once, and returns it if it differs from the health that
// was last published (in.Told). Otherwise it returns an *outcome.NotYet, so that Temporal retries the activity
// after a delay that grows with the time since the sync. If only the health message differs, that counts as a
// change once messageDelay has passed since the sync.
//
// Only plan versions before 7 poll in this way. Later ones set in.Once after a signal from WatchWaits.
func (a *Activities) AwaitHealth(ctx context.Context, in wire.AddonSettleInput) (wire.AddonHealth, error) {
	o, err := a.getForPoll(ctx, in)
	if err != nil {
		return wire.AddonHealth{}, err
	}
	ctx = account.With(ctx, o)
	inventory, err := a.Look.Inventory(ctx, o.Name, setstore.Digest(in.Inventory))
	if err != nil {
		return wire.AddonHealth{}, classify(err)
	}
	if in.Once {
		now, _, err := a.healthChange(ctx, o, inventory, in.Told, true)
		return now, err
	}
	since := a.Now().Sub(cmp.Or(o.Status.LastSynced, &o.CreationTimestamp).Time)
	unchanged := &outcome.NotYet{After: min(max(since, time.Second), time.Minute), What: o.Name + " is still " + in.Told.Status}
	if since < messageDelay && a.hasHealthStatus(ctx, o, inventory, in.Told) {
		return wire.AddonHealth{}, unchanged
	}
	// Ignore the message on the activity's first attempt. The Addon's status was just written, and a new message
	// alone does not justify another write so soon.
	withMessage := since >= messageDelay && attempt(ctx) > 1
	now, changed, err := a.healthChange(ctx, o, inventory, in.Told, withMessage)
	if err == nil && !changed {
		return wire.AddonHealth{}, unchanged
	}
	return now, err
}

// getForPoll reads the Addon for AwaitHealth. Polls are frequent right after a sync, so it returns the cached
// Addon if the cache already shows that sync as finished. Otherwise it reads from the API server.
func (a *Activities) getForPoll(ctx context.Context, in wire.AddonSettleInput) (*addons.Addon, error) {
	// A single check is not a poll. A stale Addon could make it judge a new release as if it had rolled out.
	if o := a.cached(ctx, in.Addon); !in.Once && o != nil && look.Settled(o) && o.Status.Sets.Inventory == in.Inventory && a.justSynced(o) {
		return o, nil
	}

	return a.getActive(ctx, in.Addon)
}

func (a *Activities) justSynced(o *addons.Addon) bool {
	return o.Status.LastSynced != nil && a.Now().Sub(o.Status.LastSynced.Time) < messageDelay
}

// hasHealthStatus reports whether the objects still have the given health status. It uses Look.Poll, a cheaper
// health check that reads fewer objects. It returns false on an error, so that the caller runs the full check and
// reports the error.
//
// It reads nothing if the watches show no change since the last check. A later poll sees what they have missed.
func (a *Activities) hasHealthStatus(ctx context.Context, o *addons.Addon, inventory kept.Inventory, published wire.AddonHealth) bool {
	key := healthKeyOf(o, inventory, published, a.Drift.version)
	if a.Drift.remembersHealth(key) {
		return true
	}

	now, err := a.Look.Poll(ctx, inventory)
	if err != nil || string(now.Status) != published.Status || now.Advisory != published.Advisory {
		return false
	}
	a.Drift.rememberHealth(key)
	return true
}

// healthChange checks the health of the inventory's objects, and returns it with secrets masked. It returns the
// published health if the status is unchanged, and so is the message or withMessage is false.
//
// Masking requires reading the add-on's secrets. To save those requests, healthChange first compares the unmasked
// health and stops if that shows no change.
func (a *Activities) healthChange(
	ctx context.Context, o *addons.Addon, inventory kept.Inventory, published wire.AddonHealth, withMessage bool,
) (now wire.AddonHealth, changed bool, err error) {
	differs := func(now wire.AddonHealth) bool {
		return now.Status != published.Status || now.Advisory != published.Advisory || now.Pods != published.Pods || withMessage && now.Message != published.Message
	}
	raw, err := a.Look.RawHealth(ctx, inventory)
	if err != nil {
		return now, false, a.maskError(ctx, o, err)
	}
	if !differs(healthOf(health.Brief(raw, mask.Mask{}.Leaf))) {
		return published, false, nil
	}
	secrets, err := a.secretsOf(ctx, o)
	if err != nil {
		return now, false, err
	}
	now = healthOf(health.Brief(raw, secrets.Leaf))
	return now, differs(now), nil
}

// secretsOf returns a mask for the secrets in an add-on's values and in its applied render. If that stored render
// is missing or damaged, it returns outcome.ErrLost together with a mask for the values only.
func (a *Activities) secretsOf(ctx context.Context, o *addons.Addon) (mask.Mask, error) {
	values, err := a.Look.Sources.Secrets(ctx, o)
	if err != nil || o.Status.Sets == nil || o.Status.Sets.Render == "" {
		return look.Mask(manifest.Set{}, values), err
	}
	applied, err := a.Store.Render(ctx, o.Name, setstore.Digest(o.Status.Sets.Render))
	return look.Mask(applied.Set, values), classifyLost(err)
}

// maskError returns err with the add-on's secrets masked. If the secrets cannot be read, it drops err and
// returns the read error.
func (a *Activities) maskError(ctx context.Context, o *addons.Addon, err error) error {
	secrets, readErr := a.secretsOf(ctx, o)
	if readErr != nil {
		return readErr
	}
	return safeError(secrets, err)
}
