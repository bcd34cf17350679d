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

// Summaries returns the summaries of each run, and of each child.
func (p *Player) Summaries() (runs [][]string) {
	p.T.Helper()

	for _, h := range p.histories(p.Name, p.first) {
		runs = append(runs, Summaries(h))
	}
	return runs
}
