package addoncli

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/text"
)

// defaultReconcileWait and reconcilePoll are the timeout and interval of waiting for a reconcile.
const defaultReconcileWait, reconcilePoll = 10 * time.Second, 200 * time.Millisecond

// defaultSyncTimeout limits the wait for a sync.
const defaultSyncTimeout = 30 * time.Minute

// awaitReconciled returns an add-on once its last edit is reconciled, or waits behind a sync. On timeout, it calls warn
// and returns the outdated status.
func (c commands) awaitReconciled(ctx context.Context, api *client.Client, name string, warn func(...any)) (client.AddonDetails, error) {
	timeout := time.NewTimer(c.reconcileWait)
	defer timeout.Stop()
	tick := time.NewTicker(min(c.poll, reconcilePoll))
	defer tick.Stop()
	for {
		a, err := api.Addon(ctx, name)
		if err != nil || a.Deleting || a.ObservedGeneration >= a.Generation || namesNextChange(a) {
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

// awaitNextPlan waits until the change that waits behind a sync has a plan of its own, or needs none. before is the
// add-on as the command found it. content identifies the change that waited then, or is empty if no status showed that.
func (c commands) awaitNextPlan(ctx context.Context, api *client.Client, before client.AddonDetails, limit time.Duration, warn func(...any)) (a client.AddonDetails, content string, err error) {
	warn("waiting for the running sync, because the newer change has no plan yet: " + text.Printable(before.Message))

	began := time.Now()
	late := fmt.Errorf("the running sync of add-on %s did not finish within %s", before.Name, limit)

	ctx, cancel := context.WithTimeoutCause(ctx, limit, late)
	defer cancel()

	for a = before; waitsBehindSync(a); {
		switch {
		case !namesNextChange(a):
		case a.Sync.NextHash != "":
			content = cmp.Or(content, a.Sync.NextHash)
		case time.Since(began) >= c.reconcileWait: // a fix in valuesFrom or git needs a moment to show
			return a, "", fmt.Errorf("add-on %s is %s", a.Name, describePhase(a.Addon))
		}

		select {
		case <-ctx.Done():
			return a, "", context.Cause(ctx)
		case <-time.After(c.poll):
		}

		if a, err = api.Addon(ctx, before.Name); err != nil {
			return a, "", cmp.Or(context.Cause(ctx), err)
		}
	}

	// The sync reports its own result before the newer change is planned, and a commit changes no generation.
	if a.Phase == phaseSynced {
		if err := refresh(ctx, api, a); err != nil {
			return a, "", err
		}
	}

	a, err = c.awaitReconciled(ctx, api, before.Name, warn)

	return a, content, err
}

// waitsBehindSync reports whether a newer change waits for a running sync, whose plan the status therefore still shows.
func waitsBehindSync(a client.AddonDetails) bool {
	if a.Phase != phaseSyncing || a.Sync == nil {
		return false
	}

	// The status names a change only once it is rendered, which can be slow.
	changed := a.Sync.Next != "" || a.ObservedGeneration < a.Generation

	return changed && !offersPlan(a)
}

// namesNextChange reports whether the change that waits behind a sync includes the last edit.
func namesNextChange(a client.AddonDetails) bool {
	return waitsBehindSync(a) && a.Sync.NextGeneration >= a.Generation
}

// offersPlan reports whether the status shows a plan that no sync has begun to apply.
func offersPlan(a client.AddonDetails) bool {
	return a.Plan.Hash != "" && (a.Sync == nil || a.Sync.PlanHash != a.Plan.Hash)
}
