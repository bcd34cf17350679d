package proxy

import (
	"errors"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
	"example.com/fairlead/workflows/internal/poll"
)

const (
	// objectWindow is how long an activity on the Proxy object is retried before the workflow reads the Proxy
	// again.
	objectWindow = 24 * time.Hour
	// retryDelay prevents a busy loop on a failure that recurs immediately.
	retryDelay = 10 * time.Second
	// rejectedDelay is the wait after the API server permanently rejects a status.
	rejectedDelay = 5 * time.Minute
	// prepareAttempt bounds one attempt of Prepare, the provider call that sets up the resources which Create
	// needs.
	prepareAttempt = 2 * time.Hour
	// scheduleToStart is how long a call may wait for a worker that serves the provider.
	scheduleToStart = 90 * time.Second
	// These are the initial and maximum results of waitInterval. The Settle step waits for an instance to start,
	// and the Vanish step waits for its deletion.
	firstSettle, longestSettle = 10 * time.Second, 15 * time.Minute
	firstVanish, longestVanish = time.Minute, time.Hour
	// firstAttempts is how many times a provider call is tried before the status reports its failure. The delays
	// between these attempts add up to 31 seconds. See withCallOptions for the calls that have no such limit.
	firstAttempts = 6
)

var stepActivities = map[StepKind]string{
	Prepare: wire.ActivityPrepare,
	Create:  wire.ActivityCreate,
	Get:     wire.ActivityGet,
	Settle:  wire.ActivitySettle,
	Delete:  wire.ActivityDelete,
	Vanish:  wire.ActivityVanished,
	Disown:  wire.ActivityDisown,
}

// call runs a step on the provider and applies its result.
func (r *run) call(ctx workflow.Context, s Step, claim wire.Claim) error {
	in := wire.InstanceInput{Proxy: r.proxy, ClusterID: r.state.ClusterID, Entry: s.Entry, Quiet: s.Quiet, InstanceUID: claim.InstanceUID, Retain: s.Retain, Until: s.Until}
	var seen wire.Instance
	if rec := r.state.find(s.Entry); rec != nil {
		if s.Kind == Create {
			rec.Sent, rec.Unused = true, false
		}
		in.Told, in.Patience = rec.Seen.Message, waitInterval(s.Kind, rec.Waits)
		in.Settled = rec.Tracked && rec.LostUntil.IsZero()
		// A Quiet retry can run for up to a day, and the resources that Prepare set up may be gone by then. Leaving
		// in.Prepared false makes Create set them up again.
		in.Prepared = rec.Prepared && !s.Quiet
		if r.state.unconfirmedGone(rec) {
			// The provider did not find the instance, although the workflow has not deleted it. If Vanish finds the
			// instance after all, it should return at once, because there is no deletion to wait for.
			in.Patience = 0
		}
	}

	if s.Kind == Settle || s.Kind == Vanish {
		in.WaitingSince = r.waitingSince(ctx)
	}

	// A signal may interrupt the steps that can take long: Prepare, Settle, Vanish and a Quiet retry. A Create or
	// Delete that is not a Quiet retry runs to its end, because it would take effect even if it were cancelled.
	if s.Kind == Prepare || s.Kind == Settle || s.Kind == Vanish || s.Quiet && s.Kind != Disown {
		wait, cancel := workflow.WithCancel(ctx)
		future := poll.Execute[wire.Instance](withCallOptions(wait, s), stepActivities[s.Kind], in, in.WaitingSince)
		r.awaitOrCancel(wait, future, cancel)
		err := future.Get(wait, &seen)
		if temporal.IsCanceledError(err) {
			return r.interrupted(ctx, s)
		}
		return r.applyResult(ctx, s, seen, err)
	}
	err := workflow.ExecuteActivity(withCallOptions(ctx, s), stepActivities[s.Kind], in).Get(ctx, &seen)
	return r.applyResult(ctx, s, seen, err)
}

// waitInterval returns how long a Settle or Vanish activity polls before it reports back on an unfinished wait. The
// interval doubles with each unsuccessful wait. Once it has passed:
//   - Settle returns if the instance's message has changed, so that the workflow can show it in the status.
//   - Vanish returns, so that the workflow can repeat the Delete.
func waitInterval(k StepKind, waits int) time.Duration {
	switch k {
	case Settle:
		return min(firstSettle<<min(waits, 10), longestSettle)
	case Vanish:
		return min(firstVanish<<min(waits, 10), longestVanish)
	}
	return 0
}

// awaitOrCancel waits for future. It cancels future if a signal arrives that requires the workflow to read the
// Proxy again (r.dirty).
func (r *run) awaitOrCancel(ctx workflow.Context, future workflow.Future, cancel workflow.CancelFunc) {
	selector := workflow.NewSelector(ctx).AddFuture(future, func(workflow.Future) {})
	r.inbox.add(selector, r)
	for !future.IsReady() && !r.dirty && ctx.Err() == nil {
		selector.Select(ctx)
	}
	if !future.IsReady() {
		cancel()
	}
}

// interrupted handles the cancellation of a provider call.
func (r *run) interrupted(ctx workflow.Context, s Step) error {
	if !r.dirty { // no signal interrupted the call, so the workflow is being cancelled, or a wait has reached its limit
		return ctx.Err()
	}
	if s.Kind == Create {
		r.boundLostAttempt(ctx, s.Entry)
	}
	return nil
}

// applyResult updates the state from the result of a provider call.
func (r *run) applyResult(ctx workflow.Context, s Step, seen wire.Instance, err error) error {
	if err != nil {
		return r.handleFailure(ctx, s, err)
	}
	r.state.Trouble = nil
	rec := r.state.find(s.Entry)
	switch s.Kind {
	case Prepare:
		rec.Prepared = true
		rec.PreparedWith = r.claimed.ProviderConfig
	case Create:
		r.state.recordCreate(rec, seen, workflow.Now(ctx))
		r.createEnded(ctx, s.Entry, wire.FailureDetail{Attempt: seen.Attempt, Run: seen.Run})
	case Get, Settle:
		rec.observe(seen)
		rec.trackBoot(workflow.Now(ctx))
		r.state.Look = false
		rec.Waits++
		if seen.State != wire.StateProvisioning && seen.State != wire.StateUnknown {
			rec.Waits = 0
		}
	case Delete:
		rec.Deleting, rec.Purged = true, !s.Retain
		rec.Unresponsive = rec.Unresponsive || s.Unresponsive
	case Vanish:
		r.state.recordVanish(rec, seen, workflow.Now(ctx))
	case Disown:
		rec.Disowned = true
	}
	return nil
}

// handleFailure handles the failure of a provider call.
func (r *run) handleFailure(ctx workflow.Context, s Step, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if s.Kind == Create {
		r.createEnded(ctx, s.Entry, loop.FailureDetail(err))
	}

	if loop.FailureType(err) == wire.FailureSuperseded {
		return r.reclaim(ctx, err)
	}
	if s.Kind == Disown { // Disown is best effort.
		rec := r.state.find(s.Entry)
		rec.Disowned, rec.Marked = true, true
		return nil
	}
	return r.recordFailure(ctx, s, r.state.classifyFailure(s, err))
}

// recordFailure records a provider failure in the state, so that Next, the function that plans the workflow's next
// step, reports it and decides whether to retry.
func (r *run) recordFailure(ctx workflow.Context, s Step, t Trouble) error {
	t.Config = r.claimed.ProviderConfig
	if (s.Kind == Prepare || s.Kind == Create) && r.state.has(triesOtherPlaces) && r.state.recordRejection(s, &t, workflow.Now(ctx)) {
		// After a failed Prepare, Next may assume that no Create was sent, and drop the instance's record without
		// calling the provider. That could leak an instance if the workflow was reset (rewound to an earlier
		// event) in Temporal, because the original run may have sent a Create. Setting r.dirty makes the workflow
		// read the Proxy again first, and that read detects a reset.
		r.dirty = r.dirty || s.Kind == Prepare
		return nil
	}
	if s.Quiet && !r.dirty && r.state.Trouble.same(t) {
		// The Quiet retry ended with the same failure as before. Wait, to avoid a busy loop.
		if err := workflow.Sleep(ctx, retryDelay); err != nil {
			return err
		}
	}
	r.state.Trouble = &t
	return nil
}

// createEnded runs after a Create has returned. It updates the entry's AttemptUntil, the time until which a Create
// may still be running.
//
// `by` identifies the activity attempt and the workflow run that produced the result. If the activity was retried
// (by.Attempt is not 1) or the workflow was reset (by.Run is not r.claimedBy), another attempt may still be
// running, so createEnded records its deadline. Otherwise this Create is certainly over.
func (r *run) createEnded(ctx workflow.Context, e wire.Entry, by wire.FailureDetail) {
	if by.Attempt != 1 || by.Run != r.claimedBy {
		r.boundLostAttempt(ctx, e)
		return
	}
	if rec := r.state.find(e); rec != nil {
		rec.AttemptUntil = rec.LostUntil
		if !rec.LostUntil.After(workflow.Now(ctx)) {
			rec.AttemptUntil = time.Time{}
		}
	}
}

// boundLostAttempt records the deadline of a Create attempt whose result will not be received.
func (r *run) boundLostAttempt(ctx workflow.Context, e wire.Entry) {
	if rec := r.state.find(e); rec != nil {
		rec.loseAttempt(workflow.Now(ctx))
		rec.AttemptUntil = rec.LostUntil
	}
}

func (s *State) classifyFailure(step Step, err error) Trouble {
	var timeout *temporal.TimeoutError
	var app *temporal.ApplicationError
	class, msg := wire.FailureTransient, message{text: err.Error()}
	switch {
	case errors.As(err, &timeout) && timeout.TimeoutType() == enumspb.TIMEOUT_TYPE_SCHEDULE_TO_START:
		class, msg = wire.FailureProviderUnavailable, s.message(msgNoWorker, step.Entry.Provider)
	case errors.As(err, &timeout):
		msg = s.message(msgTimeout, string(step.Kind), step.Entry.Name, location(step.Entry))
	case errors.As(err, &app):
		class, msg.text = app.Type(), app.Message()
	}

	if !s.has(keysMessages) {
		msg.key = ""
	}

	return Trouble{Type: class, Message: msg.text, Key: msg.key}
}
