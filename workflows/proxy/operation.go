package proxy

import (
	"cmp"
	"time"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

// resumeDelay is the pause after a user has canceled or terminated an operation. It lets the status report that. It is
// short, because a half-replaced proxy serves no one.
const resumeDelay = 15 * time.Second

// operations is what a Proxy's workflow knows of its operations.
type operations struct {
	// Count is the number of the last one.
	Count int `json:"count,omitempty"`
	// Unfinished is the last one, if it did not complete and may still be resumed.
	Unfinished *operation.Record `json:"unfinished,omitempty"`
	// Interrupted says why the last one ended without a result. The next starts at ResumeAt.
	Interrupted string    `json:"interrupted,omitempty"`
	ResumeAt    time.Time `json:"resumeAt,omitzero"`
	// Probe is set while the running one waits for the verdict on its new instance.
	Probe *probeWait `json:"probe,omitempty"`
}

// handover is the part of a run that passes to an operation and back.
type handover struct {
	// Input is what would also pass to the next run.
	Input
	Claim      wire.Claim `json:"claim"`
	Turn       turn       `json:"turn,omitzero"`
	Superseded bool       `json:"superseded,omitempty"`
}

// ending returns how an operation ends before the next step, or the zero value if it runs that step. It is pure.
type ending func(op *operation.Record, s *State, c wire.Claim, next Step) operation.Outcome

// operate runs the loop of Workflow until the operation ends, and passes each step to its body.
func operate(ctx workflow.Context, in operation.Handover[handover], outcomeOf ending, body body) (operation.Handover[handover], error) {
	r := newRun(ctx, in.Run.Input)
	r.op = &in.Record
	r.outcomeOf = outcomeOf
	r.body = body
	r.takeOver(in.Run)

	// The parent's claim counts as this run's own. A reset changes the run ID, but not the original one.
	if r.claimed.Run != "" {
		r.claimedBy = cmp.Or(workflow.GetInfo(ctx).OriginalRunID, r.claimed.Run)
	}

	r.announce(ctx)

	done, err := r.runSteps(ctx)
	if !done && err == nil {
		_, err = r.reconcile(ctx)
	}

	if err != nil && ctx.Err() == nil {
		operation.ShowClosed(ctx, in.Facts)

		return in, err
	}

	if in.Type == wire.WorkflowProxyDelete && r.outcome.Status == operation.Completed {
		r.outcome.Message += r.endedLeases(ctx)
	}

	r.inbox.drain(r)
	in.Run = r.handOver()

	return operation.Close(ctx, r.proxy, in, r.outcome)
}

// announce makes status.operation name an operation that starts with no new status, such as a retry.
func (r *run) announce(ctx workflow.Context) {
	if r.dirty || r.state.Refused != nil || isBookkeeping(Next(r.state, r.claimed, workflow.Now(ctx))) {
		return
	}

	step := Step{Status: r.state.Stored}
	step.Status.Sequence++
	_ = r.publish(ctx, step) // its only error is a cancellation, which the next step returns too
}

// runOperation runs the next steps in a child workflow.
func (r *run) runOperation(ctx workflow.Context, op operation.Record) error {
	number := max(r.state.Operations.Count, wire.OperationNumber(r.claimed.Operation)) + 1
	r.state.Operations = operations{Count: number}
	id := wire.OperationID(wire.ProxyID(r.proxy), op.Type, number)

	child := &operation.Child[handover, signal]{
		ID:         id,
		Attributes: []temporal.SearchAttributeUpdate{wire.KeyProvider.ValueSet(op.Reported.Provider), wire.KeyReason.ValueSet(operationReasons[op.Type])},
		Listen:     func(s workflow.Selector) { r.inbox.add(s, r) },
		Show:       func(p operation.Progress) { _ = upsert(ctx, p) }, // the attributes are valid
	}

	r.child = child
	out := child.Execute(ctx, operation.Handover[handover]{Record: op, Run: r.handOver()})
	r.child = nil

	if out == nil {
		// The child may have created or deleted an instance. Start again from the status, as a new workflow does.
		r.state = State{Version: r.state.Version, ClusterID: r.state.ClusterID}
		r.state.Operations = operations{Count: number, Unfinished: &op, Interrupted: child.Interrupted, ResumeAt: workflow.Now(ctx).Add(resumeDelay)}
		r.dirty = true

		return ctx.Err()
	}

	r.takeOver(out.Run)

	if out.Failure != "" {
		op.Failure = out.Failure
		r.state.Operations.Unfinished = &op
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

	r.state.startProbeWait(r.op, r.claimed, next, r.outcomeOf, workflow.Now(ctx))

	if r.state.Operations.Probe != nil {
		return r.probeWaitEnds(ctx, next)
	}

	if !isBookkeeping(next) {
		r.op.Failure = failureOf(&r.state, next)
	}

	r.outcome = r.outcomeOf(r.op, &r.state, r.claimed, next)
	if r.outcome.Status == "" && !isBookkeeping(next) {
		r.op.Report(ctx, progressOf(r.state.Stored))
	}

	return r.outcome.Status != ""
}

func (r *run) handOver() handover {
	in := Input{Proxy: r.proxy, Version: r.state.Version, State: &r.state, Dirty: r.dirty}

	return handover{Input: in, Claim: r.claimed, Turn: r.state.Turn, Superseded: r.superseded}
}

func (r *run) takeOver(h handover) {
	r.state = *h.State
	r.state.Turn = h.Turn
	r.dirty = h.Dirty
	r.claimed = h.Claim
	r.superseded = h.Superseded
}
