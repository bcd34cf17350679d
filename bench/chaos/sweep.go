package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	temporalclient "go.temporal.io/sdk/client"
	"go.temporal.io/sdk/temporal"

	"example.com/fairlead/bench/internal/harness"
	"example.com/fairlead/temporal/wire"
)

const (
	// sweepEvery is the pause before each sweep is repeated. The production default is one minute.
	sweepEvery   = 3 * time.Second
	sweepTimeout = 5 * time.Minute
)

// sweep runs the provider sweeps and the object sweep until ctx is done. It starts them directly, whereas
// production uses Temporal Schedules. Only a Schedule passes on the previous run's result, so a sweep here does not
// know which instances the previous one suspected of being orphans.
func (r *run) sweep(ctx context.Context) {
	var kinds sync.WaitGroup
	defer kinds.Wait()
	kinds.Go(func() { r.sweepRepeatedly(ctx, wire.SweepObjectsID, wire.WorkflowObjectSweep) })
	for _, name := range providerNames {
		kinds.Go(func() {
			r.sweepRepeatedly(ctx, wire.SweepID(name), wire.WorkflowSweep, wire.SweepInput{Provider: name})
		})
	}
}

func (r *run) sweepRepeatedly(ctx context.Context, id, workflow string, args ...any) {
	for n := 0; sleep(ctx, sweepEvery) == nil; n++ {
		o := temporalclient.StartWorkflowOptions{
			ID: fmt.Sprintf("%s-%d", id, n), TaskQueue: wire.QueueMain, WorkflowRunTimeout: sweepTimeout,
			WorkflowIDReusePolicy: enumspb.WORKFLOW_ID_REUSE_POLICY_REJECT_DUPLICATE, // otherwise a retry after a lost response would run the sweep twice
		}
		_ = retry(ctx, "run "+o.ID, func(ctx context.Context) error { return r.sweepOnce(ctx, o, workflow, args) }) // fails only when ctx is done
	}
}

// sweepOnce starts a sweep workflow, unless an earlier attempt has already started it. It then waits for the
// workflow to end, and checks its history.
func (r *run) sweepOnce(ctx context.Context, o temporalclient.StartWorkflowOptions, workflow string, args []any) error {
	sweep, err := r.temporal.ExecuteWorkflow(ctx, o, workflow, args...)
	if err != nil {
		return err
	}
	err = sweep.Get(ctx, nil)
	var failed *temporal.WorkflowExecutionError // expected when the backend is unavailable; the next sweep retries
	if err != nil && !errors.As(err, &failed) {
		return err
	}
	if failed != nil {
		workflow += " failed"
	}

	events, err := harness.RunEvents(ctx, r.temporal, o.ID, sweep.GetRunID())
	if err != nil {
		return err
	}

	r.checkHistory(o.ID, sweep.GetRunID(), "", events)
	r.progress.event(workflow)

	return nil
}
