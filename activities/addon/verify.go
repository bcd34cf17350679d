package addon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"

	"example.com/fairlead/activities/addon/health"
	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/plan"
	"example.com/fairlead/activities/addon/setstore"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/workload"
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
// once the deadline has passed, and the rollout has stalled.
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
	var state addons.Health

	stalled := false
	unhealthyAt := a.Now()
	err = wait.PollUntilContextCancel(ctx, verifyEvery, true, func(ctx context.Context) (done bool, err error) {
		state, err = a.Look.Health(ctx, inventory, secrets)
		if err != nil {
			return false, err
		}
		report(string(state.Status) + " " + state.Message)

		if state.Status == addons.HealthHealthy {
			return !hasWorkloads(inventory) || a.Now().Sub(unhealthyAt) >= stableFor, nil
		}
		unhealthyAt = a.Now()
		if unhealthyAt.Before(in.Deadline) {
			return false, nil
		}

		// A rollout that has just finished no longer advances either, so the next poll confirms the verdict.
		stalledBefore := stalled
		stalled, err = a.hasStalled(ctx, inventory, in.Deadline, o.Spec.RollbackAfter())

		return stalled && stalledBefore, safeError(secrets, err)
	})
	// A freeze would delay the rollback, and the release may recover meanwhile. The check is repeated afterwards.
	if err == nil && state.Status != addons.HealthHealthy {
		err = a.refuseIfFrozen(ctx, o)
	}

	return healthOf(state), err
}

// hasStalled reports whether no unfinished rollout has advanced within timeout. If only a pod that failed before the
// upgrade is in the way, it returns an error instead, so that the sync is retried and not rolled back.
func (a *Activities) hasStalled(ctx context.Context, inventory kept.Inventory, deadline time.Time, timeout time.Duration) (bool, error) {
	var (
		blocked string
		failing bool
	)

	for _, o := range inventory {
		if o.ID.Group != "apps" || o.Leftover {
			continue
		}

		live, all, err := workload.Read(ctx, a.Look.Cluster.Client, o.ID.Kind, o.ID.Namespace, o.ID.Name)
		if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
			continue
		} else if err != nil {
			return false, err
		}

		pods := workload.Count(live, all, a.Now())
		if a.Now().Sub(pods.Progress) < timeout && isRollingOut(live) {
			return false, nil
		}

		failing = failing || len(pods.Current[workload.Failing]) > 0

		if pods.Blocked != "" && pods.BlockedSince.Before(deadline.Add(-timeout)) {
			blocked = fmt.Sprintf("%s: %s", o.ID, pods.Blocked)
		}
	}

	if blocked != "" && !failing {
		return false, permanent{errors.New(blocked)}
	}

	return true, nil
}

func isRollingOut(live *unstructured.Unstructured) bool {
	return health.Judge(live).Status == addons.HealthProgressing
}

func hasWorkloads(inventory kept.Inventory) bool {
	return slices.ContainsFunc(inventory, func(o plan.Owned) bool { return o.ID.Group == "apps" || o.ID.Kind == "Pod" })
}
