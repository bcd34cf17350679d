package proxy

import (
	"errors"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
)

const (
	// objectWindow is how long an activity on the Proxy object is retried before the workflow reads the Proxy
	// again.
	objectWindow = 24 * time.Hour
	// retryDelay prevents a busy loop on a failure that recurs immediately.
	retryDelay = 10 * time.Second
	// rejectedDelay is the wait after the API server permanently rejects a status.
	rejectedDelay = 5 * time.Minute
)

// providerCall is one activity that calls the provider.
type providerCall struct {
	activity string
	input    wire.InstanceInput
	options  workflow.ActivityOptions
	// interruptible lets a signal cancel a call that can take long. A first Create or Delete runs to its end, because it
	// would take effect even if it were cancelled.
	interruptible bool
}

// call runs the activity of a step. It passes the result to succeeded, or records the failure for Next.
func (r *run) call(ctx workflow.Context, s Step, c providerCall, succeeded func(*Record, wire.Instance)) error {
	var (
		seen wire.Instance
		err  error
	)

	if c.interruptible {
		wait, cancel := workflow.WithCancel(ctx)
		future := loop.Poll[wire.Instance](workflow.WithActivityOptions(wait, c.options), c.activity, c.input, c.input.WaitingSince)
		r.awaitOrCancel(wait, future, cancel)
		err = future.Get(wait, &seen)
	} else {
		err = workflow.ExecuteActivity(workflow.WithActivityOptions(ctx, c.options), c.activity, c.input).Get(ctx, &seen)
	}

	switch {
	case c.interruptible && temporal.IsCanceledError(err):
		return r.interrupted(ctx, s)
	case err != nil:
		return r.handleFailure(ctx, s, err)
	}

	r.state.LastFailure = nil
	succeeded(r.state.find(s.Entry), seen)

	return nil
}

// instanceInput returns the input that all provider calls share.
func (r *run) instanceInput(s Step) wire.InstanceInput {
	in := wire.InstanceInput{Proxy: r.proxy, ClusterID: r.state.ClusterID, Entry: s.Entry, Quiet: s.Quiet, InstanceUID: r.claimed.InstanceUID, Retain: s.Retain, Until: s.Until}

	if rec := r.state.find(s.Entry); rec != nil {
		in.LastMessage = rec.Seen.Message
		in.Settled = rec.Tracked && rec.LostUntil.IsZero()

		// A Quiet retry can run for up to a day, and the resources that Prepare set up may be gone by then. Leaving
		// in.Prepared false makes Create set them up again.
		in.Prepared = rec.Prepared && !s.Quiet
	}

	return in
}

// waitInput returns the input of a call that polls. The activity reports back on an unfinished wait after `first`, which
// doubles with each unsuccessful wait, up to `longest`.
func (r *run) waitInput(ctx workflow.Context, s Step, first, longest time.Duration) wire.InstanceInput {
	in := r.instanceInput(s)
	in.WaitingSince = workflow.Now(ctx)

	// If the provider did not find an instance that the workflow has not deleted, there is no deletion to wait for.
	if rec := r.state.find(s.Entry); rec != nil && !r.state.unconfirmedGone(rec) {
		in.PollTimeout = min(first<<min(rec.Waits, 10), longest)
	}

	return in
}

// awaitOrCancel waits for future. It cancels future if a signal arrives that requires the workflow to read the
// Proxy again (r.dirty), or if r.probeTimer fires.
func (r *run) awaitOrCancel(ctx workflow.Context, future workflow.Future, cancel workflow.CancelFunc) {
	selector := workflow.NewSelector(ctx).AddFuture(future, func(workflow.Future) {})
	r.inbox.add(selector, r)

	if r.probeTimer != nil {
		selector.AddFuture(r.probeTimer, func(workflow.Future) { r.dirty = true })
	}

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

	return r.recordFailure(ctx, s, classifyFailure(s, err))
}

// recordFailure records a provider failure in the state, so that Next, the function that plans the workflow's next
// step, reports it and decides whether to retry.
func (r *run) recordFailure(ctx workflow.Context, s Step, t CallFailure) error {
	t.Config = r.claimed.ProviderConfig

	if (s.Kind == Prepare || s.Kind == Create) && r.state.recordRejection(s, &t, workflow.Now(ctx)) {
		// After a failed Prepare, Next may assume that no Create was sent, and drop the instance's record without
		// calling the provider. That could leak an instance if the workflow was reset (rewound to an earlier
		// event) in Temporal, because the original run may have sent a Create. Setting r.dirty makes the workflow
		// read the Proxy again first, and that read detects a reset.
		r.dirty = r.dirty || s.Kind == Prepare
		return nil
	}

	if s.Quiet && !r.dirty && r.state.LastFailure.same(t) {
		// The Quiet retry ended with the same failure as before. Wait, to avoid a busy loop.
		if err := workflow.Sleep(ctx, retryDelay); err != nil {
			return err
		}
	}
	r.state.LastFailure = &t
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

func classifyFailure(step Step, err error) CallFailure {
	var timeout *temporal.TimeoutError
	var app *temporal.ApplicationError
	class, msg := wire.FailureTransient, message{text: err.Error()}
	switch {
	case errors.As(err, &timeout) && timeout.TimeoutType() == enumspb.TIMEOUT_TYPE_SCHEDULE_TO_START:
		class = wire.FailureProviderUnavailable
		msg = newMessage(msgNoWorker, step.Entry.Provider)
	case errors.As(err, &timeout):
		msg = newMessage(msgTimeout, string(step.Kind), step.Entry.Name, location(step.Entry))
	case errors.As(err, &app):
		class, msg.text = app.Type(), app.Message()
	}

	return CallFailure{Type: class, Message: msg.text, Key: msg.key}
}
