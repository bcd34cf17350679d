package addon

import (
	"context"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/plan"
	"example.com/fairlead/activities/addon/setstore"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/temporal/wire"
)

const (
	verifyEvery = time.Second
	// stableFor is how long workloads must stay healthy for an upgrade to pass. A single check is not enough,
	// because a crashing container without a readiness probe is ready between its crashes.
	stableFor = 15 * time.Second
)

// VerifyUpgrade waits until the objects are healthy, and returns their health. If they include workloads, they
// must stay healthy for stableFor, even if that extends past in.Deadline. An unhealthy result is returned only
// once the deadline has passed.
func (a *Activities) VerifyUpgrade(ctx context.Context, in wire.AddonVerifyInput) (wire.AddonHealth, error) {
	report, stop := startHeartbeat(ctx)
	defer stop()
	o, err := a.getActive(ctx, in.Addon)
	if err != nil {
		return wire.AddonHealth{}, err
	}
	ctx = account.With(ctx, o)
	inventory, err := a.Look.Inventory(ctx, o.Name, setstore.Digest(in.Inventory))
	if err != nil {
		return wire.AddonHealth{}, classify(err)
	}
	secrets, err := a.secretsOf(ctx, o)
	if err != nil {
		return wire.AddonHealth{}, err
	}
	var health addons.Health
	unhealthyAt := a.Now()
	err = wait.PollUntilContextCancel(ctx, verifyEvery, true, func(ctx context.Context) (done bool, err error) {
		if health, err = a.Look.Health(ctx, inventory, secrets); err != nil {
			return false, err
		}
		report(string(health.Status) + " " + health.Message)
		if health.Status == addons.HealthHealthy {
			return !hasWorkloads(inventory) || a.Now().Sub(unhealthyAt) >= stableFor, nil
		}
		unhealthyAt = a.Now()
		return !unhealthyAt.Before(in.Deadline), nil
	})
	// A freeze would delay the rollback, and the release may recover meanwhile. The check is repeated afterwards.
	if err == nil && health.Status != addons.HealthHealthy {
		err = a.refuseIfFrozen(ctx, o)
	}
	return healthOf(health), err
}

func hasWorkloads(inventory kept.Inventory) bool {
	return slices.ContainsFunc(inventory, func(o plan.Owned) bool { return o.ID.Group == "apps" || o.ID.Kind == "Pod" })
}
