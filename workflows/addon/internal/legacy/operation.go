package legacy

import (
	"cmp"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
	"example.com/fairlead/workflows/internal/operation"
)

// Handover is the part of a run that passes to an operation and back. The type run describes the fields.
type Handover struct {
	// Input is what would also pass to the next run.
	Input
	Claim         wire.AddonClaim `json:"claim"`
	ReclaimLater  bool            `json:"reclaimLater,omitempty"`
	Replanned     bool            `json:"replanned,omitempty"`
	Superseded    bool            `json:"superseded,omitempty"`
	HealthChanged bool            `json:"healthChanged,omitempty"`
}

// ending returns how an operation ends before the next step, or the zero value if it runs that step. It is pure.
type ending func(op *operation.Record, s *State, c wire.AddonClaim, next Step) operation.Outcome

// Operation is SyncAddon, RollBackAddon or UninstallAddon, whichever its input names.
func Operation(ctx workflow.Context, in operation.Handover[Handover]) (operation.Handover[Handover], error) {
	return operate(ctx, in, map[string]ending{
		wire.WorkflowAddonSync:      outcomeOfSync,
		wire.WorkflowAddonRollback:  outcomeOfRollback,
		wire.WorkflowAddonUninstall: outcomeOfUninstall,
	}[in.Type])
}

// operate runs the loop of Workflow until the operation ends. Workflow starts operations if the claim has Operations set.
func operate(ctx workflow.Context, in operation.Handover[Handover], outcomeOf ending) (operation.Handover[Handover], error) {
	r := newRun(ctx, in.Run.Input)
	r.op = &in.Record
	r.outcomeOf = outcomeOf
	r.takeOver(in.Run)

	r.announce(ctx)

	done, err := r.runSteps(ctx)
	for !done && err == nil && !loop.HistoryFull(ctx) {
		r.dirty = r.dirty || r.reclaimLater
		done, err = r.awaitAndReconcile(ctx)
	}

	if err != nil && ctx.Err() == nil {
		return in, err
	}

	r.inbox.drain(r)
	r.dirty = r.dirty || !done // a continued run starts with a claim
	in.Run = r.handOver()

	return operation.Close(ctx, r.addon, in, r.outcome)
}

// announce makes status.operation name an operation that starts with no new status, such as a run of the tests.
func (r *run) announce(ctx workflow.Context) {
	if r.state.Version < 9 || r.dirty || Next(r.state, r.claimed, workflow.Now(ctx)).Kind == Publish {
		return
	}

	step := Step{Status: r.state.Stored}
	step.Status.Sequence++
	step.Status.Sync = cloneSync(r.state.Sync)
	_ = r.publish(ctx, step) // its only error is a cancellation, which the next step returns too
}

// runOperation runs the given step, and those that follow it, in a child workflow.
func (r *run) runOperation(ctx workflow.Context, first Step) error {
	op := newOperation(&r.state, r.addon, r.claimed, first)
	r.state.Operations = max(r.state.Operations, wire.OperationNumber(r.claimed.Operation)) + 1
	id := wire.OperationID(wire.AddonID(r.addon), op.Type, r.state.Operations)

	child := &operation.Child[Handover, signal]{
		ID:     id,
		Legacy: r.state.Version < 9,
		Listen: func(s workflow.Selector) { r.inbox.add(s, r) },
		Show:   func(p operation.Progress) { _ = upsert(ctx, p) }, // the attributes are valid
		Brief:  isBrief(&r.state, r.claimed),
		AfterEvent: func() {
			if len(r.syncRequests) > 0 && r.writeSyncRequests(ctx) == nil {
				r.onSignal(signal{})
			}
		},
	}

	r.child = child
	out := child.Execute(ctx, operation.Handover[Handover]{Record: op, Run: r.handOver()})

	// An update without a hash must be written before the next plan is published (see requestedPlan).
	if err := workflow.Await(ctx, func() bool { return workflow.AllHandlersFinished(ctx) }); err != nil || ctx.Err() != nil {
		return ctx.Err()
	}

	r.child = nil
	r.dirty = true

	switch {
	case out != nil:
		r.takeOver(out.Run)
		r.state.recordOperation(id, out.Record)
	case child.Interrupted != "":
		r.interrupted = &wire.AddonSyncEnd{Operation: id, Outcome: wire.OutcomeStopped, Message: child.Interrupted}

		if child.Failed {
			r.interrupted.Outcome = wire.OutcomeFailed
		}
	}

	for _, s := range child.Signals {
		r.onSignal(s)
	}

	return r.index(ctx, r.state.Stored)
}

// operationEnds reports whether this run is an operation that ends before the given step.
func (r *run) operationEnds(ctx workflow.Context, next Step) bool {
	if r.op == nil {
		return false
	}

	r.outcome = r.outcomeOf(r.op, &r.state, r.claimed, next)
	if r.outcome.Status == "" && reportsBefore(&r.state, next) {
		r.op.Report(ctx, progressOf(r.state.Stored))
	}

	return r.outcome.Status != ""
}

// setOperationFailure records the result of an attempt of the current operation, if any. "" is a success.
func (r *run) setOperationFailure(message string) {
	if r.op != nil {
		r.op.Failure = clip(message)
		r.op.Retry = r.op.Retry && message != ""
	}
}

// recordOperation notes how an operation has ended.
func (s *State) recordOperation(id string, op operation.Record) {
	s.FailedSubject = ""
	if op.Failure != "" {
		s.FailedSubject = op.Subject
	}

	if end := s.Work.Ended; end != nil { // the parent publishes this entry
		end.Operation = cmp.Or(end.Operation, id)
	}
}

// recordInterruption reports an operation that ended without a result, once a claim has shown how far it got.
// The desired state is unchanged, so the work resumes after the first retry delay. That leaves time to suspend the add-on.
func (r *run) recordInterruption(ctx workflow.Context) {
	interrupted := r.interrupted
	r.interrupted = nil

	unfinished := r.state.Sync != nil || r.state.Stored.Tests.Result == wire.TestsPending
	if interrupted == nil || (!unfinished && interrupted.Outcome == wire.OutcomeStopped) {
		return
	}

	end := r.state.historyEntry(interrupted.Outcome, interrupted.Message, workflow.Now(ctx))
	end.Revision = r.state.Stored.Revision
	end.Operation = interrupted.Operation
	r.state.Work.Ended = &end

	remedy := "to stop it: kubectl annotate addon " + r.addon.Name + " rendimiento.ai/paused=true"
	if r.claimed.Deleting {
		remedy = cancelUninstallHint(r.addon)
	}

	r.state.Failure = nil
	r.state.FailedSubject = ""
	r.state.fail(interrupted.Message+"; the work resumes in a minute; "+remedy, r.claimed.Inputs, workflow.Now(ctx))
}

func (r *run) handOver() Handover {
	return Handover{
		Input: Input{Addon: r.addon, Version: r.state.Version, State: &r.state, Dirty: r.dirty, Asks: r.syncRequests, Drifted: r.drifted},
		Claim: r.claimed, ReclaimLater: r.reclaimLater, Replanned: r.replanned, Superseded: r.superseded, HealthChanged: r.healthChanged,
	}
}

func (r *run) takeOver(h Handover) {
	r.state = *h.State
	r.dirty = h.Dirty
	r.syncRequests = h.Asks
	r.drifted = h.Drifted
	r.claimed = h.Claim
	r.reclaimLater = h.ReclaimLater
	r.replanned = h.Replanned
	r.superseded = h.Superseded
	r.healthChanged = h.HealthChanged
}
