package addoncli

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"example.com/fairlead/api/client"
)

// defaultReconcileWait and reconcilePoll are the timeout and interval of waiting for a reconcile.
const defaultReconcileWait, reconcilePoll = 10 * time.Second, 200 * time.Millisecond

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

// awaitNextPlan returns an add-on once the change that waits behind its sync has a plan of its own, or needs none.
// before is the add-on as the command found it.
func (s *syncOptions) awaitNextPlan(ctx context.Context, api *client.Client, before client.AddonDetails, warn func(...any)) (a client.AddonDetails, err error) {
	warn("waiting for the running sync, because the newer change has no plan yet: " + sanitize(before.Message))

	late := fmt.Errorf("nothing was approved, because the running sync of add-on %s did not finish within %s", before.Name, s.timeout)

	ctx, cancel := context.WithTimeoutCause(ctx, s.timeout, late)
	defer cancel()

	for a = before; waitsBehindSync(a); {
		select {
		case <-ctx.Done():
			return a, context.Cause(ctx)
		case <-time.After(s.poll):
		}

		if a, err = api.Addon(ctx, before.Name); err != nil {
			return a, cmp.Or(context.Cause(ctx), err)
		}
	}

	// The sync reports its own result before the newer change is planned, and a commit changes no generation.
	if a.Phase == phaseSynced {
		if err := refresh(ctx, api, a); err != nil {
			return a, err
		}
	}

	a, err = s.awaitReconciled(ctx, api, before.Name, warn)

	// The wait can be long, and the caller has not asked for a change that arrived during it.
	// An edit that was not reconciled may be newer than the revision that the status named.
	isOtherEdit := a.Generation != before.Generation
	isOtherRevision := before.ObservedGeneration >= before.Generation && a.Revision != before.Sync.Next

	if err == nil && (isOtherEdit || isOtherRevision) && awaitsApproval(a) {
		err = fmt.Errorf("nothing was approved, because add-on %s changed during the wait: review its plan with fairlead addon diff %[1]s", a.Name)
	}

	return a, err
}

// waitsBehindSync reports whether a newer change waits for a running sync, whose plan the status therefore still shows.
func waitsBehindSync(a client.AddonDetails) bool {
	if a.Phase != phaseSyncing || a.Sync == nil {
		return false
	}

	// The status names a change only once it is rendered, which can be slow.
	changed := a.Sync.Next != "" || a.ObservedGeneration < a.Generation

	return changed && (a.Plan.Hash == "" || a.Plan.Hash == a.Sync.PlanHash)
}

func namesNextChange(a client.AddonDetails) bool { return waitsBehindSync(a) && a.Sync.Next != "" }
