package sweep

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

const (
	// pageSize is the number of objects per list request.
	pageSize = 500
	// deleteTimeout limits the deletion of one orphan, which is an instance whose Proxy no longer exists. The
	// deletion ignores the activity's cancellation, so that it is not interrupted halfway. deleteTimeout also
	// limits one call of the reclaim method, which deletes leaked resources such as static addresses.
	deleteTimeout = 30 * time.Second
)

// DeleteOrphan deletes a confirmed orphan, after repeating the orphan checks with live reads. If any check
// fails or cannot be made, the instance is retained.
func (p *Provider) DeleteOrphan(ctx context.Context, in wire.OrphanInput) (wire.OrphanOutcome, error) {
	inst, reason, err := p.recheckOrphan(ctx, in.Suspect)
	switch {
	case err != nil:
		p.Metrics.countOrphan(p.Name, "failed")
		return wire.OrphanOutcome{}, fmt.Errorf("recheck orphan %s: %w", in.Suspect.Name, err)
	case reason != "":
		p.Metrics.countOrphan(p.Name, "left")
		p.Log.Info("skipped an orphan", "provider", p.Name, "place", in.Suspect.Place, "instance", in.Suspect.Name, "uid", in.Suspect.UID, "reason", reason)
		return wire.OrphanOutcome{Reason: reason}, nil
	}
	log := p.Log.With("provider", p.Name, "providerID", inst.ProviderID, "uid", inst.Owner.UID, "proxy", inst.Owner.Namespace+"/"+inst.Owner.Name, "created", inst.CreatedAt)
	log.Warn("deleting an instance whose Proxy is gone")
	call, cancel := context.WithTimeout(context.WithoutCancel(ctx), deleteTimeout)
	defer cancel()
	if err := p.Provider.Delete(call, inst.ID); err != nil {
		p.Metrics.countOrphan(p.Name, "failed")
		return wire.OrphanOutcome{}, fmt.Errorf("delete orphan %s: %w", in.Suspect.Name, err)
	}
	p.Metrics.countOrphan(p.Name, "deleted")
	return wire.OrphanOutcome{Deleted: true}, nil
}

// recheckOrphan repeats every orphan check. A non-empty reason explains why s must not be deleted. The instance
// and its workflow are checked last, so that those results are the most recent at the time of deletion.
func (p *Provider) recheckOrphan(ctx context.Context, s wire.Suspect) (inst provider.Instance, reason string, err error) {
	if reason, err := p.retentionReason(ctx); reason != "" || err != nil {
		return inst, reason, err
	}
	cluster, err := p.Cluster.ID(ctx, p.Live)
	if err != nil {
		return inst, "", err
	}
	if owned, err := p.proxyExists(ctx, s.UID); owned || err != nil {
		return inst, "its Proxy exists", err
	}
	inst, err = p.Provider.Get(ctx, provider.ID{Place: s.Place, Name: s.Name})
	switch {
	case errors.Is(err, provider.ErrNotFound):
		return inst, "it is gone", nil
	case err != nil:
		return inst, "", err
	}
	if reason := p.mismatch(inst, s, cluster); reason != "" {
		return inst, reason, nil
	}
	reason, err = p.inUse(ctx, inst)
	return inst, reason, err
}

// inUse returns a reason to retain inst if it belongs to a Proxy that was restored from a backup under a new UID,
// or if its owner's workflow is still running.
func (p *Provider) inUse(ctx context.Context, inst provider.Instance) (reason string, err error) {
	var restored crawl.Proxy
	if err := client.IgnoreNotFound(p.Live.Get(ctx, ownerKey(inst), &restored)); err != nil || inherits(&restored, inst) {
		return "its Proxy was restored", err
	}

	if string(restored.UID) == inst.Owner.UID {
		return "its Proxy exists", nil
	}

	owner := wire.ProxyRef{Namespace: inst.Owner.Namespace, Name: inst.Owner.Name, UID: inst.Owner.UID}
	running, err := p.Workflows.Running(ctx, owner)
	if running && err == nil {
		// Signal the workflow, so that it notices that its Proxy is gone. If the starter was not watching when the
		// Proxy was deleted, the workflow got no signal and is still idle.
		err = p.Workflows.Observed(ctx, owner)
	}
	if running || err != nil {
		return "its workflow is open", err
	}
	return "", nil
}

// mismatch explains why inst is not the suspected orphan s, or returns "" if it is.
func (p *Provider) mismatch(inst provider.Instance, s wire.Suspect, cluster string) string {
	switch o := inst.Owner; {
	case o.UID != s.UID:
		return "it belongs to another Proxy now"
	case o.ClusterID != cluster:
		return fmt.Sprintf("it belongs to cluster %q, not %q", o.ClusterID, cluster)
	case !p.Orphans.inScope(o.Namespace):
		return fmt.Sprintf("its Proxy's namespace %q is not watched (--namespace)", o.Namespace)
	case inst.Incarnation != s.Incarnation:
		return "its incarnation has changed"
	case !p.Orphans.oldEnough(inst, p.now()):
		return "it is not old enough"
	case o.Namespace == "" || o.Name == "": // Its workflow cannot be looked up.
		return "its owner metadata is incomplete"
	}
	return ""
}

// proxyExists reports whether a Proxy in the watched namespaces has this UID. It bypasses the cache.
func (p *Provider) proxyExists(ctx context.Context, uid string) (bool, error) {
	namespaces := p.Orphans.Namespaces
	if len(namespaces) == 0 {
		namespaces = []string{metav1.NamespaceAll}
	}
	for _, ns := range namespaces {
		found, err := p.proxyExistsIn(ctx, ns, uid)
		if ns != metav1.NamespaceAll && apierrors.IsForbidden(err) {
			continue // inUse reads the instance's own namespace, and fails if that is forbidden
		}

		if found || err != nil {
			return found, err
		}
	}
	return false, nil
}

func (p *Provider) proxyExistsIn(ctx context.Context, namespace, uid string) (bool, error) {
	options := &client.ListOptions{Namespace: namespace, Limit: pageSize}
	for {
		var page metav1.PartialObjectMetadataList
		page.SetGroupVersionKind(crawl.GroupVersion.WithKind("ProxyList"))
		if err := p.Live.List(ctx, &page, options); err != nil {
			return false, fmt.Errorf("list all Proxies: %w", err)
		}
		for i := range page.Items {
			if string(page.Items[i].UID) == uid {
				return true, nil
			}
		}
		if options.Continue = page.Continue; options.Continue == "" {
			return false, nil
		}
	}
}
