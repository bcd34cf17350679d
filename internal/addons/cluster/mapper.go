package cluster

import (
	"context"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// mapper is a RESTMapper backed by the discovery cache.
type mapper struct{ discovery *discoveryCache }

// Reset invalidates the discovery cache.
func (m mapper) Reset() { m.discovery.invalidate() }

func (m mapper) KindFor(r schema.GroupVersionResource) (schema.GroupVersionKind, error) {
	return resolve(m.discovery, r.Group, func(known meta.RESTMapper) (schema.GroupVersionKind, error) { return known.KindFor(r) })
}

func (m mapper) KindsFor(r schema.GroupVersionResource) ([]schema.GroupVersionKind, error) {
	return resolve(m.discovery, r.Group, func(known meta.RESTMapper) ([]schema.GroupVersionKind, error) { return known.KindsFor(r) })
}

func (m mapper) ResourceFor(r schema.GroupVersionResource) (schema.GroupVersionResource, error) {
	return resolve(m.discovery, r.Group, func(known meta.RESTMapper) (schema.GroupVersionResource, error) { return known.ResourceFor(r) })
}

func (m mapper) ResourcesFor(r schema.GroupVersionResource) ([]schema.GroupVersionResource, error) {
	return resolve(m.discovery, r.Group, func(known meta.RESTMapper) ([]schema.GroupVersionResource, error) { return known.ResourcesFor(r) })
}

func (m mapper) RESTMapping(k schema.GroupKind, versions ...string) (*meta.RESTMapping, error) {
	return resolve(m.discovery, k.Group, func(known meta.RESTMapper) (*meta.RESTMapping, error) { return known.RESTMapping(k, versions...) })
}

func (m mapper) RESTMappings(k schema.GroupKind, versions ...string) ([]*meta.RESTMapping, error) {
	return resolve(m.discovery, k.Group, func(known meta.RESTMapper) ([]*meta.RESTMapping, error) { return known.RESTMappings(k, versions...) })
}

func (m mapper) ResourceSingularizer(resource string) (string, error) {
	return resolve(m.discovery, "", func(known meta.RESTMapper) (string, error) { return known.ResourceSingularizer(resource) })
}

// resolve runs query against the cached mapper. If nothing matches, it retries with recent discovery data.
func resolve[T any](cache *discoveryCache, group string, query func(meta.RESTMapper) (T, error)) (T, error) {
	var none T
	ctx := context.Background() // RESTMapper methods take no context, so this discovery cannot be cancelled
	known, err := cache.cached(ctx)
	if err != nil {
		return none, err
	}
	got, err := query(known.mapper)
	if !meta.IsNoMatchError(err) {
		return got, err
	}
	if known, err = cache.get(ctx, minRefreshAge); err != nil {
		return none, err
	}
	got, err = query(known.mapper)
	if failure := known.failure(group); meta.IsNoMatchError(err) && failure != nil {
		return none, failure
	}
	return got, err
}
