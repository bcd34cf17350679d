package timeline

import (
	"cmp"
	"slices"
	"time"

	api "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/text"
)

// healthChange returns the entry for a proxy that failed, lost its instance or recovered.
func healthChange(old, p *crawl.Proxy, now time.Time) []api.Activity {
	failed := []crawl.Phase{crawl.PhaseUnhealthy, crawl.PhaseFailed, crawl.PhaseWaiting}
	was, is := old.Status.Phase, p.Status.Phase
	e := api.Activity{Time: now, Action: api.ActionHealth, Kind: "Proxy", Namespace: p.Namespace, Name: p.Name, Pool: p.Labels[crawl.LabelPool]}
	switch {
	case is == was || p.Retired() || !p.DeletionTimestamp.IsZero():
		return nil
	case is == crawl.PhaseReady && slices.Contains(failed, was):
		e.Outcome, e.Message = api.SyncSucceeded, "Ready again"
	case slices.Contains(failed, is), was == crawl.PhaseReady && (is == crawl.PhaseProvisioning || is == crawl.PhasePending):
		e.Outcome, e.Message = api.SyncFailed, string(is)
		if c := p.Status.Condition(crawl.ConditionReady); c != nil {
			e.Message = text.Joined(e.Message, cmp.Or(c.Message, c.Reason))
		}
	default:
		return nil
	}
	return []api.Activity{e}
}
