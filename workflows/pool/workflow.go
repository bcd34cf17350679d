// Package pool is the workflow of one ProxyPool. It alternates between computing a plan and running its steps
// until no work remains, so that one workflow run covers one rollout. The plan is computed in an activity, so that
// the pool's members (as many as 20,000 Proxies) and their credentials stay out of the workflow history.
package pool

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
	"example.com/fairlead/workflows/internal/operation"
)

// Version is the version of the workflow logic that new runs follow. A run records it in its history when it
// starts to reconcile.
const Version = 2

// Oldest is the plan version of the previous release. A run that began with an earlier one is restarted.
const Oldest = 2

const (
	heartbeatTimeout = 10 * time.Second
	planTimeout      = 2 * time.Minute
	stepTimeout      = 15 * time.Minute
	// maxBackoff limits the wait after failed steps.
	maxBackoff = 2 * time.Minute
	// recheckAfter limits how long the workflow waits for a signal about the pool's members before it plans again.
	// The timer also makes the wait visible in the history, with the reason as the timer's summary.
	recheckAfter = time.Hour
)

// Input is the argument of Workflow.
type Input struct {
	Pool wire.PoolRef `json:"pool"`
	// Idle makes the run wait for a signal before it reconciles.
	Idle bool `json:"idle,omitempty"`
	// Known is a summary of the pool's state (see wire.PoolPlan.State) at the end of the previous run. If Known is
	// set and no signal is pending, the new run starts by polling, for example for a changed proxy list. It polls
	// until the state differs from Known or there are steps to run.
	Known string `json:"known,omitempty"`
	// PollAfter is the delay before that poll's first check.
	PollAfter time.Duration `json:"pollAfter,omitempty"`
}

// Workflow reconciles a pool until no work remains, and then continues as new. It ends when the pool is
// deleted.
func Workflow(ctx workflow.Context, in Input) error {
	err := manage(ctx, in)
	operation.ShowClosed(ctx, operation.Facts{"Pool: " + in.Pool.String()})

	return err
}

func manage(ctx workflow.Context, in Input) error {
	changed := workflow.GetSignalChannel(ctx, wire.SignalChanged)
	if err := workflow.Await(ctx, func() bool { return !in.Idle || changed.Len() > 0 }); err != nil {
		return err
	}
	if drain(changed) {
		in.Known = ""
	}

	// An idle run has recorded no version, so it is valid under any release.
	loop.RecordVersion(ctx, Oldest, Version)

	r := &run{changed: changed, request: wire.PoolPlanRequest{Pool: in.Pool, Known: in.Known, PollAfter: in.PollAfter}}
	plan, settled := r.reconcile(ctx)
	// Do not block between this call of `drain` and the return. A signal that arrived while the workflow was
	// blocked would stay unread, and unread signals are lost when the run ends.
	signaled := drain(changed)
	if plan.Gone || ctx.Err() != nil {
		return ctx.Err()
	}
	next := Input{Pool: in.Pool}
	if settled && !signaled {
		next.Idle, next.Known = !plan.Poll, plan.State()
		next.PollAfter = plan.PollAfter
	}
	return workflow.NewContinueAsNewError(ctx, wire.WorkflowPool, next)
}

type run struct {
	changed workflow.ReceiveChannel
	request wire.PoolPlanRequest
	// state is the reason and message of the last plan, for display in the Temporal UI.
	state   string
	backoff time.Duration
}

// reconcile plans and runs steps until no work remains, and returns the final plan. It returns false if the run
// must end first, because it was cancelled or its history is full.
func (r *run) reconcile(ctx workflow.Context) (wire.PoolPlan, bool) {
	for ctx.Err() == nil && !workflow.GetInfo(ctx).GetContinueAsNewSuggested() {
		plan, err := r.plan(ctx)
		r.request.Known = ""
		if err != nil { // a signal has interrupted the poll, or the workflow was cancelled
			continue
		}

		if r.request.PollAfter > 0 && plan.Reason == "" && !plan.Gone { // the poll ended without a plan
			continue
		}

		r.state = plan.Reason + ": " + plan.Message
		workflow.SetCurrentDetails(ctx, r.state+"\n\n"+plan.ListProblem)
		switch {
		case len(plan.Steps) > 0:
			r.execute(ctx, plan)
		case !plan.InProgress:
			return plan, true
		case plan.Poll:
			r.request.Known = plan.State()
			r.request.PollAfter = plan.PollAfter
		default:
			r.wait(ctx, recheckAfter, r.state)
		}
	}
	return wire.PoolPlan{}, false
}

// plan runs the planning activity. If r.request.Known is set, the activity may poll, for example until a member's
// leases have ended or the proxy list has changed. Polls add no history events. A signal cancels the poll.
func (r *run) plan(ctx workflow.Context) (plan wire.PoolPlan, err error) {
	if drain(r.changed) {
		r.request.Known = ""
	}

	if r.request.Known == "" {
		r.request.PollAfter = 0
	}

	summary := "plan " + r.request.Pool.String()
	if r.request.Known != "" {
		summary = "poll while " + cmp.Or(r.state, r.request.Known)
	}

	activity, cancel := workflow.WithCancel(loop.WithIdleOptions(withOptions(ctx, summary, planTimeout), r.request.PollAfter))
	future := workflow.ExecuteActivity(activity, wire.ActivityPlanPool, r.request)
	if err := workflow.Await(ctx, func() bool { return future.IsReady() || r.request.Known != "" && r.changed.Len() > 0 }); err != nil {
		return plan, err
	}
	cancel()
	err = future.Get(ctx, &plan)
	return plan, err
}

// execute runs every step, even after a failure, and backs off if none had any effect.
func (r *run) execute(ctx workflow.Context, plan wire.PoolPlan) {
	var failure string
	var changes int
	for _, step := range plan.Steps {
		var result wire.PoolStepResult
		request := wire.PoolStepRequest{Pool: r.request.Pool, Revision: plan.Revision, Step: step}
		err := workflow.ExecuteActivity(withOptions(ctx, describe(step), stepTimeout), step.Activity, request).Get(ctx, &result)
		if failed, ok := errors.AsType[*temporal.ApplicationError](err); ok {
			result.Error = failed.Message()
		}
		failure, changes = cmp.Or(failure, result.Error), changes+result.Count
	}
	if r.request.Failure = failure; changes > 0 {
		r.backoff = 0
		return
	}
	// The first retry is immediate, so that the next plan writes the failure to the status.
	if r.backoff > 0 {
		r.wait(ctx, r.backoff, "retry: "+cmp.Or(failure, "the plan was outdated"))
	}
	r.backoff = min(max(time.Second, 2*r.backoff), maxBackoff)
}

// wait returns at the next signal, or after timeout.
func (r *run) wait(ctx workflow.Context, timeout time.Duration, why string) {
	timer, cancel := workflow.WithCancel(ctx)
	defer cancel()
	expired := workflow.NewTimerWithOptions(timer, timeout, workflow.TimerOptions{Summary: wire.Summary(why)})
	_ = workflow.Await(ctx, func() bool { return expired.IsReady() || r.changed.Len() > 0 }) // the caller checks ctx
}

func describe(step wire.PoolStep) string {
	if len(step.Names) == 0 {
		return fmt.Sprintf("%s: %d", step.Cause, step.Count)
	}
	return step.Cause + ": " + wire.NameList(step.Names, step.Count)
}

func withOptions(ctx workflow.Context, summary string, timeout time.Duration) workflow.Context {
	return workflow.WithActivityOptions(ctx, workflow.ActivityOptions{
		Summary:             wire.Summary(summary),
		StartToCloseTimeout: timeout,
		HeartbeatTimeout:    heartbeatTimeout,
		WaitForCancellation: true,
		RetryPolicy:         &temporal.RetryPolicy{InitialInterval: time.Second, MaximumInterval: 30 * time.Second},
	})
}

// drain discards pending signals and reports whether there were any.
func drain(signals workflow.ReceiveChannel) (received bool) {
	for signals.ReceiveAsync(nil) {
		received = true
	}
	return received
}
