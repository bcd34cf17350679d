package sweep

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/ref"
	"example.com/fairlead/temporal/wire"
)

// Providers lists the providers in the providers file.
type Providers interface {
	Names() []string
	// Certain reports whether the file was loaded without errors. If not, a provider that is missing from Names
	// may still be configured.
	Certain() bool
}

// Objects implements the activity that sweeps all Proxy objects.
type Objects struct {
	// Cache lists Proxies.
	Cache client.Reader
	// Live is used for uncached reads and for writes.
	Live      client.Client
	Workflows Workflows
	Providers Providers
	// Shared means that other installations may also manage ProviderHealth objects in this cluster. If it is set,
	// Sweep deletes no ProviderHealth.
	Shared bool
	Log    *slog.Logger
}

// Sweep starts a workflow for every Proxy that has none, and deletes the ProviderHealth objects of providers
// that were removed from the providers file.
func (o *Objects) Sweep(ctx context.Context) (wire.ObjectSweepResult, error) {
	pruned, pruneErr := o.prune(ctx)
	result := wire.ObjectSweepResult{Pruned: pruned}
	all, err := listProxies(ctx, o.Cache)
	if err != nil {
		return result, errors.Join(err, pruneErr)
	}
	result.Objects = len(all)
	running, err := o.Workflows.ListRunning(ctx)
	if err != nil {
		return result, errors.Join(err, pruneErr)
	}
	result.Started, err = o.startAll(ctx, withoutWorkflow(all, running))
	return result, errors.Join(err, pruneErr)
}

// withoutWorkflow returns the Proxies without a running workflow. It omits:
//   - Released Proxies, which are being deleted and have nothing left to clean up;
//   - Deferred Proxies, which are new members of a large pool. The starter limits how many of their workflows
//     start at a time, and starting them here would bypass that limit.
func withoutWorkflow(all []crawl.Proxy, running map[string]bool) []wire.ProxyRef {
	var refs []wire.ProxyRef
	for i := range all {
		if ref := ref.Of(&all[i]); !all[i].Released() && !all[i].Deferred() && !running[wire.ProxyID(ref)] {
			refs = append(refs, ref)
		}
	}
	return refs
}

// startAll starts the missing workflows. It rechecks each Proxy first, because both the workflow list and the
// cache may be stale.
func (o *Objects) startAll(ctx context.Context, refs []wire.ProxyRef) (started int, err error) {
	signaled := make(chan wire.ProxyRef, len(refs))
	_, err = forEach(ctx, refs, func(ctx context.Context, ref wire.ProxyRef) error {
		needed, err := o.needsWorkflow(ctx, ref)
		if err != nil || !needed {
			return err
		}
		if err := o.Workflows.Changed(ctx, ref); err != nil {
			return err
		}
		signaled <- ref
		return nil
	})
	close(signaled)
	for ref := range signaled {
		started++
		o.Log.Info("started the missing workflow of a Proxy", "proxy", ref.String())
	}
	return started, err
}

// needsWorkflow reports whether the Proxy exists and its workflow is not running.
func (o *Objects) needsWorkflow(ctx context.Context, ref wire.ProxyRef) (bool, error) {
	running, err := o.Workflows.Running(ctx, ref)
	if running || err != nil {
		return false, err
	}
	var m metav1.PartialObjectMetadata
	m.SetGroupVersionKind(crawl.GroupVersion.WithKind("Proxy"))
	err = o.Live.Get(ctx, client.ObjectKey{Namespace: ref.Namespace, Name: ref.Name}, &m)
	if err != nil && !apierrors.IsNotFound(err) {
		return false, fmt.Errorf("read Proxy %s: %w", ref, err)
	}
	return err == nil && string(m.UID) == ref.UID, nil
}

// prune deletes the ProviderHealth of each provider that is known to have been removed. It ignores objects
// without Fairlead's managed-by label.
func (o *Objects) prune(ctx context.Context) (pruned []string, err error) {
	names := o.Providers.Names()
	if o.Shared || !o.Providers.Certain() {
		return nil, nil
	}
	var list crawl.ProviderHealthList
	if err := o.Live.List(ctx, &list, client.MatchingLabels{labelManagedBy: managedBy}); err != nil {
		return nil, fmt.Errorf("list ProviderHealth: %w", err)
	}
	var problems []error
	for i := range list.Items {
		h := &list.Items[i]
		if slices.ContainsFunc(names, func(name string) bool { return provider.ObjectName(name) == h.Name }) {
			continue
		}
		if err := o.Live.Delete(ctx, h, client.Preconditions{UID: &h.UID}); client.IgnoreNotFound(err) != nil {
			problems = append(problems, fmt.Errorf("delete ProviderHealth %s of a removed provider: %w", h.Name, err))
			continue
		}
		pruned = append(pruned, h.Name)
	}
	return pruned, errors.Join(problems...)
}
