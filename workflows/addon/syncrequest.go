package addon

import (
	"cmp"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

// maxRequestField limits the plan hash and the requester's name in a sync request, in bytes.
const maxRequestField = 253

const tooLongMessage = "plan and who must be at most 253 bytes each"

// maxPendingRequests limits the sync requests that wait to be written to the Addon.
const maxPendingRequests = 10

// receiveSyncRequest receives one SignalSync.
func (r *run) receiveSyncRequest(c workflow.ReceiveChannel) {
	var payload wire.SyncPayload

	c.ReceiveAsync(&payload)

	// The queue already has the refusal of a burst. Parsing the rest of it could exceed the workflow task's deadline.
	if len(r.syncRequests) > maxPendingRequests {
		r.noteChange()

		return
	}

	r.queueSyncRequest(wire.ParseSync(payload))
}

// queueSyncRequest queues a sync request. A request without a plan hash gets the hash that the status shows at
// this moment. Filling it in later would be unsafe: by the time the request is written to the Addon, the status
// may show a plan that the requester has not seen.
//
// A refused request is queued too, for its Event. One Event stands for all that exceed maxPendingRequests.
func (r *run) queueSyncRequest(req wire.SyncInput) {
	r.noteChange()
	req = r.withRequestedPlan(req)

	refusal := r.refusalOf(req)
	if len(r.syncRequests) >= maxPendingRequests {
		refusal = "too many requests arrived at once; send it again"
	}

	if refusal == "" {
		r.syncRequests = append(r.syncRequests, r.pinned(req))
	} else {
		r.syncRequests = append(r.syncRequests, wire.SyncInput{Plan: wire.NoPlan, Unknown: req.Unknown, Refusal: refusal})
	}
}

// refusalOf returns why a request approves nothing, or "". A request needs a plan to approve, or a failure to
// retry. The activity decides that if this run does not know the current status.
func (r *run) refusalOf(req wire.SyncInput) string {
	switch {
	case req.Refusal != "":
		return req.Refusal
	case tooLong(req):
		return tooLongMessage
	case req.Plan == "" && r.knowsStatus() && !r.hasFailureToRetry():
		return "no plan is waiting for approval: the add-on is " + cmp.Or(r.state.Stored.Phase, wire.AddonPending)
	}

	return ""
}

func (r *run) knowsStatus() bool { return !r.neverClaimed && r.child == nil }

func (r *run) hasFailureToRetry() bool {
	return r.state.Stored.Tests.Result == wire.TestsFailed || !r.state.Stored.NextTry.IsZero()
}

// pinned keeps a retry from approving a plan that is published before the request is written.
func (r *run) pinned(req wire.SyncInput) wire.SyncInput {
	if req.Plan == "" && !r.neverClaimed {
		req.Plan = wire.NoPlan
	}

	return req
}

// requestsToCarry returns the unwritten requests for the next run. The activity finds those that a reset has repeated in
// the history of its own run, so a run that was reset must refuse them here.
func (r *run) requestsToCarry(ctx workflow.Context) []wire.SyncInput {
	info := workflow.GetInfo(ctx)

	wasReset := info.OriginalRunID != "" && info.OriginalRunID != info.WorkflowExecution.RunID
	if wasReset && len(r.syncRequests) > 0 {
		return []wire.SyncInput{{Plan: wire.NoPlan, Refusal: "the workflow was reset; send the request again"}}
	}

	return r.syncRequests
}

func tooLong(req wire.SyncInput) bool {
	return len(req.Plan) > maxRequestField || len(req.Who) > maxRequestField
}

// withRequestedPlan gives a request without a plan hash the one in the status. That is empty if there is no
// plan, or no status has been read yet.
//
// An operation reports a plan after it has published it. A request that arrives in between names the previous plan,
// and is refused.
func (r *run) withRequestedPlan(req wire.SyncInput) wire.SyncInput {
	if req.Plan != "" {
		return req
	}

	req.Unnamed = true
	req.Plan = r.state.Stored.PlanHash

	if r.child != nil {
		req.Plan = r.reportedPlan
	}

	return req
}

// writeSyncRequests writes the queued requests to the Addon, where they survive this workflow. A signal has
// no reply, so the activity reports a refusal in an Event.
func (r *run) writeSyncRequests(ctx workflow.Context) error {
	for _, req := range r.syncRequests {
		req.Addon = r.addon

		err := workflow.ExecuteActivity(withSyncRequestOptions(ctx), wire.ActivityAddonRequestSync, req).Get(ctx, nil)
		if ctx.Err() != nil {
			return ctx.Err()
		}

		if err != nil {
			workflow.GetLogger(ctx).Warn("cannot record the sync request", "plan", req.Plan, "error", err)
		}
	}
	r.syncRequests = nil

	return nil
}

// handleSync registers the handler of the Temporal Update wire.UpdateSync, which is a sync request that gets a
// reply. The handler writes the request to the Addon, and that change triggers the reconcile.
func (r *run) handleSync(ctx workflow.Context) error {
	handle := func(ctx workflow.Context, payload wire.SyncPayload) error {
		req := wire.ParseSync(payload)
		req.Addon = r.addon
		req = r.withRequestedPlan(req)

		if refusal := r.refusalOf(req); refusal != "" {
			return temporal.NewNonRetryableApplicationError(refusal, wire.FailurePermanent, nil)
		}

		return workflow.ExecuteActivity(withSyncRequestOptions(ctx), wire.ActivityAddonRequestSync, r.pinned(req)).Get(ctx, nil)
	}
	validate := func(payload wire.SyncPayload) error {
		req := wire.ParseSync(payload)
		if objection := wire.SyncObjection(payload, req.Plan); objection != "" {
			return temporal.NewApplicationError(objection, wire.FailurePermanent)
		}

		if tooLong(req) {
			return temporal.NewApplicationError(tooLongMessage, wire.FailurePermanent)
		}
		return nil
	}

	return workflow.SetUpdateHandlerWithOptions(ctx, wire.UpdateSync, handle, workflow.UpdateHandlerOptions{
		Validator:   validate,
		Description: `Approves a plan, or retries a failed add-on. Takes {"plan": "<hash>", "who": "<your name>"}; the hash defaults to the plan in the status, unless that plan could lose data`,
	})
}
