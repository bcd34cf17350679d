package addon

import (
	"cmp"
	"fmt"
	"time"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

// inbox holds the signal channels: object changes, source changes and sync requests.
type inbox struct {
	changes       workflow.ReceiveChannel
	sourceChanges workflow.ReceiveChannel
	syncRequests  workflow.ReceiveChannel
}

func newInbox(ctx workflow.Context) inbox {
	return inbox{
		changes:       workflow.GetSignalChannel(ctx, wire.SignalChanged),
		sourceChanges: workflow.GetSignalChannel(ctx, wire.SignalMoved),
		syncRequests:  workflow.GetSignalChannel(ctx, wire.SignalSync),
	}
}

// drain receives all pending signals without yielding.
func (in inbox) drain(r *run) {
	for in.changes.Len() > 0 {
		r.receiveChange(in.changes)
	}
	for in.sourceChanges.ReceiveAsync(nil) {
		r.onSourceChanged()
	}
	in.drainSyncs(r)
}

// drainSyncs receives all pending sync requests without yielding.
func (in inbox) drainSyncs(r *run) {
	for {
		var req wire.SyncInput
		if !in.syncRequests.ReceiveAsync(&req) {
			return
		}
		r.queueSyncRequest(req)
	}
}

// add registers a handler for each signal with s. A sync request that cannot be decoded is dropped.
func (in inbox) add(s workflow.Selector, r *run) workflow.Selector {
	s.AddReceive(in.changes, func(c workflow.ReceiveChannel, _ bool) { r.receiveChange(c) })
	s.AddReceive(in.sourceChanges, func(c workflow.ReceiveChannel, _ bool) {
		c.ReceiveAsync(nil)
		r.onSourceChanged()
	})
	s.AddReceive(in.syncRequests, func(c workflow.ReceiveChannel, _ bool) {
		var req wire.SyncInput
		if c.ReceiveAsync(&req) {
			r.queueSyncRequest(req)
		}
	})
	return s
}

// onSourceChanged requests a reconcile. If the last attempt failed, it also cancels the delay before the retry. It
// does not clear State.Failure, so that a repeat of the same failure is not added to the sync history again.
func (r *run) onSourceChanged() {
	r.dirty = true
	if f := r.state.Failure; f != nil {
		f.Until = time.Time{}
	}
}

// maxRequestField limits the plan hash and the requester's name in a sync request, in bytes.
const maxRequestField = 253

// maxPendingRequests limits the sync requests that wait to be written to the Addon.
const maxPendingRequests = 10

// queueSyncRequest queues a sync request. A request without a plan hash gets the hash that the status shows at
// this moment. Filling it in later would be unsafe: by the time the request is written to the Addon, the status
// may show a plan that the requester has not seen.
//
// The request is silently dropped if a field is too long, if the queue is full, or if it still has no plan hash.
// The hash is not required until the workflow has read the Addon for the first time (see r.neverClaimed).
func (r *run) queueSyncRequest(req wire.SyncInput) {
	r.dirty = true
	if len(req.Plan) > maxRequestField || len(req.Who) > maxRequestField {
		return
	}
	req.Plan = r.requestedPlan(req)
	if r.nothingToSync(req) || len(r.syncRequests) >= maxPendingRequests {
		return
	}
	r.syncRequests = append(r.syncRequests, req)
}

// nothingToSync reports whether a request has neither a plan to approve nor failed tests to run again.
func (r *run) nothingToSync(req wire.SyncInput) bool {
	return req.Plan == "" && !r.neverClaimed && r.state.Stored.Tests.Result != wire.TestsFailed
}

// requestedPlan returns the request's plan hash, or else the one in the status. It is empty if there is no
// plan, or no status has been read yet.
func (r *run) requestedPlan(req wire.SyncInput) string {
	return cmp.Or(req.Plan, r.state.Stored.PlanHash)
}

// writeSyncRequests writes the queued requests to the Addon, where they survive this workflow. A failure is
// only logged, because a signal has no reply.
func (r *run) writeSyncRequests(ctx workflow.Context) error {
	for _, req := range r.syncRequests {
		req.Addon = r.addon
		err := workflow.ExecuteActivity(withSyncRequestOptions(ctx), wire.ActivityAddonAsk, req).Get(ctx, nil)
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
	handle := func(ctx workflow.Context, req wire.SyncInput) error {
		req.Addon, req.Plan = r.addon, r.requestedPlan(req)
		if r.nothingToSync(req) {
			return temporal.NewNonRetryableApplicationError("no plan is waiting for approval: the add-on is "+cmp.Or(r.state.Stored.Phase, wire.AddonPending), wire.FailurePermanent, nil)
		}
		return workflow.ExecuteActivity(withSyncRequestOptions(ctx), wire.ActivityAddonAsk, req).Get(ctx, nil)
	}
	validate := func(req wire.SyncInput) error {
		if len(req.Plan) > maxRequestField || len(req.Who) > maxRequestField {
			return temporal.NewApplicationError(fmt.Sprintf("plan and who must be at most %d bytes each", maxRequestField), wire.FailurePermanent)
		}
		return nil
	}
	return workflow.SetUpdateHandlerWithOptions(ctx, wire.UpdateSync, handle, workflow.UpdateHandlerOptions{
		Validator:   validate,
		Description: `Approves a plan. Takes {"plan": "<hash>", "who": "<your name>"}; the hash defaults to the plan in the status`,
	})
}
