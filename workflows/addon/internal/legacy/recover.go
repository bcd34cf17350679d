package legacy

import (
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/local"
	"example.com/fairlead/workflows/internal/operation"
)

// executeShort starts a claim or a publish.
//
// An overtaken run uses regular activities. Its workflow task may have timed out, and the newer status may be from
// the task that replaced it. Temporal does not schedule the activities of such a task, so it overwrites nothing.
func executeShort[In any](ctx workflow.Context, r *run, name string, in In) workflow.Future {
	if r.state.Version < 5 || r.overtaken {
		return workflow.ExecuteActivity(ctx, name, in)
	}
	return local.Execute(ctx, name, in)
}

// executePublish starts the write of a status.
func (r *run) executePublish(ctx workflow.Context, in wire.AddonPublishInput) workflow.Future {
	ctx = withObjectOptions(ctx, headline(in.Status))
	// A sync request that is sent during a local activity arrives after it, and would approve the new plan although
	// the requester has not seen it (see queueSyncRequest).
	if s := in.Status; s.PlanHash != "" && s.PlanHash != r.state.Stored.PlanHash && s.Phase != wire.AddonSyncing {
		return workflow.ExecuteActivity(ctx, wire.ActivityAddonPublish, in)
	}
	return executeShort(ctx, r, wire.ActivityAddonPublish, in)
}

// merge updates the state from a claim. A status that is ahead of the state was usually published by a workflow task
// that was then lost, so merge also restores what that task did besides.
func (r *run) merge(ctx workflow.Context, claim wire.AddonClaim) error {
	r.claimed = claim
	known := r.state.Stored.Sequence
	r.state.merge(claim)
	r.neverClaimed = false
	if r.state.Version < 5 || r.state.Stored.Sequence == known {
		return nil
	}
	r.overtaken = true
	operation.Overtaken(ctx, r.op, claim.Operation, r.addon.UID)

	r.state.Work.Ran, r.state.Work.Ended = nil, nil // the status has them already
	r.state.Settled = workflow.Now(ctx).Add(settleTimeout)
	return r.index(ctx, r.state.Stored)
}
