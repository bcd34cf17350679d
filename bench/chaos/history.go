package main

import (
	"context"
	"fmt"
	"slices"

	enumspb "go.temporal.io/api/enums/v1"

	"example.com/fairlead/bench/internal/history"
	"example.com/fairlead/temporal/wire"
)

// readHistories exports every workflow run of a deleted object, and checks each event for size and secrets.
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
		// Temporal's list of runs can lag, so compare it with every run that is known to exist. Start with the
		// runs that the script terminated, canceled or reset, because later histories might not link to them.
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
