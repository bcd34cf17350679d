package cluster

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
)

// Capabilities returns the API server's version and APIs, cached for up to 30 seconds. If discovery failed for
// some API groups, the result named partial is a message that describes them.
func (c *Cluster) Capabilities(ctx context.Context) (caps render.Capabilities, partial string, err error) {
	now, err := c.discovery.get(ctx, discoveryTTL)
	if err != nil {
		return render.Capabilities{}, "", err
	}
	return now.Capabilities, now.partial(), nil
}

// Refresh invalidates the discovery cache. Call it after changing which kinds the cluster serves, for example by
// applying a CRD.
func (c *Cluster) Refresh() { c.discovery.invalidate() }

// Scope returns a function that reports whether a served kind is namespaced.
func (c *Cluster) Scope() manifest.Scope {
	return func(gvk schema.GroupVersionKind) (namespaced, known bool) {
		mapping, err := c.Mapper.RESTMapping(gvk.GroupKind(), gvk.Version)
		if err != nil {
			return false, false
		}
		return isNamespaced(mapping), true
	}
}

// Lookup reads an object, or lists the kind if q has no name. It returns nil if the object or the kind does not
// exist.
func (c *Cluster) Lookup(ctx context.Context, q render.Question) (map[string]any, error) {
	gv, err := schema.ParseGroupVersion(q.APIVersion)
	if err != nil {
		return nil, err
	}
	mapping, err := c.Mapper.RESTMapping(schema.GroupKind{Group: gv.Group, Kind: q.Kind}, gv.Version)
	if meta.IsNoMatchError(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("resolve the resource of %s %s: %w", q.APIVersion, q.Kind, err)
	}
	var resource dynamic.ResourceInterface = c.Dynamic.Resource(mapping.Resource)
	if isNamespaced(mapping) && q.Namespace != "" {
		resource = c.Dynamic.Resource(mapping.Resource).Namespace(q.Namespace)
	}
	object, err := read(ctx, resource, q.Name)
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	return object, err
}

func read(ctx context.Context, resource dynamic.ResourceInterface, name string) (map[string]any, error) {
	if name == "" {
		list, err := resource.List(ctx, metav1.ListOptions{})
		if err != nil {
			return nil, err
		}
		return list.UnstructuredContent(), nil
	}
	object, err := resource.Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	return object.Object, nil
}

func isNamespaced(m *meta.RESTMapping) bool { return m.Scope.Name() == meta.RESTScopeNameNamespace }
