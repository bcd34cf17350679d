package addon

import (
	"cmp"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

// maxRequestField limits the plan hash and the requester's name in a sync request, in bytes.
const maxRequestField = 253

const (
	tooLongMessage = "plan and who must be at most 253 bytes each"
	tooManyMessage = "too many requests arrived at once; send it again"
)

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

	refusal := refusalOf(req)
	if len(r.syncRequests)+r.fetches >= maxPendingRequests {
		refusal = tooManyMessage
	}

	if refusal == "" {
		r.syncRequests = append(r.syncRequests, r.pinned(req))
	} else {
		r.syncRequests = append(r.syncRequests, wire.SyncInput{Plan: wire.NoPlan, Unknown: req.Unknown, Refusal: refusal})
	}
}

// refusalOf returns why a request is invalid, or "".
func refusalOf(req wire.SyncInput) string {
	if req.Refusal == "" && tooLong(req) {
		return tooLongMessage
	}

	return req.Refusal
}

// isKnownIdle reports whether the status is known to have neither a plan to approve nor a failure to retry.
func (r *run) isKnownIdle() bool {
	st := r.state.Stored

	return !r.neverClaimed && r.child == nil && st.PlanHash == "" && st.Tests.Result != wire.TestsFailed && st.NextTry.IsZero()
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

		// A fetch waits for the reconcile that it causes, so it runs beside this workflow's other work.
		if r.fetchesFor(req) {
			r.fetches++

			workflow.Go(ctx, func(ctx workflow.Context) { _, _ = r.fetch(ctx, req) }) // the activity records the answer in an Event

			continue
		}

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

// fetchesFor reports whether a request reads git first.
func (r *run) fetchesFor(req wire.SyncInput) bool {
	return req.Unnamed && r.op == nil
}

// fetch serves a request without a hash, which the caller has counted in r.fetches. It returns the answer.
func (r *run) fetch(ctx workflow.Context, req wire.SyncInput) (answer string, err error) {
	// The request may have approved a plan, which must not wait for the starter's signal.
	defer func() {
		r.fetches--
		r.inbox.fetched.SendAsync(nil)
	}()

	// A new workflow learns from its first claim which plan was waiting.
	if err := workflow.Await(ctx, func() bool { return !r.neverClaimed }); err != nil {
		return "", err
	}

	req.Plan = cmp.Or(req.Plan, r.state.Stored.PlanHash, wire.NoPlan)
	req.Fetches = true
	err = workflow.ExecuteActivity(withFetchOptions(ctx), wire.ActivityAddonRequestSync, req).Get(ctx, &answer)

	return answer, err
}

// handleSync registers the handler of the Temporal Update wire.UpdateSync, which is a sync request that gets a
// reply. The handler writes the request to the Addon, and that change triggers the reconcile.
func (r *run) handleSync(ctx workflow.Context) error {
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

	return workflow.SetUpdateHandlerWithOptions(ctx, wire.UpdateSync, r.answerSync, workflow.UpdateHandlerOptions{
		Validator:   validate,
		Description: `Reads git and syncs, or approves a plan. Takes {"plan": "<hash>", "who": "<your name>"}; without a hash, it approves only the plan that is waiting already, unless that plan could lose data`,
	})
}

// answerSync handles one wire.UpdateSync.
func (r *run) answerSync(ctx workflow.Context, payload wire.SyncPayload) (answer string, err error) {
	req := r.withRequestedPlan(wire.ParseSync(payload))
	req.Addon = r.addon

	if req.Unnamed {
		r.upgrade(ctx)
	}

	refusal := refusalOf(req)

	switch {
	case refusal != "":
	case r.fetchesFor(req) && r.fetches >= maxPendingRequests:
		refusal = tooManyMessage
	case r.fetchesFor(req):
		r.fetches++

		return r.fetch(ctx, r.pinned(req))
	case req.Unnamed && r.isKnownIdle():
		refusal = "no plan is waiting for approval: the add-on is " + cmp.Or(r.state.Stored.Phase, wire.AddonPending)
	default:
		err = workflow.ExecuteActivity(withSyncRequestOptions(ctx), wire.ActivityAddonRequestSync, r.pinned(req)).Get(ctx, &answer)

		return answer, err
	}

	return "", temporal.NewNonRetryableApplicationError(refusal, wire.FailurePermanent, nil)
}
