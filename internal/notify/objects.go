package notify

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// Objects selects what a Monitor checks.
type Objects struct {
	// Live reads the kinds whose CRD is optional, because an informer would block on a missing one.
	Live client.Client
	// Addons reads Addon objects. It is nil if the installation does not manage add-ons.
	Addons client.Reader
	// Proxies enables the alerts of pools and providers.
	Proxies bool
	// Namespaces limits the pools. Empty means all.
	Namespaces []string
}

type observation struct {
	// findings has a key for every object that exists.
	findings map[subject][]finding
	// listed has the kinds whose lists are complete.
	listed map[string]bool
}

func (o Objects) observe(ctx context.Context) (observation, error) {
	seen := observation{findings: map[subject][]finding{}, listed: map[string]bool{}}
	var err error
	if o.Addons != nil {
		err = errors.Join(seen.list(ctx, o.Addons, "Addon", &addons.AddonList{}), seen.list(ctx, o.Live, "GitSync", &addons.GitSyncList{}))
	}
	if o.Proxies {
		err = errors.Join(err, seen.list(ctx, o.Live, "ProxyPool", &crawl.ProxyPoolList{}, o.Namespaces...), seen.list(ctx, o.Live, "Provider", &crawl.ProviderHealthList{}))
	}
	return seen, err
}

func (seen observation) list(ctx context.Context, from client.Reader, kind string, list client.ObjectList, namespaces ...string) error {
	if len(namespaces) == 0 {
		namespaces = []string{""}
	}
	for _, namespace := range namespaces {
		err := from.List(ctx, list, client.InNamespace(namespace), client.UnsafeDisableDeepCopy)
		if meta.IsNoMatchError(err) {
			return nil
		} else if err != nil {
			return fmt.Errorf("list %ss: %w", kind, err)
		}
		if err := meta.EachListItem(list, func(item runtime.Object) error {
			o, err := meta.Accessor(item)
			if err == nil {
				seen.findings[subject{kind, o.GetNamespace(), o.GetName()}] = findingsOf(item)
			}
			return err
		}); err != nil {
			return err
		}
	}
	seen.listed[kind] = true
	return nil
}

func findingsOf(item runtime.Object) []finding {
	switch o := item.(type) {
	case *addons.Addon:
		return addonFindings(o)
	case *addons.GitSync:
		return gitSyncFindings(o)
	case *crawl.ProxyPool:
		return poolFindings(o)
	case *crawl.ProviderHealth:
		return providerFindings(o)
	}
	return nil
}
