package proxy

import (
	"fmt"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

// inbox holds the signal channels. Only health signals carry data. The others set run.dirty, which triggers a
// reconcile: the workflow reads the Proxy again before its next step.
type inbox struct {
	health       workflow.ReceiveChannel
	observations workflow.ReceiveChannel
	changes      workflow.ReceiveChannel
	leases       workflow.ReceiveChannel
	forwarded    workflow.ReceiveChannel
}

func newInbox(ctx workflow.Context) inbox {
	return inbox{
		health:       workflow.GetSignalChannel(ctx, wire.SignalHealth),
		observations: workflow.GetSignalChannel(ctx, wire.SignalObserved),
		changes:      workflow.GetSignalChannel(ctx, wire.SignalChanged),
		leases:       workflow.GetSignalChannel(ctx, wire.SignalLease),
		forwarded:    operation.Forwarded(ctx),
	}
}

// drain receives all pending signals without yielding.
func (in inbox) drain(r *run) {
	for {
		var h wire.Health
		if !in.health.ReceiveAsync(&h) {
			break
		}
		r.onHealth(h)
	}
	for in.observations.ReceiveAsync(nil) {
		r.onObserved()
	}
	for in.changes.ReceiveAsync(nil) {
		r.dirty = true
	}
	for in.leases.ReceiveAsync(nil) {
		r.onLease()
	}

	operation.Receive(r.op, in.forwarded, r.onSignal)
}

// wait blocks until a signal arrives, r.probeTimer fires or the workflow is cancelled.
func (in inbox) wait(ctx workflow.Context, r *run) {
	selector := workflow.NewSelector(ctx).AddReceive(ctx.Done(), func(workflow.ReceiveChannel, bool) {})
	if r.probeTimer != nil {
		selector.AddFuture(r.probeTimer, func(workflow.Future) {})
	}

	in.add(selector, r).Select(ctx)
}

// add registers a handler for each signal with s. A health signal that cannot be decoded is dropped. The handlers
// use ReceiveAsync instead of Receive. Receive would skip the undecodable signal and block until another arrives
// on that channel, which would starve the other channels.
func (in inbox) add(s workflow.Selector, r *run) workflow.Selector {
	s.AddReceive(in.health, func(c workflow.ReceiveChannel, _ bool) {
		var h wire.Health
		if c.ReceiveAsync(&h) {
			r.onSignal(signal{wire.SignalHealth, h})
		}
	})
	s.AddReceive(in.observations, func(c workflow.ReceiveChannel, _ bool) {
		c.ReceiveAsync(nil)
		r.onSignal(signal{Name: wire.SignalObserved})
	})
	s.AddReceive(in.changes, func(c workflow.ReceiveChannel, _ bool) {
		c.ReceiveAsync(nil)
		r.onSignal(signal{Name: wire.SignalChanged})
	})
	s.AddReceive(in.leases, func(c workflow.ReceiveChannel, _ bool) {
		c.ReceiveAsync(nil)
		r.onSignal(signal{Name: wire.SignalLease})
	})
	s.AddReceive(in.forwarded, func(c workflow.ReceiveChannel, _ bool) { operation.Receive(r.op, c, r.onSignal) })

	return s
}

// signal is a signal's name and payload.
type signal struct {
	Name   string      `json:"name"`
	Health wire.Health `json:"health,omitzero"`
}

// onSignal handles a signal, or forwards it to the running operation.
func (r *run) onSignal(s signal) {
	switch {
	case r.child != nil:
		r.child.Signals = append(r.child.Signals, s)
	case s.Name == wire.SignalHealth:
		r.onHealth(s.Health)
	case s.Name == wire.SignalObserved:
		r.onObserved()
	case s.Name == wire.SignalLease:
		r.onLease()
	default:
		r.dirty = true
	}
}

// onHealth records a probe result and triggers a reconcile. It ignores a result that is not for the newest
// instance.
func (r *run) onHealth(h wire.Health) {
	if r.state.recordHealth(h) {
		r.dirty = true
	}
}

// onLease handles a lease signal from the API. While the proxy is Draining, the signal always triggers a reconcile,
// because the last lease may have ended. At other times, the signal means that the proxy's address may be banned.
// It then triggers a reconcile only if a new check for bans is needed.
func (r *run) onLease() {
	// The pending claim may bring the first ban limit. If it brings none, it discards the suspicion.
	if r.dirty && r.state.Bans == nil {
		r.state.Suspicion = &Suspicion{}
		return
	}
	if r.state.recordLeaseSignal() {
		r.dirty = true
	}
}

func (r *run) onObserved() {
	r.state.Recheck = true
	r.dirty = true
}

// handleReplace registers the handler of UpdateReplace. The handler writes the request to the Proxy, where it
// survives this workflow, and that change triggers the reconcile.
func (r *run) handleReplace(ctx workflow.Context) error {
	handle := func(ctx workflow.Context, value string) (string, error) {
		if value == "" {
			value = "update/" + workflow.GetCurrentUpdateInfo(ctx).ID
		}
		in := wire.ReplaceInput{Proxy: r.proxy, Value: value}
		err := workflow.ExecuteActivity(withReplaceOptions(ctx), wire.ActivityReplace, in).Get(ctx, nil)
		return value, err
	}
	validate := func(value string) error {
		if len(value) > wire.MaxReplaceValue {
			return temporal.NewApplicationError(fmt.Sprintf("the value has %d bytes, at most %d are allowed", len(value), wire.MaxReplaceValue), wire.FailurePermanent)
		}
		return nil
	}
	return workflow.SetUpdateHandlerWithOptions(ctx, wire.UpdateReplace, handle, workflow.UpdateHandlerOptions{
		Validator:   validate,
		Description: "Requests a new instance. Writes the argument, or a generated value if it is empty, to the annotation " + wire.AnnotationReplace,
	})
}
