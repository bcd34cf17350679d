package manifest

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Scope reports whether a kind is namespaced. known is false if the kind is not recognized.
type Scope func(gvk schema.GroupVersionKind) (namespaced, known bool)

// withDefinitions extends scope with the CRDs in objects.
func (scope Scope) withDefinitions(objects []Object) Scope {
	defined := definedBy(objects)
	return func(gvk schema.GroupVersionKind) (namespaced, known bool) {
		if namespaced, known := scope(gvk); known {
			return namespaced, true
		}
		namespaced, known = defined[gvk.GroupKind()]
		return namespaced, known
	}
}

// definedBy maps the kind of each CRD in objects to whether it is namespaced.
func definedBy(objects []Object) map[schema.GroupKind]bool {
	kinds := map[schema.GroupKind]bool{}
	for _, o := range objects {
		if !IsDefinition(o.GroupVersionKind().GroupKind()) {
			continue
		}
		var gk schema.GroupKind
		gk.Group, _, _ = unstructured.NestedString(o.Object, "spec", "group")
		gk.Kind, _, _ = unstructured.NestedString(o.Object, "spec", "names", "kind")
		scope, _, _ := unstructured.NestedString(o.Object, "spec", "scope")
		kinds[gk] = scope == "Namespaced"
	}
	return kinds
}
