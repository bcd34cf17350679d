package proxy

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// labelPoolRevision has the same value on the Managed members of a pool that were built from the same template.
const labelPoolRevision = crawl.LabelPoolRevision

// poolUnproven reports whether p is a pool member whose template may be broken: p's latest instance has never
// passed a probe, and no member built from the same template is healthy. The workflow then does not replace an
// unresponsive instance, because a new one would probably fail in the same way.
func (a *Objects) poolUnproven(ctx context.Context, p *crawl.Proxy) (bool, error) {
	pool := p.Labels[crawl.LabelPool]
	if pool == "" || p.Status.UnprovenInstances == 0 {
		return false, nil
	}
	var members crawl.ProxyList
	err := cmp.Or[client.Reader](a.Cache, a.Client).List(ctx, &members, client.InNamespace(p.Namespace), client.MatchingLabels{crawl.LabelPool: pool}, client.UnsafeDisableDeepCopy)
	if err != nil {
		return false, fmt.Errorf("list the members of pool %s/%s: %w", p.Namespace, pool, err)
	}
	return !slices.ContainsFunc(members.Items, func(m crawl.Proxy) bool {
		return m.Labels[labelPoolRevision] == p.Labels[labelPoolRevision] && m.Status.IsTrue(crawl.ConditionHealthy)
	}), nil
}
