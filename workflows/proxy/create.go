package proxy

import (
	"time"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

const (
	// prepareAttempt bounds one attempt of Prepare, which may upload an image.
	prepareAttempt = 2 * time.Hour
	// firstSettle and longestSettle bound how long AwaitInstance polls before it returns a new message for the status.
	firstSettle   = 10 * time.Second
	longestSettle = 15 * time.Minute
)

// CreateProxy is the workflow that gives a Managed proxy a running instance. It starts when the Proxy has none, or when
// its instance is halted. Next chooses each step, so that a creation can resume after any of them. It ends with the first
// verdict of the instance's probes.
func CreateProxy(ctx workflow.Context, in operation.Handover[handover]) (operation.Handover[handover], error) {
	return operate(ctx, in, outcomeOfCreation, func(ctx workflow.Context, r *run, step Step) error {
		switch step.Kind {
		case AddEntry:
			return r.record(step)
		case Prepare:
			return r.prepare(ctx, step)
		case Create:
			return r.create(ctx, step)
		case AwaitInstance:
			return r.waitUntilRunning(ctx, step)
		case Publish: // the record before the instance can exist, and its address once it runs
			return r.publish(ctx, step)

		// A creation that resumes first checks what the earlier attempt has left.
		case Get:
			return r.get(ctx, step)

		// An instance is discarded if its zone or host refuses it, or if the spec changes meanwhile.
		case Delete:
			return r.deleteInstance(ctx, step)
		case AwaitDeletion:
			return r.waitUntilGone(ctx, step)
		}

		return r.runStep(ctx, step)
	})
}

// record adds the instance to the ledger, or renews its entry. Next publishes the ledger before it returns Create.
func (r *run) record(step Step) error {
	r.state.enter(step.Entry, r.claimed)

	return nil
}

// prepare has the provider set up what Create needs, such as an image. It may take a day.
func (r *run) prepare(ctx workflow.Context, step Step) error {
	options := callOptions(step)
	options.StartToCloseTimeout = prepareAttempt
	options.ScheduleToCloseTimeout = quietWindow
	options.HeartbeatTimeout = callHeartbeat

	call := providerCall{activity: wire.ActivityPrepare, input: r.instanceInput(step), options: options, interruptible: true}

	return r.call(ctx, step, call, func(rec *Record, _ wire.Instance) {
		rec.Prepared = true
		rec.PreparedWith = r.claimed.ProviderConfig
	})
}

// create has the provider create the instance, or adopt or restart the one that has its name.
func (r *run) create(ctx workflow.Context, step Step) error {
	if rec := r.state.find(step.Entry); rec != nil {
		rec.Sent = true
		rec.Unused = false
	}

	call := providerCall{activity: wire.ActivityCreate, input: r.instanceInput(step), options: writeOptions(step), interruptible: step.Quiet}

	return r.call(ctx, step, call, func(rec *Record, seen wire.Instance) {
		r.state.recordCreate(rec, seen, workflow.Now(ctx))
		r.createEnded(ctx, step.Entry, wire.FailureDetail{Attempt: seen.Attempt, Run: seen.Run})
	})
}

// waitUntilRunning polls the provider until the instance has left the states Provisioning and Unknown.
func (r *run) waitUntilRunning(ctx workflow.Context, step Step) error {
	in := r.waitInput(ctx, step, firstSettle, longestSettle)
	call := providerCall{activity: wire.ActivityAwaitInstance, input: in, options: waitOptions(step), interruptible: true}

	return r.call(ctx, step, call, func(rec *Record, seen wire.Instance) { r.state.recordObservation(rec, seen, workflow.Now(ctx)) })
}

// get reads the instance's state from the provider, once.
func (r *run) get(ctx workflow.Context, step Step) error {
	call := providerCall{activity: wire.ActivityGet, input: r.instanceInput(step), options: callOptions(step), interruptible: step.Quiet}

	return r.call(ctx, step, call, func(rec *Record, seen wire.Instance) { r.state.recordObservation(rec, seen, workflow.Now(ctx)) })
}

func describeCreation(instance *Record) (op operation.Record, reason string) {
	op = operation.Record{Type: wire.WorkflowProxyCreate, Summary: "Create"}

	if instance.Seen.State == wire.StateHalted {
		return op, "the instance is halted, and is started again"
	}

	return op, "the Proxy has no running instance"
}

// outcomeOfCreation completes a creation once the status has the address of a running instance, and no other instance is
// left. With awaitsFirstProbe, the wait in firstprobe.go begins then.
func outcomeOfCreation(op *operation.Record, s *State, want wire.Claim, next Step) operation.Outcome {
	if len(s.Ledger) != 1 || s.Stored.Host == "" || s.Ledger[0].Fresh || !s.serving(&s.Ledger[0]) {
		return outcomeOf(op, s, want, next, "")
	}

	return outcomeOf(op, s, want, next, "running at the new address "+addressOf(s.Stored))
}

func decideCreate(s State, want wire.Claim, cur *Record, now time.Time) decision {
	v := decision{wire.PhaseProvisioning, wire.ReasonProvisioning, newMessage(msgCreating, cur.Name, location(cur.Entry)), step(s, Create, cur)}

	v.step.Movable = movable(want, cur)

	if prepared := cur.Prepared && cur.PreparedWith == want.ProviderConfig; want.Prepare && !prepared {
		v.step.Kind = Prepare
	}

	if last := s.rejectionAt(cur.Place); !last.RetryAt.IsZero() { // Keep showing the error during a retry.
		v = last.explain(v)
	}

	if s.serving(cur) { // the Create adopts or restarts an instance that is in service
		v.phase = healthPhase(s.healthOf(cur.Incarnation))
	}

	if cur.AttemptUntil.Sub(now) < window(v.step.Quiet) {
		return decision{step: Step{Kind: AddEntry, Entry: withAttemptDeadline(cur.Entry, v.step.Quiet, now)}}
	}

	return v
}
