package legacy

import (
	"errors"
	"fmt"
	"time"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
	"example.com/fairlead/workflows/internal/operation"
)

// reclaimDelay is how long reclaim waits before the Addon is read again.
const reclaimDelay = 10 * time.Second

// shortRun is a little more than the number of events in a first run with one sync.
const shortRun = 25

// Workflow manages one Addon until its finalizer is removed. Each run waits for a signal, reconciles, and
// continues as new.
func Workflow(ctx workflow.Context, in Input) error {
	r := newRun(ctx, in)
	if err := r.handleSync(ctx); err != nil {
		return err
	}
	if in.State != nil {
		r.setDetails(ctx, Step{Kind: Park})
	}
	for {
		done, err := r.awaitAndReconcile(ctx)
		if err != nil {
			return err
		}
		if err := workflow.Await(ctx, func() bool { return workflow.AllHandlersFinished(ctx) }); err != nil {
			return err
		}
		// Read the pending signals. The workflow must not block between here and the return: a signal that arrived
		// meanwhile would be unread, and lost when the run ends.
		r.inbox.drain(r)
		if done {
			return nil
		}
		if err := ctx.Err(); err != nil { // continuing as new would drop the cancellation
			return err
		}

		if r.upgrading || r.finished(ctx) && !isShortFirstRun(ctx, in) {
			return r.continueAsNew(ctx)
		}
	}
}

// run is one run of the workflow.
type run struct {
	addon wire.AddonRef
	state State
	inbox inbox
	// dirty means that the Addon must be claimed (read) again before the next step. reclaimLater means the
	// same, but only after the current steps have finished.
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
	// drifted names the objects that differ from what was applied. The heal method restores them.
	drifted []string
	// health is a change in the objects' health that polling has found, and that is not published yet.
	health *wire.AddonHealth
	// healthChanged is true if a signal has reported a change in the objects' health, which is not read yet.
	healthChanged bool
	// claimed is the last claim.
	claimed wire.AddonClaim
	// parsesSyncs reports whether sync requests are read as in plan version 8.
	parsesSyncs func() bool
	// reaches9 reports whether the run may act as in plan version 9.
	reaches9 func() bool
	// upgrading is true once the run has decided to continue as the successor version. See upgrades.
	upgrading     bool
	upgradePoints int

	// child is set in the object's workflow while an operation holds the state.
	child *operation.Child[Handover, signal]
	// op and outcomeOf are set if this run is an operation, and outcome once that has ended.
	op        *operation.Record
	outcomeOf ending
	outcome   operation.Outcome
	// interrupted names an operation that ended without a result, until the next claim.
	interrupted *wire.AddonSyncEnd
}

func newRun(ctx workflow.Context, in Input) *run {
	loop.RequireVersion(in.Version, Version)

	r := &run{addon: in.Addon, inbox: newInbox(ctx), dirty: in.State == nil || in.Dirty, neverClaimed: in.State == nil, syncRequests: in.Asks}
	if in.State != nil {
		r.state = *in.State
	}
	r.state.Version = max(in.Version, oldestVersion)
	r.drifted = in.Drifted

	// A plan may have been waiting since before the upgrade, in a run of an older version.
	r.parsesSyncs = func() bool {
		return r.state.Version >= 8 || workflow.GetVersion(ctx, "sync-requests", workflow.DefaultVersion, 1) == 1
	}
	r.reaches9 = func() bool {
		return r.state.Version >= 9 || workflow.GetVersion(ctx, "plan-9", workflow.DefaultVersion, 1) == 1
	}

	return r
}

// awaitAndReconcile waits until there is work, and does it. It reports whether the workflow is done.
func (r *run) awaitAndReconcile(ctx workflow.Context) (done bool, err error) {
	if err := r.sleep(ctx); err != nil {
		return false, err
	}

	if r.upgrades(ctx) {
		return false, nil
	}

	// The run may have been idle since before the upgrade.
	if r.op == nil && r.state.Version >= 7 && r.reaches9() {
		r.state.Version = max(r.state.Version, 9)
	}

	if err := r.publishHealth(ctx); err != nil {
		return false, err
	}

	return r.reconcile(ctx)
}

// reconcile claims the Addon and runs steps until none is left. It reports whether the workflow is done.
func (r *run) reconcile(ctx workflow.Context) (done bool, err error) {
	if err := r.heal(ctx); err != nil {
		return false, err
	}

	for r.dirty && !loop.HistoryFull(ctx) {
		r.inbox.drain(r)
		r.dirty, r.reclaimLater = false, false
		if err := r.writeSyncRequests(ctx); err != nil {
			return false, err
		}

		if r.upgrades(ctx) {
			r.dirty = true

			break
		}

		claim, err := r.claim(ctx)
		if err != nil {
			return false, err
		}
		if r.dirty { // the claim failed
			continue
		}
		if err := r.merge(ctx, claim); err != nil {
			return false, err
		}

		r.recordInterruption(ctx)

		if done, err := r.runSteps(ctx); done || err != nil {
			return done, err
		}
		r.dirty = r.dirty || r.reclaimLater
	}
	return false, nil
}

// finished reports whether the run should continue as new. A held plan stays in its run, so that the Temporal UI
// shows the wait together with the sync that ends it.
func (r *run) finished(ctx workflow.Context) bool {
	return !r.dirty && !r.healthChanged && r.state.Holds == nil || loop.HistoryFull(ctx)
}

// isShortFirstRun reports whether a run should also serve the next signal, which is usually the new add-on's health.
// Continuing as new costs a workflow task and two writes to Temporal's visibility store.
func isShortFirstRun(ctx workflow.Context, in Input) bool {
	events := workflow.GetInfo(ctx).GetCurrentHistoryLength() // zero if it is not known

	return in.Version >= 9 && in.State == nil && events > 0 && events < shortRun && !loop.HistoryFull(ctx)
}

// runSteps runs steps until Next returns Park (there is nothing to do for now) or another claim is needed. It
// reports whether the workflow is done.
func (r *run) runSteps(ctx workflow.Context) (done bool, err error) {
	for !r.dirty {
		if loop.HistoryFull(ctx) {
			r.dirty = true // the next run resumes the reconcile
			break
		}

		step := Next(r.state, r.claimed, workflow.Now(ctx))
		if r.operationEnds(ctx, step) {
			return true, nil
		}

		if r.op == nil && r.claimed.Operations && r.state.Version >= 7 && needsOperation(step) {
			if r.upgrades(ctx) {
				r.state.Sync = cloneSync(r.state.Stored.Sync) // the step has not begun
				r.dirty = true

				break
			}

			if err := r.runOperation(ctx, step); err != nil {
				return false, err
			}

			continue
		}

		r.setDetails(ctx, step)
		switch step.Kind {
		case Park:
			if step.Until.IsZero() {
				r.state.Failure = nil // no retry is scheduled
			}
			r.state.Work, r.state.Holds = Work{}, step.Holds
			return false, nil
		case End:
			return true, nil
		}

		if done, err := r.runStep(ctx, step, r.claimed); done || err != nil {
			return done, err
		}
	}
	return false, nil
}

// runStep runs one step. It reports whether the finalizer was removed.
func (r *run) runStep(ctx workflow.Context, step Step, claim wire.AddonClaim) (done bool, err error) {
	switch step.Kind {
	case Begin:
		r.begin(ctx, *step.Sync)
	case Stumble:
		r.countFailedHook(false)
		r.recordFailure(ctx, step.Message, claim)
	case Preview:
		return false, r.preview(ctx, claim)
	case Publish:
		return false, r.publish(ctx, step)
	case Apply:
		return false, r.apply(ctx, step, claim)
	case Hook:
		return false, r.hook(ctx, step, claim)
	case Tidy:
		return false, r.tidy(ctx, step, claim)
	case Verify:
		return false, r.verify(ctx, step, claim)
	case Test:
		return false, r.test(ctx, claim)
	default:
		return r.runDeletionStep(ctx, step, claim)
	}
	return false, nil
}

// runDeletionStep is runStep for the steps that only a deletion has.
func (r *run) runDeletionStep(ctx workflow.Context, step Step, claim wire.AddonClaim) (done bool, err error) {
	switch step.Kind {
	case Eject:
		return false, r.eject(ctx, claim)
	case Remove:
		return false, r.remove(ctx, claim)
	case Release:
		return r.release(ctx, claim)
	}
	return false, nil
}

func (r *run) begin(ctx workflow.Context, sync wire.AddonSync) {
	if sync.ID == "" {
		sync.ID = fmt.Sprintf("%.8s-%d", workflow.GetInfo(ctx).WorkflowExecution.RunID, r.state.Stored.Sequence+1)
	}
	r.state.Sync = &sync
}

// recordFailure records a failed attempt, so that Next backs off or rolls back.
func (r *run) recordFailure(ctx workflow.Context, message string, claim wire.AddonClaim) {
	if r.state.Work.Preview != nil || claim.Deleting { // a failed preview may be that of a newer change
		r.setOperationFailure(message)
	}

	now := workflow.Now(ctx)
	if repeated := r.state.fail(message, claim.Inputs, now); repeated {
		return // the sync history already has this failure
	}
	if r.state.Sync != nil && (r.state.Work.Preview != nil || claim.Deleting) {
		end := r.state.historyEntry(wire.OutcomeFailed, r.state.unfinishedText(message), now)
		r.state.Work.Ended = &end
	}
}

// handleFailure handles an activity's error. If the activity was cancelled or acted on outdated state, it
// schedules a new claim. Any other application error, or a timeout, counts as a failed attempt.
func (r *run) handleFailure(ctx workflow.Context, err error, claim wire.AddonClaim) error {
	var app *temporal.ApplicationError
	var timeout *temporal.TimeoutError
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return err
	case temporal.IsCanceledError(err): // interrupted by a signal
		r.dirty = true
		return nil
	case errors.As(err, &app) && app.Type() != wire.FailureSuperseded && app.Type() != wire.FailureLost:
		r.recordFailure(ctx, app.Message(), claim)
		return nil
	case app == nil && errors.As(err, &timeout):
		// Record a fixed message instead of err's text. That text contains Temporal event IDs, which would make
		// each repeat look like a new failure.
		why := " (" + timeout.TimeoutType().String() + ")"
		r.recordFailure(ctx, "the step timed out or no worker was available"+why, claim)
		r.state.Work.Inconclusive = true
		return nil
	}
	return r.reclaim(ctx, err)
}

// reclaim schedules a new claim if err is not nil. It is for failures that do not count as a failed sync, such
// as an error reading the Addon or writing its status. It returns an error only if the workflow is cancelled.
func (r *run) reclaim(ctx workflow.Context, err error) error {
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		return err
	}
	r.dirty = true
	if kind := loop.FailureType(err); (kind == wire.FailureSuperseded || kind == wire.FailureLost) && !r.superseded {
		r.superseded = true // The first such failure is probably a race, so retry at once. Later ones wait.
		return nil
	}
	workflow.GetLogger(ctx).Warn("activity failed; reading the object again", "error", err)
	return workflow.Sleep(ctx, reclaimDelay)
}
