package addon

import (
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
	"example.com/fairlead/workflows/internal/operation"
)

// shortRun is a little more than the number of events in a first run with one sync.
const shortRun = 25

// Workflow manages one Addon until its finalizer is removed. Each run waits for a signal, reconciles, and
// continues as new.
func Workflow(ctx workflow.Context, in Input) error {
	err := manage(ctx, in)
	operation.ShowClosed(ctx, operation.Facts{"Add-on: " + in.Addon.String()})

	return err
}

func manage(ctx workflow.Context, in Input) error {
	r := newRun(ctx, in)
	if err := r.handleSync(ctx); err != nil {
		return err
	}

	for {
		done, err := r.reconcile(ctx)
		if err := r.reclaim(ctx, err); err != nil {
			return err
		}

		if err := r.awaitRequests(ctx, done); err != nil {
			return err
		}

		// Read the pending signals. The workflow must not block between here and the return: a signal that arrived
		// meanwhile would be unread, and lost when the run ends.
		r.inbox.drain(r)
		r.finishWork()

		switch {
		case done:
			return nil
		case ctx.Err() != nil: // continuing as new would drop the cancellation
			return ctx.Err()
		case r.finished(ctx) && !isShortFirstRun(ctx, in):
			next := r.handOver().Input
			next.Version = Version
			next.Asks = r.requestsToCarry(ctx)

			return workflow.NewContinueAsNewError(ctx, Workflow, next)
		}
	}
}

// run is one run of the Addon's workflow, or of an operation.
type run struct {
	addon wire.AddonRef
	state State
	inbox inbox
	// upgradePoints counts the calls of upgrade that found an old plan version.
	upgradePoints int
	// dirty means that a signal has arrived since the Addon was claimed (read). reclaimLater means that the add-on
	// must be reconciled again once the current work has finished. Only due.go changes them.
	dirty, reclaimLater bool
	// replanned is true once this run has scheduled an extra reconcile after a sync. That reconcile is needed when
	// the sync may have outdated the preview (the computed changes to the cluster), for example by changing CRDs.
	// A run schedules at most one, to avoid a loop.
	replanned bool
	// superseded is true if, since the status was last published, an activity has failed because its input was
	// outdated (wire.FailureSuperseded) or referred to missing data (wire.FailureLost). Only the first such
	// failure is retried without a delay.
	superseded bool
	// overtaken is true once a claim of this run has found a status that was ahead of the state.
	overtaken bool
	// neverClaimed is true until the workflow has read the Addon for the first time.
	neverClaimed bool
	// syncRequests are the sync requests that arrived as signals and are not written to the Addon yet.
	syncRequests []wire.SyncInput
	// fetches counts the sync requests that are reading git.
	fetches int
	// drifted names the objects that differ from what was applied. The heal method restores them.
	drifted []string
	// planDiscarded is true if a heal has outdated a plan of the last decision. defersHeals is then true for the next one.
	planDiscarded, defersHeals bool
	// healthChanged is true if a signal has reported a change in the objects' health, which is not read yet.
	healthChanged bool
	// claimed is the last claim.
	claimed wire.AddonClaim

	// child is set in the Addon's workflow while an operation holds the state. reportedPlan is the plan that the
	// operation's status shows.
	child        *operation.Child[handover, signal]
	reportedPlan string
	// op is set if this run is an operation.
	op *operation.Record
	// interrupted names an operation that ended without a result, until the next claim.
	interrupted *wire.AddonSyncEnd
}

func newRun(ctx workflow.Context, in Input) *run {
	loop.RequireVersion(in.Version, Oldest, Version)

	r := &run{
		addon: in.Addon, inbox: newInbox(ctx), syncRequests: in.Asks, drifted: in.Drifted,
		dirty: in.State == nil || in.Dirty, neverClaimed: in.State == nil,
	}
	if in.State != nil {
		r.state = *in.State
	}

	r.state.Version = in.Version

	return r
}

// reconcile waits for a signal, and does the job that is then due. It reports whether the workflow is done.
func (r *run) reconcile(ctx workflow.Context) (done bool, err error) {
	if err := r.idle(ctx); err != nil || !r.dirty || loop.HistoryFull(ctx) {
		return false, err
	}

	r.upgrade(ctx)

	if err := r.claim(ctx); err != nil {
		return false, err
	}

	j, err := r.nextJob(ctx)

	switch {
	case err != nil, j.Kind == jobWait:
		return false, err
	case j.Kind == jobRelease:
		return r.release(ctx)
	}

	if err := r.runOperations(ctx, j); err != nil || r.dirty || !r.state.uninstalled(r.claimed) {
		return false, err
	}

	return r.release(ctx)
}

// awaitRequests waits until the sync requests in progress are answered. A fetch needs the next reconcile, so only a run
// that must end waits for one.
func (r *run) awaitRequests(ctx workflow.Context, done bool) error {
	return workflow.Await(ctx, func() bool {
		if r.fetches > 0 {
			return !done && !loop.HistoryFull(ctx)
		}

		return workflow.AllHandlersFinished(ctx)
	})
}

// finished reports whether the run should continue as new. A held plan stays in its run, so that the Temporal UI
// shows the wait together with the sync that ends it.
func (r *run) finished(ctx workflow.Context) bool {
	return !r.dirty && !r.healthChanged && r.state.Holds == nil && r.fetches == 0 && r.state.ConfirmAt.IsZero() || loop.HistoryFull(ctx)
}

// isShortFirstRun reports whether a run should also serve the next signal, which is usually the new add-on's health.
// Continuing as new costs a workflow task and two writes to Temporal's visibility store.
func isShortFirstRun(ctx workflow.Context, in Input) bool {
	events := workflow.GetInfo(ctx).GetCurrentHistoryLength() // zero if it is not known

	return in.State == nil && events > 0 && events < shortRun && !loop.HistoryFull(ctx)
}
