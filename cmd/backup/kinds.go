package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

const (
	pageSize = 500
	parallel = 8
	// storeType is the type of the Secrets in which Fairlead stores add-on data: release histories, renders, plans
	// and inventories. The key Secret (storage.KeySecret) has this type too.
	storeType = "rendimiento.ai/addon-set"
)

var (
	kindSecret    = corev1.SchemeGroupVersion.WithKind("Secret")
	kindConfigMap = corev1.SchemeGroupVersion.WithKind("ConfigMap")
	kindProxy     = crawl.GroupVersion.WithKind("Proxy")
	kindPool      = crawl.GroupVersion.WithKind("ProxyPool")
	kindAddon     = addons.GroupVersion.WithKind("Addon")
	kindGitSync   = addons.GroupVersion.WithKind("GitSync")

	// ownKinds are Fairlead's kinds in restore order: Proxies before their pool, and Addons before their
	// GitSync. A pool or GitSync that was restored first would find its Proxies or Addons missing, and create new
	// ones.
	ownKinds     = []schema.GroupVersionKind{kindProxy, kindPool, kindAddon, kindGitSync}
	restoreOrder = slices.Concat([]schema.GroupVersionKind{kindSecret, kindConfigMap}, ownKinds)
)

// id identifies an object across clusters.
type id struct {
	kind            schema.GroupVersionKind
	namespace, name string
}

func idOf(o *object) id { return id{o.GroupVersionKind(), o.GetNamespace(), o.GetName()} }

func (i id) String() string { return i.kind.Kind + " " + path.Join(i.namespace, i.name) }

// list returns all objects of a kind in namespace, or in all namespaces if namespace is empty.
func list(ctx context.Context, c client.Reader, kind schema.GroupVersionKind, namespace string) ([]*object, error) {
	var all []*object
	for options := (&client.ListOptions{Namespace: namespace, Limit: pageSize}); ; {
		var page unstructured.UnstructuredList
		page.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))
		if err := c.List(ctx, &page, options); err != nil {
			return nil, fmt.Errorf("list the objects of kind %s: %w", kind.Kind, err)
		}
		for i := range page.Items {
			all = append(all, &page.Items[i])
		}
		if options.Continue = page.GetContinue(); options.Continue == "" {
			return all, nil
		}
	}
}

// listOwn returns the objects of Fairlead's kinds, and the kinds whose CRD is not installed.
func listOwn(ctx context.Context, c client.Reader) (all []*object, missing []schema.GroupVersionKind, err error) {
	for _, kind := range ownKinds {
		objects, err := list(ctx, c, kind, "")
		if meta.IsNoMatchError(err) {
			missing = append(missing, kind)
		} else if err != nil {
			return nil, nil, err
		}
		all = append(all, objects...)
	}
	if len(missing) == len(ownKinds) {
		return nil, nil, errors.New("the cluster has none of Fairlead's CRDs; check the kubeconfig, or install Fairlead first")
	}
	return all, missing, nil
}

// listData lists Secrets and ConfigMaps, once for each combination of kind and namespace in ids. It ignores the
// names in ids. Listing is faster than getting each object, because a long proxy list may have one credentials
// Secret per proxy.
func listData(ctx context.Context, c client.Reader, ids []id) (map[id]*object, error) {
	found, listed := map[id]*object{}, map[id]bool{}
	for _, scope := range ids {
		if scope.name = ""; listed[scope] || slices.Contains(ownKinds, scope.kind) {
			continue
		}
		listed[scope] = true
		objects, err := list(ctx, c, scope.kind, scope.namespace)
		if err != nil {
			return nil, err
		}
		for _, o := range objects {
			found[idOf(o)] = o
		}
	}
	return found, nil
}

// references returns the Secrets and ConfigMaps that the specs of the given objects refer to. It matches any field
// whose name ends in SecretRef or ConfigMapRef, so that a reference added to a CRD needs no change here. `system`
// is Fairlead's namespace, which is the default for references from cluster-scoped objects.
func references(objects []*object, system string) map[id]bool {
	found := map[id]bool{}
	for _, o := range objects {
		addReferences(found, "spec", o.Object["spec"], cmp.Or(o.GetNamespace(), system))
	}
	for own := range teamLogins(objects, system) {
		found[own] = true
	}
	return found
}

func addReferences(to map[id]bool, field string, value any, namespace string) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			addReferences(to, strings.TrimSuffix(field, "s"), item, namespace)
		}
	case map[string]any:
		name, _ := value["name"].(string)
		explicit, _ := value["namespace"].(string)
		for suffix, kind := range map[string]schema.GroupVersionKind{"secretref": kindSecret, "configmapref": kindConfigMap} {
			if name != "" && strings.HasSuffix(strings.ToLower(field), suffix) {
				to[id{kind, cmp.Or(explicit, namespace), name}] = true
			}
		}
		for key, child := range value {
			if key != "values" { // skip chart values: they refer to the add-on's own objects, which are not backed up
				addReferences(to, key, child, namespace)
			}
		}
	}
}

func sorted[V any](m map[id]V) []id {
	return slices.SortedFunc(maps.Keys(m), func(a, b id) int { return cmp.Compare(a.String(), b.String()) })
}

func secretType(o *object) string {
	t, _ := o.Object["type"].(string)
	return t
}

// count describes objects, as in "2 Secrets, 1 Proxy".
func count(objects []*object) string {
	var parts []string
	for _, kind := range restoreOrder {
		switch n := len(ofKind(objects, kind)); {
		case n == 1:
			parts = append(parts, "1 "+kind.Kind)
		case n > 1:
			parts = append(parts, fmt.Sprintf("%d %s", n, strings.Replace(kind.Kind+"s", "Proxys", "Proxies", 1)))
		}
	}
	return cmp.Or(strings.Join(parts, ", "), "no objects")
}

func proxyCount(n int) string {
	if n == 1 {
		return "1 proxy"
	}
	return fmt.Sprintf("%d proxies", n)
}

func ofKind(objects []*object, kind schema.GroupVersionKind) []*object {
	return slices.DeleteFunc(slices.Clone(objects), func(o *object) bool { return o.GroupVersionKind() != kind })
}

// each calls do for all items, several at a time, and returns the first error. That error also cancels the
// context of the other calls.
func each[T any](ctx context.Context, items []T, do func(context.Context, T) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallel)
	for _, item := range items {
		group.Go(func() error { return do(ctx, item) })
	}
	return group.Wait()
}
