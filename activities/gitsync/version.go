package gitsync

import (
	"context"
	"sync"

	"example.com/fairlead/internal/addons/promotion"
)

// followedReports returns a function that asks the followed clusters for their reports on its first call.
func (a *Activities) followedReports(ctx context.Context, p *plan) func() ([]promotion.Report, error) {
	return sync.OnceValues(func() (reports []promotion.Report, _ error) {
		remote := promotion.Remote{Secrets: a.source.Secrets, Namespace: a.source.Namespace}
		for _, cluster := range p.sync.Spec.Follow {
			report, err := remote.Report(ctx, cluster, "")
			if err != nil {
				return nil, err
			}
			reports = append(reports, report)
		}
		return reports, nil
	})
}

// pinVersion replaces the version range of a chart or an artifact with the version that the followed clusters have reached.
// Otherwise a release that they reject would also hold back every earlier release and every change of values.
//
// Pinning only chooses the version. The Addon's hold decides whether it may be applied, even if the range remains.
func (p *plan) pinVersion(w *write) {
	versions, isRange := promotion.RangeOf(&w.spec.Source)
	if !isRange || len(p.sync.Spec.Follow) == 0 {
		return
	}
	var running, pinned string
	if w.current != nil && w.current.Spec.Source.Versioned() != nil {
		running = w.current.Status.Summarize().Running
		if _, unpinned := promotion.RangeOf(&w.current.Spec.Source); !unpinned {
			pinned = w.current.Spec.Source.Versioned().Version
		}
	}
	// While a cluster is unreachable, the previous choice stands. So it does after a rollback that retained the chart's
	// version, because a new version would bring back the values that were undone.
	runningVersion, _ := w.spec.Source.VersionIn(running)

	stays := rolledBackByPerson(w.current) && versions.Allows(pinned) && runningVersion == pinned
	if reports, err := p.followed(); err == nil && !stays {
		pinned = versions.Pin(w.name, running, p.sync.SoakTime(), reports)
	}
	if versions.Allows(pinned) {
		w.spec.Source.SetVersion(pinned)
	}
}
