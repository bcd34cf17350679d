package gitsync

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"

	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/addons/promotion/follow"
	"example.com/fairlead/internal/pkg/kube"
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

// pinVersion replaces a chart's version range with the version that the followed clusters have reached. Otherwise
// a release that they reject would also hold back every earlier release and every change of values.
//
// Pinning only chooses the version. The Addon's hold decides whether it may be applied, even if the range remains.
func (p *plan) pinVersion(w *write) {
	helm := w.spec.Source.Helm

	versions, isRange := promotion.RangeOf(helm)
	if !isRange || len(p.sync.Spec.Follow) == 0 {
		return
	}
	var running, pinned string
	if w.current != nil && w.current.Spec.Source.Helm != nil {
		running = w.current.Status.Summarize().Running
		if _, unpinned := promotion.RangeOf(w.current.Spec.Source.Helm); !unpinned {
			pinned = w.current.Spec.Source.Helm.Version
		}
	}
	// While a cluster is unreachable, the previous choice stands. So it does after a rollback that retained the chart's
	// version, because a new version would bring back the values that were undone.
	stays := rolledBackByPerson(w.current) && versions.Allows(pinned) && strings.HasSuffix(running, "-"+pinned)
	if reports, err := p.followed(); err == nil && !stays {
		pinned = versions.Pin(w.name, running, p.sync.SoakTime(), reports)
	}
	if versions.Allows(pinned) {
		helm.Version = pinned
	}
}

// planUnsoaked notes the versions that the followed clusters have not soaked. If those clusters are deselected, nothing
// pins the range any more, and it may resolve to a version that has failed there. current may be nil.
func (p *plan) planUnsoaked(ctx context.Context, f *checkout.File, current *addons.Addon) {
	if current == nil {
		return
	}

	recorded := promotion.UnsoakedOf(current)
	next := promotion.Rejections{}

	if _, isRange := promotion.RangeOf(f.Definition.Spec.Source.Helm); isRange && f.NeedsCluster() {
		reports, err := p.followed()
		if err != nil {
			return
		}

		from, _ := follow.Inputs(ctx, &f.Definition.Spec, "", nil) // it reads no files

		for i, cluster := range p.sync.Spec.Follow {
			versions, known := promotion.NewJudge(p.sync, cluster.Name, reports[i], nil).UnsoakedVersions(f.Name, from.Inputs)
			if !known {
				versions = recorded[cluster.Name]
			}

			next.Set(cluster.Name, versions)
		}
	}

	if !maps.EqualFunc(next, recorded, promotion.Content.Equal) {
		p.unsoaked[f.Name] = next
	}
}

// recordUnsoaked maintains promotion.AnnotationUnsoaked. It is not part of a write, which would move the Addon to a new commit.
func (a *Activities) recordUnsoaked(ctx context.Context, p *plan) {
	for name, versions := range p.unsoaked {
		next := p.existing[name].DeepCopy()
		versions.RecordUnsoaked(next)

		if err := a.client.Patch(ctx, next, client.MergeFrom(p.existing[name]), kube.FieldOwner); client.IgnoreNotFound(err) != nil {
			p.reason = reasonApplyFailed
			p.err = fmt.Errorf("update the annotation %s of Addon %s: %w", promotion.AnnotationUnsoaked, name, err)
		}
	}
}
