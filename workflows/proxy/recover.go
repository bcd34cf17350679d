package proxy

import (
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
	"example.com/fairlead/workflows/internal/operation"
)

// executeShort starts a claim or a publish.
//
// An overtaken run uses regular activities. Its workflow task may have timed out, and the newer status may be from
// the task that replaced it. Temporal does not schedule the activities of such a task, so it overwrites nothing.
func executeShort[In any](ctx workflow.Context, r *run, name string, in In) workflow.Future {
	if r.overtaken {
		return workflow.ExecuteActivity(ctx, name, in)
	}
	return loop.Local(ctx, name, in)
}

// merge updates the state from a claim. A status that is ahead of the state was usually published by a workflow task
// that was then lost, together with its update of the search attributes.
func (r *run) merge(ctx workflow.Context, claim wire.Claim) error {
	r.claimed = claim
	known := r.state.Stored.Sequence
	r.state.merge(claim, workflow.Now(ctx))

	if r.state.Stored.Sequence == known {
		return nil
	}

	r.overtaken = true
	operation.Overtaken(ctx, r.op, claim.Operation, r.proxy.UID)

	return r.index(ctx, r.state.Stored)
}

// noteLostChanges handles the changes to the Proxy since the last known status, if a lost workflow task has already
// published a status for them. Once that status is adopted, the Proxy looks unchanged.
func (s *State) noteLostChanges(c wire.Claim) {
	if s.Stored.Sequence > 0 && c.Stored.Sequence > s.Stored.Sequence {
		// A change of the provider's settings is still visible afterwards. Handling it here would let takeOver
		// restore the failure, and attribute it to the new settings.
		if c.Inputs != s.Stored.ObservedInputs {
			s.noteEdits(c)
		}
		s.noteEndpoint(c)
	}
}
