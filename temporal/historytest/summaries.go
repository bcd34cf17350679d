package historytest

import (
	historypb "go.temporal.io/api/history/v1"
	"go.temporal.io/sdk/converter"
)

// Summaries returns the labels that the Temporal UI shows for the activities and timers of h.
func Summaries(h *historypb.History) (summaries []string) {
	for _, e := range h.GetEvents() {
		var summary string
		if payload := e.GetUserMetadata().GetSummary(); payload != nil && e.GetEventId() > 1 &&
			converter.GetDefaultDataConverter().FromPayload(payload, &summary) == nil {
			summaries = append(summaries, summary)
		}
	}
	return summaries
}

// Summaries returns the summaries of each run.
func (p *Player) Summaries() (runs [][]string) {
	p.T.Helper()
	for run := p.first; run != ""; {
		h := p.history(run)
		runs = append(runs, Summaries(h))
		run = h.GetEvents()[len(h.GetEvents())-1].GetWorkflowExecutionContinuedAsNewEventAttributes().GetNewExecutionRunId()
	}
	return runs
}
