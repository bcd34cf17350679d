package addoncli

import (
	"context"
	"time"

	"example.com/fairlead/api/client"
)

// defaultReconcileWait and reconcilePoll are the timeout and interval of waiting for a reconcile.
const defaultReconcileWait, reconcilePoll = 10 * time.Second, 200 * time.Millisecond

// awaitReconciled returns an add-on once its last edit is reconciled. On timeout, it calls warn and returns the
// outdated status.
func (c commands) awaitReconciled(ctx context.Context, api *client.Client, name string, warn func(...any)) (client.AddonDetails, error) {
	timeout := time.NewTimer(c.reconcileWait)
	defer timeout.Stop()
	tick := time.NewTicker(min(c.poll, reconcilePoll))
	defer tick.Stop()
	for {
		a, err := api.Addon(ctx, name)
		if err != nil || a.Deleting || a.ObservedGeneration >= a.Generation {
			return a, err
		}
		select {
		case <-ctx.Done():
			return a, context.Cause(ctx)
		case <-timeout.C:
			warn("add-on " + name + " has a change that is not reconciled yet, so this output may be out of date")
			return a, nil
		case <-tick.C:
		}
	}
}
