package main

import (
	"context"
	"fmt"
	"slices"
	"sync"

	temporalclient "go.temporal.io/sdk/client"
	"go.temporal.io/sdk/temporal"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/bench/internal/harness"
	"example.com/fairlead/temporal/wire"
)

// fault is what is injected into one lifecycle: a kill, an interruption, or nothing.
type fault struct {
	kill killPoint
	// interruption happens at the first write of an operation, starting from the write with the number `from`.
	interruption harness.Interruption
	from         int
}

// drawInterruptions returns n interruptions at the given writes, in random order, or one at each write if n is 0.
// The kinds take turns, and each occurs at least once.
func drawInterruptions(seed uint64, writes []int, n int) (faults []fault) {
	if n == 0 {
		n = len(writes)
	}

	d := harness.NewDice(seed, "interruptions")
	kinds := harness.Interruptions()

	var left []int

	for i := range max(n, len(kinds)) {
		if len(left) == 0 {
			left = slices.Sorted(slices.Values(writes))
		}

		at := d.Below(len(left))
		faults = append(faults, fault{interruption: kinds[i%len(kinds)], from: left[at]})
		left = slices.Delete(left, at, at+1)
	}

	return faults
}

// operationLog guards an operationStats, and owns the goroutine of sweepUnlessCanceled.
type operationLog struct {
	operationStats

	mu     sync.Mutex
	sweeps sync.WaitGroup
}

// operationStats is what a lifecycle has seen of its operations, and done to them.
type operationStats struct {
	// writes has the numbers of the writes at which an operation was found open.
	writes []int
	// interrupted describes the interruption, once it has happened. parentRuns then has the parent's run.
	interrupted string
	parentRuns  []string
}

// beforeWrite interrupts the open operation if that is due. The gate holds back the worker's nth write meanwhile, so
// the operation cannot end first.
func (l *lifecycle) beforeWrite(ctx context.Context, n int, write string) error {
	log := &l.operations

	log.mu.Lock()
	defer log.mu.Unlock()

	if l.fault.kill.step > 0 || n < l.fault.from || log.interrupted != "" {
		return nil
	}

	// The first write can precede the assignment of l.ref.
	var a addons.Addon
	if err := l.client.Get(ctx, client.ObjectKey{Name: l.name}, &a); err != nil {
		return client.IgnoreNotFound(err)
	}

	operation, found, err := harness.FindOperation(ctx, l.temporal, wire.AddonID(wire.AddonRef{Name: a.Name, UID: string(a.UID)}))
	if err != nil || !found {
		return err
	}

	log.writes = append(log.writes, n)

	kind := l.fault.interruption
	if kind == "" {
		return nil
	}

	log.interrupted = fmt.Sprintf("%q at write %d (%s) of %s", kind, n, write, operation.Child.GetWorkflowId())
	log.parentRuns = []string{operation.Parent.GetRunId()}

	if kind.OfParent() {
		log.sweeps.Go(func() { l.sweepUnlessCanceled(ctx, operation) })
	}

	return operation.Interrupt(ctx, l.temporal, l.slot.name, kind)
}

// sweepUnlessCanceled runs the sweep if the child ends before its parent's interruption reaches it. Only the sweep
// restarts that parent, and the slot's Schedule is too slow. A canceled child must restart its parent without help.
func (l *lifecycle) sweepUnlessCanceled(ctx context.Context, o harness.Operation) {
	if temporal.IsCanceledError(l.temporal.GetWorkflow(ctx, o.Child.GetWorkflowId(), "").Get(ctx, nil)) {
		return
	}

	_ = l.temporal.GetWorkflow(ctx, o.Parent.GetWorkflowId(), o.Parent.GetRunId()).Get(ctx, nil) // reports the interruption

	options := temporalclient.StartWorkflowOptions{ID: wire.SweepAddonsID, TaskQueue: wire.QueueAddons}
	if _, err := l.temporal.ExecuteWorkflow(ctx, options, wire.WorkflowAddonSweep); err != nil && ctx.Err() == nil {
		l.stop(fmt.Errorf("start the sweep of %s: %w", l.slot.name, err))
	}
}

func (log *operationLog) snapshot() operationStats {
	log.mu.Lock()
	defer log.mu.Unlock()

	return log.operationStats
}

// finishedSyncs returns status.history without the one Stopped entry that an interruption may add.
func (l *lifecycle) finishedSyncs(history []addons.HistoryEntry) []addons.HistoryEntry {
	stopped := slices.IndexFunc(history, func(h addons.HistoryEntry) bool { return h.Outcome == addons.OutcomeStopped })
	if stopped < 0 || l.fault.interruption == "" {
		return history
	}

	return slices.Delete(slices.Clone(history), stopped, stopped+1)
}
