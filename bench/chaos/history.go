package main

import (
	"context"
	"fmt"
	"slices"

	enumspb "go.temporal.io/api/enums/v1"

	"example.com/fairlead/bench/internal/history"
	"example.com/fairlead/temporal/wire"
)

// readHistories downloads the history of every workflow run of the actor's Proxy, which has been deleted by this
// point. It checks that no event is too large or contains a secret.
func (a *actor) readHistories(ctx context.Context) error {
	a.exports <- struct{}{}
	defer func() { <-a.exports }()
	limited, cancel := context.WithTimeout(ctx, endedLimit)
	defer cancel()
	id := wire.ProxyID(a.ref)
	return retry(limited, "export the histories of "+id, func(ctx context.Context) error {
		runs, err := history.Runs(ctx, a.temporal, temporalNamespace, id)
		if err != nil {
			return err
		}
		// Check that Temporal's list of runs is complete, because it can lag. It must include every run that a
		// history links to. It must also include the runs that this test terminated, canceled or reset (a.runs),
		// because those may have no link.
		known := slices.Clone(a.runs)
		for runID := range runs {
			links, err := a.readHistory(ctx, id, runID, a.ref.UID)
			if err != nil {
				return err
			}
			known = append(known, links...)
		}
		for _, runID := range known {
			if !runs[runID] {
				return fmt.Errorf("the list of runs is incomplete: it lacks %s", runID)
			}
		}
		return nil
	})
}

// readHistory checks one workflow run and returns the IDs of the runs that it links to. uid is the UID of the
// workflow's Proxy, or empty for a sweep.
func (r *run) readHistory(ctx context.Context, id, runID, uid string) (links []string, err error) {
	events := r.temporal.GetWorkflowHistory(ctx, id, runID, false, enumspb.HISTORY_EVENT_FILTER_TYPE_ALL_EVENT)
	n := 0
	for events.HasNext() {
		e, err := events.Next()
		if err != nil {
			return nil, err
		}
		n++
		links = append(links, history.Links(e)...)
		if problem := history.Problem(e, r.secrets); problem != "" {
			r.fail(&violation{broken, uid, fmt.Sprintf("event %d (%s) of run %s of %s %s", e.GetEventId(), e.GetEventType(), runID, id, problem)})
		}
	}
	r.progress.count(runsRead, 1)
	r.progress.count(eventsRead, n)
	return links, nil
}
