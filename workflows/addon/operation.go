package addon

import (
	"slices"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
	"example.com/fairlead/workflows/internal/operation"
)

// This file is the parent's side of an operation.

// handover is the part of a run that passes to an operation and back. The type run describes the fields.
type handover struct {
	// Job is set in the operation's input. In its result, it is the operation's successor, if that is known.
	Job job `json:"job,omitzero"`
	// Input is what would also pass to the next run.
	Input
	Claim         wire.AddonClaim `json:"claim"`
	ReclaimLater  bool            `json:"reclaimLater,omitempty"`
	Replanned     bool            `json:"replanned,omitempty"`
	Superseded    bool            `json:"superseded,omitempty"`
	HealthChanged bool            `json:"healthChanged,omitempty"`
}

// runOperations runs a job as an operation, and then each successor that an operation has decided on.
func (r *run) runOperations(ctx workflow.Context, j job) (err error) {
	for {
		j, err = r.runOperation(ctx, j)
		if err != nil || j.Kind == jobWait {
			return err
		}

		// The decision is outdated by whatever has arrived since.
		r.inbox.drain(r)
		r.finishWork()

		if r.hasWork() || loop.HistoryFull(ctx) {
			r.outdateClaim()
			return nil
		}
	}
}

// runOperation runs a job as an operation, and takes the state back when that ends. It returns the successor, if any.
func (r *run) runOperation(ctx workflow.Context, j job) (successor job, _ error) {
	s := &r.state
	op := newOperation(s, r.addon, r.claimed, j)

	switch j.Kind {
	case jobApply, jobUninstall:
		if err := r.supersede(ctx, j.Plan, "the next operation: "+op.Summary); err != nil {
			return job{}, err
		}
	case jobUnplanned:
		r.recordStop(ctx, s.Failure.Message)
	}

	// Only this workflow can find out who sent a request.
	if err := r.writeSyncRequests(ctx); err != nil {
		return job{}, err
	}

	s.Operations = max(s.Operations, wire.OperationNumber(r.claimed.Operation)) + 1
	in := operation.Handover[handover]{Record: op, Run: r.handOver()}
	in.Run.Job = j

	return r.runChild(ctx, in)
}

func (r *run) runChild(ctx workflow.Context, in operation.Handover[handover]) (successor job, _ error) {
	id := wire.OperationID(wire.AddonID(r.addon), in.Type, r.state.Operations)
	child := &operation.Child[handover, signal]{
		ID:     id,
		Listen: func(s workflow.Selector) { r.inbox.add(s, r) },
		Brief:  r.state.isBrief(r.claimed, in.Run.Job),
		Show: func(p operation.Progress) {
			r.inbox.drainSyncs(r) // these may have arrived before the plan was shown
			r.reportedPlan = p.Plan
			_ = upsert(ctx, p) // the attributes are valid

			// The operation may wait for its release's health while another plan waits for a signal to this workflow.
			details := append(slices.Clip(in.Facts), "running: "+id).Markdown()
			if p.Plan != "" && p.Plan != in.Reported.Plan {
				details += r.commandFor(ctx, p.Plan, in.Type == wire.WorkflowAddonRollback && p.Phase == wire.AddonOutOfSync)
			}

			workflow.SetCurrentDetails(ctx, details)
		},
		AfterEvent: func() {
			if len(r.syncRequests) > 0 && r.writeSyncRequests(ctx) == nil {
				r.onSignal(signal{})
			}
		},
	}

	r.child = child
	r.reportedPlan = in.Reported.Plan
	out := child.Execute(ctx, in)

	if ctx.Err() != nil {
		return job{}, ctx.Err()
	}

	r.inbox.drainSyncs(r)
	r.child = nil
	r.outdateClaim()

	switch {
	case out != nil:
		out.Run.Asks = r.syncRequests
		r.takeOver(out.Run)
		r.state.FailedSubject = ""
		successor = out.Run.Job

		if out.Failure != "" {
			r.state.FailedSubject = out.Subject
		}
	case child.Failed:
		r.interrupted = &wire.AddonSyncEnd{Operation: child.ID, Outcome: wire.OutcomeFailed, Message: child.Interrupted}
	case child.Interrupted != "":
		r.interrupted = &wire.AddonSyncEnd{Operation: child.ID, Outcome: wire.OutcomeStopped, Message: child.Interrupted}
	}

	for _, s := range child.Signals {
		r.onSignal(s)
	}

	return successor, r.index(ctx, r.state.Stored)
}

func (r *run) handOver() handover {
	return handover{
		Input: Input{Addon: r.addon, Version: r.state.Version, State: &r.state, Dirty: r.dirty, Asks: r.syncRequests, Drifted: r.drifted},
		Claim: r.claimed, ReclaimLater: r.reclaimLater, Replanned: r.replanned, Superseded: r.superseded, HealthChanged: r.healthChanged,
	}
}

func (r *run) takeOver(h handover) {
	r.state = *h.State
	r.state.Version = h.Version
	r.inheritDue(h)
	r.syncRequests = h.Asks
	r.drifted = h.Drifted
	r.claimed = h.Claim
	r.replanned = h.Replanned
	r.superseded = h.Superseded
	r.healthChanged = h.HealthChanged
}
