package proxy

import (
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
	"example.com/fairlead/workflows/internal/operation"
)

// Workflow manages one Proxy until its finalizer is removed. Each run waits for a
// signal, reconciles, and continues as new.
func Workflow(ctx workflow.Context, in Input) error {
	err := manage(ctx, in)
	operation.ShowClosed(ctx, operation.Facts{"Proxy: " + in.Proxy.String()})

	return err
}

func manage(ctx workflow.Context, in Input) error {
	r := newRun(ctx, in)
	if err := r.handleReplace(ctx); err != nil {
		return err
	}
	if in.State != nil { // show the Proxy's status in the Temporal UI while the run is idle
		r.setDetails(ctx, Step{Kind: AwaitSignal})
	}
	for {
		if err := r.sleep(ctx); err != nil {
			return err
		}

		r.state.Version = loop.Upgrade(ctx, r.state.Version, Version)

		done, err := r.reconcile(ctx)
		if err != nil {
			return err
		}
		if err := workflow.Await(ctx, func() bool { return workflow.AllHandlersFinished(ctx) }); err != nil {
			return err
		}
		// Handle the pending signals. Nothing may block between here and the return, because a signal that arrived
		// in the meantime would be lost when the run ends.
		r.inbox.drain(r)
		if done { // the finalizer is removed, so pending signals do not matter
			return nil
		}
		if err := ctx.Err(); err != nil { // continuing as new would drop the cancellation
			return err
		}

		if !r.dirty || loop.HistoryFull(ctx) {
			return workflow.NewContinueAsNewError(ctx, Workflow, Input{Proxy: in.Proxy, Version: Version, State: &r.state, Dirty: r.dirty})
		}
	}
}

// run is one run of the workflow.
type run struct {
	proxy wire.ProxyRef
	state State
	inbox inbox
	// dirty means that the Proxy must be claimed (read) again before the next step.
	dirty bool
	// claimed is the last claim.
	claimed wire.Claim
	// claimedBy is the ID of the run that made the last claim. If the next claim has a different run ID, the
	// workflow was reset in Temporal.
	claimedBy string
	// superseded is true if an activity has failed because the workflow acted on outdated state
	// (wire.FailureSuperseded). A successful status write clears it.
	superseded bool
	// overtaken is true once a claim of this run has found a status that was ahead of the state.
	overtaken bool

	// child is set in the object's workflow while an operation holds the state.
	child *operation.Child[handover, signal]
	// op and outcomeOf are set if this run is an operation, and outcome once that has ended.
	op        *operation.Record
	outcomeOf ending
	outcome   operation.Outcome
	// probeTimer is set once the operation waits for a verdict. It ends or interrupts any wait.
	probeTimer workflow.Future
	// body runs each step.
	body body
}

// body runs one step of a workflow.
type body func(workflow.Context, *run, Step) error

func newRun(ctx workflow.Context, in Input) *run {
	loop.RequireVersion(in.Version, Oldest, Version)

	r := &run{proxy: in.Proxy, inbox: newInbox(ctx), dirty: in.State == nil || in.Dirty}
	r.body = func(ctx workflow.Context, r *run, step Step) error { return r.runStep(ctx, step) }

	if in.State != nil {
		r.state = *in.State
	}

	r.state.Version = in.Version

	return r
}

// sleep waits until a signal requires a reconcile (r.dirty), or until other signals have filled the history.
func (r *run) sleep(ctx workflow.Context) error {
	for !r.dirty && !loop.HistoryFull(ctx) {
		r.inbox.wait(ctx, r)
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return nil
}

// reconcile claims the Proxy and runs steps until none is left. It reports whether the workflow is done.
func (r *run) reconcile(ctx workflow.Context) (done bool, err error) {
	for r.dirty && !loop.HistoryFull(ctx) {
		r.inbox.drain(r)
		r.dirty = false
		claim, err := r.claim(ctx)
		if err != nil {
			return false, err
		}
		if r.claimedBy != "" && claim.Run != r.claimedBy { // After a reset, the original run's activities may still be running.
			r.state.loseAttempts(workflow.Now(ctx))
		}
		r.claimedBy = claim.Run
		if err := r.merge(ctx, claim); err != nil {
			return false, err
		}

		if done, err := r.runSteps(ctx); done || err != nil {
			return done, err
		}
	}
	return false, nil
}

// runSteps runs steps until Next returns AwaitSignal or a signal requires a new claim. It reports whether the workflow
// is done.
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

		if op, due := dueOperation(&r.state, r.proxy, r.claimed, step, workflow.Now(ctx)); due && r.op == nil {
			if err := r.runOperation(ctx, op); err != nil {
				return false, err
			}

			r.inbox.drain(r)

			continue
		}

		if step.Kind == AwaitSignal && r.state.Operations.Probe != nil {
			step = Step{Kind: AwaitProbe, Entry: r.state.Operations.Probe.Instance}
		}

		r.setDetails(ctx, step)
		switch step.Kind {
		case AwaitSignal:
			r.state.Drain = nil
			r.state.Operations = operations{Count: r.state.Operations.Count}

			return false, nil
		case End:
			return true, nil
		}

		if err := r.body(ctx, r, step); err != nil {
			return false, err
		}

		if step.Kind == RemoveFinalizer && !r.dirty {
			return true, nil
		}

		r.inbox.drain(r)
		r.dirty = r.dirty || step.Deadline && !step.Until.After(workflow.Now(ctx))
	}
	return false, nil
}

// runStep is the body of the Proxy's workflow. An operation passes it the steps that its own body does not name. Only
// those bodies create, delete or disown an instance.
func (r *run) runStep(ctx workflow.Context, step Step) error {
	switch step.Kind {
	case AddEntry:
		return r.record(step)
	case RemoveEntry:
		r.state.drop(step.Entry, workflow.Now(ctx))
	case Publish:
		return r.publish(ctx, step)
	case AwaitTurn:
		return r.awaitTurn(ctx, step)
	case Drain:
		return r.drain(ctx, step)
	case AwaitTime:
		return r.sleepUntil(ctx, step.Until, "wait before creating or replacing the instance")
	case AwaitProbe:
		r.inbox.wait(ctx, r)

		return ctx.Err()
	case Count:
		return r.countBans(ctx)
	case RequestReplacement:
		return r.requestNewAddress(ctx, step)
	case RemoveFinalizer:
		return r.release(ctx)
	case Get:
		return r.get(ctx, step)
	case AwaitInstance:
		return r.waitUntilRunning(ctx, step)
	default:
		panic("the step " + string(step.Kind) + " is due outside the operation that runs it")
	}

	return nil
}

func (r *run) claim(ctx workflow.Context) (wire.Claim, error) {
	var claim wire.Claim
	err := executeShort(withObjectOptions(ctx, "read "+r.proxy.String()), r, wire.ActivityClaim, r.proxy).Get(ctx, &claim)
	return claim, r.reclaim(ctx, err)
}

func (r *run) publish(ctx workflow.Context, s Step) error {
	in := wire.PublishInput{Proxy: r.proxy, Status: s.Status}
	r.state.Sent = &s.Status
	wait, cancel := workflow.WithCancel(ctx)
	future := executeShort(withObjectOptions(wait, headline(s.Status)), r, wire.ActivityPublish, in)
	// Cancel the write if a signal requires a new claim. Otherwise a write that keeps failing would block the
	// Proxy's deletion.
	r.awaitOrCancel(wait, future, cancel)
	err := future.Get(wait, nil)
	switch {
	case temporal.IsCanceledError(err):
		return ctx.Err()
	case loop.FailureType(err) == wire.FailurePermanent:
		return r.statusRejected(ctx, s.Status, err)
	case err != nil:
		return r.reclaim(ctx, err)
	}
	r.state.Stored, r.state.Refused, r.state.Sent = s.Status, nil, nil
	r.superseded = false
	return r.index(ctx, s.Status)
}

// statusRejected handles a status that the API server permanently rejected. It waits and then restarts the
// reconcile, because an instance must not be created before its ledger entry is published.
//
// A Proxy that is being deleted skips the wait and the restart, so that its deletion can proceed. It does not skip
// them if the same status is rejected twice in a row.
func (r *run) statusRejected(ctx workflow.Context, status wire.ProxyStatus, err error) error {
	workflow.GetLogger(ctx).Error("the API server rejected the status", "error", err)
	repeated := r.state.Refused != nil && equal(*r.state.Refused, status)
	r.state.Refused = &status
	if !repeated && status.Phase == wire.PhaseDeleting {
		return nil
	}
	err = r.sleepUntil(ctx, workflow.Now(ctx).Add(rejectedDelay), "wait before retrying the status update")
	r.dirty = true
	return err
}

func (r *run) release(ctx workflow.Context) error {
	in := wire.ReleaseInput{ProxyRef: r.proxy}
	for _, left := range r.state.Ledger {
		in.Left = append(in.Left, wire.Abandoned{Entry: left.Entry, Marked: left.Marked || !left.Disowned})
	}
	// The starter signals when the finalizer is gone. That signal would fail the workflow task of a local activity.
	err := workflow.ExecuteActivity(withObjectOptions(ctx, "remove the finalizer of "+r.proxy.String()), wire.ActivityRelease, in).Get(ctx, nil)
	return r.reclaim(ctx, err)
}

// reclaim handles an activity's error by marking the Proxy to be read (claimed) again. It does nothing if err is
// nil. It returns an error only if the workflow is cancelled.
func (r *run) reclaim(ctx workflow.Context, err error) error {
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		return err
	}
	r.dirty = true
	if loop.FailureType(err) == wire.FailureSuperseded && !r.superseded {
		r.superseded = true // The first conflict is probably a race, so retry at once. A repeated one backs off.
		return nil
	}
	workflow.GetLogger(ctx).Warn("activity failed; reading the object again", "error", err)
	return workflow.Sleep(ctx, retryDelay)
}
