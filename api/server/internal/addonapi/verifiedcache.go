package addonapi

import (
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// verifiedCache answers as the uncached Reader does. It takes the list of all Addons from the cache if Kubernetes
// confirms each resourceVersion, which saves encoding and decoding their statuses.
type verifiedCache struct {
	client.Reader

	store store
}

// List implements client.Reader. Addons may share memory with the cache, and must not be modified.
func (c verifiedCache) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	if all, ok := list.(*addons.AddonList); ok && len(opts) == 0 {
		if cached, current := c.cachedAddons(ctx); current {
			all.Items = cached
			return nil
		}
	}

	return c.Reader.List(ctx, list, opts...)
}

// cachedAddons returns the cached Addons, and whether they are known to equal those in Kubernetes.
func (c verifiedCache) cachedAddons(ctx context.Context) (cached []addons.Addon, current bool) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()

	// Kubernetes sorts this list by name, as store.list does.
	var live metav1.PartialObjectMetadataList

	live.SetGroupVersionKind(addons.GroupVersion.WithKind("AddonList"))

	if err := c.Reader.List(ctx, &live); err != nil {
		return nil, false
	}

	cached, err := c.store.list(ctx)

	return cached, err == nil && slices.EqualFunc(cached, live.Items, func(a addons.Addon, m metav1.PartialObjectMetadata) bool {
		return a.UID == m.UID && a.Name == m.Name && a.ResourceVersion == m.ResourceVersion
	})
}
