package addon

import (
	"time"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

// inbox holds the signal channels: object changes, source changes and sync requests.
type inbox struct {
	changes       workflow.ReceiveChannel
	sourceChanges workflow.ReceiveChannel
	syncRequests  workflow.ReceiveChannel
	forwarded     workflow.ReceiveChannel
	// fetched gets a value when a sync request that has read git is answered.
	fetched workflow.Channel
}

func newInbox(ctx workflow.Context) inbox {
	return inbox{
		changes:       workflow.GetSignalChannel(ctx, wire.SignalChanged),
		sourceChanges: workflow.GetSignalChannel(ctx, wire.SignalMoved),
		syncRequests:  workflow.GetSignalChannel(ctx, wire.SignalSync),
		forwarded:     operation.Forwarded(ctx),
		fetched:       workflow.NewBufferedChannel(ctx, 1),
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

	if in.fetched.ReceiveAsync(nil) {
		r.noteChange()
	}

	operation.Receive(r.op, in.forwarded, r.onSignal)
	in.drainSyncs(r)
}

// drainSyncs receives all pending sync requests without yielding.
func (in inbox) drainSyncs(r *run) {
	for in.syncRequests.Len() > 0 {
		r.receiveSyncRequest(in.syncRequests)
	}
}

// add registers a handler for each signal with s.
func (in inbox) add(s workflow.Selector, r *run) workflow.Selector {
	s.AddReceive(in.changes, func(c workflow.ReceiveChannel, _ bool) { r.receiveChange(c) })
	s.AddReceive(in.sourceChanges, func(c workflow.ReceiveChannel, _ bool) {
		c.ReceiveAsync(nil)
		r.onSignal(signal{Moved: true})
	})
	s.AddReceive(in.syncRequests, func(c workflow.ReceiveChannel, _ bool) { r.receiveSyncRequest(c) })
	s.AddReceive(in.forwarded, func(c workflow.ReceiveChannel, _ bool) { operation.Receive(r.op, c, r.onSignal) })
	s.AddReceive(in.fetched, func(c workflow.ReceiveChannel, _ bool) {
		c.ReceiveAsync(nil)
		r.onSignal(signal{})
	})

	return s
}

// signal is a SignalMoved, or else a SignalChanged with its payload.
type signal struct {
	Moved bool            `json:"moved,omitempty"`
	Drift wire.AddonDrift `json:"drift,omitzero"`
}

// onSignal handles a signal, or forwards it to the running operation.
func (r *run) onSignal(s signal) {
	switch {
	case r.child != nil:
		r.child.Signals = append(r.child.Signals, s)
	case s.Moved:
		r.onSourceChanged()
	default:
		r.onChanged(s.Drift)
	}
}

// onSourceChanged requests a reconcile. If the last attempt failed, it also cancels the delay before the retry. It
// does not clear State.Failure, so that a repeat of the same failure is not added to the sync history again.
func (r *run) onSourceChanged() {
	r.noteChange()
	if f := r.state.Failure; f != nil {
		f.Until = time.Time{}
	}
}
