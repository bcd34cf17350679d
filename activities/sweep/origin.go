package sweep

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/internal/pkg/kube"
)

// maxOrigins limits the origin annotations that one sweep writes.
const maxOrigins = 500

// recordOrigins adds the origin annotation to Proxies that have an instance but lack the annotation, as happens
// after a Fairlead upgrade or a `kubectl replace`. The annotation records a Proxy's original UID and cluster ID,
// so that a copy restored from a backup can be recognized. Both values come from the owner metadata that the
// provider reports for the Proxy's instance, because that metadata proves which cluster the instance belongs to.
func (p *Provider) recordOrigins(ctx context.Context, v view) error {
	instances, written := v.instances(), 0
	for _, proxy := range v.managed() {
		entry := v.current(proxy)
		if entry == nil || kube.OriginOf(proxy).UID != "" || written == maxOrigins {
			continue
		}
		inst := instances[provider.ID{Place: entry.Place, Name: entry.Name}]
		if inst == nil || inst.Owner.UID != proxy.InstanceUID() || inst.Owner.ClusterID == "" {
			continue
		}
		annotated := proxy.DeepCopy()
		kube.SetOrigin(annotated, types.UID(inst.Owner.UID), inst.Owner.ClusterID)
		err := p.Live.Patch(ctx, annotated, client.MergeFromWithOptions(proxy, client.MergeFromWithOptimisticLock{}), kube.FieldOwner)
		if client.IgnoreNotFound(err) != nil && !apierrors.IsConflict(err) {
			return fmt.Errorf("record the origin of Proxy %s/%s: %w", proxy.Namespace, proxy.Name, err)
		}
		written++
	}
	return nil
}

// retentionReason returns the reason why no orphan (an instance without a Proxy) may be deleted now, or "" if
// deletion is allowed.
func (p *Provider) retentionReason(ctx context.Context) (string, error) {
	if p.Orphans.Mode != Delete {
		return "--orphans is " + string(p.Orphans.Mode), nil
	}
	_, takeover, err := kube.ClusterID(ctx, p.Live)
	if takeover.HoldsOrphans(p.now()) {
		return "a restore is unfinished, or finished less than 24 hours ago", nil
	}
	// kube.ClusterID reads the kube-system Namespace. A worker that runs with --cluster-id (p.Cluster) is not
	// required to have permission for that read, so a Forbidden error does not block the deletion of orphans.
	if p.Cluster != "" && apierrors.IsForbidden(err) {
		return "", nil
	}
	return "", client.IgnoreNotFound(err)
}
