package main

import (
	"context"
	"strconv"
	"time"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/bench/internal/harness"
	"example.com/fairlead/temporal/wire"
)

const (
	// operationTimeout is how long a step waits for an operation to interrupt. A paused Proxy starts none.
	operationTimeout = 30 * time.Second
	// operationPoll is well below the duration of an operation without faults.
	operationPoll = 200 * time.Millisecond
)

// interruptOperation interrupts the current or next operation. If the Proxy is idle, it requests a replacement.
func (a *actor) interruptOperation(ctx context.Context, st step) error {
	if s, _ := a.observer.find(a.ref.UID); upToDate(s.latest) || needsOperator(s.latest) {
		if err := a.annotate(ctx, crawl.AnnotationReplace, strconv.FormatUint(st.roll, 36)); err != nil {
			return err
		}
	}

	a.interruptNext(ctx, harness.Interruption(st.do))

	return nil
}

// interruptNext waits for an open operation, and interrupts it. It gives up after operationTimeout, or once the object
// is deleted.
func (a *actor) interruptNext(ctx context.Context, kind harness.Interruption) {
	ctx, cancel := context.WithTimeout(ctx, operationTimeout)
	defer cancel()

	for !a.tryInterrupt(ctx, kind) {
		if s, _ := a.observer.find(a.ref.UID); s.deleted || sleep(ctx, operationPoll) != nil {
			return
		}
	}
}

// tryInterrupt returns false if no operation is open, or Temporal is down.
func (a *actor) tryInterrupt(ctx context.Context, kind harness.Interruption) bool {
	operation, found, err := harness.FindOperation(ctx, a.temporal, wire.ProxyID(a.ref))
	if err != nil || !found {
		return false
	}

	switch kind {
	case harness.TerminateParent:
		a.observer.disturb(a.ref.UID, actTerminate)
	case harness.CancelParent:
		a.observer.disturb(a.ref.UID, actCancel)
	}

	a.runs = append(a.runs, operation.Parent.GetRunId())
	a.observer.note(a.ref.UID, "script  %s: %s", kind, operation.Child.GetWorkflowId())

	return operation.Interrupt(ctx, a.temporal, temporalNamespace, kind) == nil
}
