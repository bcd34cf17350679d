package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	historypb "go.temporal.io/api/history/v1"

	"example.com/fairlead/bench/internal/harness"
	"example.com/fairlead/temporal/wire"
)

// readHistories checks every run of the workflow of the actor's Proxy, which has been deleted by this point, and of
// its children.
func (a *actor) readHistories(ctx context.Context) error {
	runs, err := a.readWorkflow(ctx, wire.ProxyID(a.ref), a.runs)
	if err != nil {
		return err
	}

	for _, id := range harness.ChildWorkflows(runs) {
		if _, err := a.readWorkflow(ctx, id, nil); err != nil {
			return err
		}

		a.progress.count(childrenRead, 1)
	}

	return nil
}

// readWorkflow waits until a workflow has closed, and checks and returns its runs. They must include the known ones.
func (a *actor) readWorkflow(ctx context.Context, id string, known []string) (runs harness.EventsByRun, err error) {
	a.exports <- struct{}{}
	defer func() { <-a.exports }()

	limited, cancel := context.WithTimeout(ctx, endedLimit)
	defer cancel()

	err = retry(limited, "export the histories of "+id, func(ctx context.Context) (err error) {
		runs, err = harness.ExportHistory(ctx, a.temporal, temporalNamespace, id, known)
		return err
	})
	if errors.Is(err, harness.ErrWorkflowOpen) && ctx.Err() == nil {
		a.fail(&violation{stuck, a.ref.UID, "the object is deleted, but " + id + " is still open"})
	}

	for runID, events := range runs {
		a.checkHistory(id, runID, a.ref.UID, events)
		a.hits.Add(events)
	}

	return runs, err
}

// checkHistory checks one workflow run. uid is the UID of the workflow's Proxy, or empty for a sweep.
func (r *run) checkHistory(id, runID, uid string, events []*historypb.HistoryEvent) {
	for _, e := range events {
		if problem := cmp.Or(harness.EventProblem(e, r.secrets), harness.FailedTask(e)); problem != "" {
			r.fail(&violation{broken, uid, fmt.Sprintf("event %d (%s) of run %s of %s %s", e.GetEventId(), e.GetEventType(), runID, id, problem)})
		}
	}

	r.progress.count(runsRead, 1)
	r.progress.count(eventsRead, len(events))
}
