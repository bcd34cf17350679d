package manifest

import (
	"maps"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Placement is the install target of an add-on.
type Placement struct {
	// Namespace is the default for namespaced objects.
	Namespace string
	Scope     Scope
}

// Placed is a Set (the objects and hooks of one render) whose namespaces Place has resolved.
type Placed struct {
	Set

	// Foreign lists the objects that specify a namespace other than the add-on's.
	Foreign []ID
	// Unknown lists the objects whose kind the Scope does not recognize. Place leaves them unchanged.
	Unknown []ID
}

// Place returns a copy of set with namespaces resolved as Helm and kubectl do: a namespaced object without a
// namespace gets the default, and a cluster-scoped object has its namespace cleared.
func Place(set Set, to Placement) Placed {
	scope := to.Scope.withDefinitions(set.Objects)
	var placed Placed
	place := func(o Object) Object {
		namespaced, known := scope(o.GroupVersionKind())
		switch namespace := o.GetNamespace(); {
		case !known:
			placed.Unknown = append(placed.Unknown, o.ID())
		case !namespaced && namespace != "":
			return o.withNamespace("")
		case namespaced && namespace == "":
			return o.withNamespace(to.Namespace)
		case namespaced && namespace != to.Namespace:
			placed.Foreign = append(placed.Foreign, o.ID())
		}
		return o
	}
	placed.Set = set.mapObjects(place)
	return placed
}

// Label returns a copy of `set` with a label added to its objects and hooks. Pod templates are not labelled,
// because that would restart the pods of existing workloads that the add-on adopts.
func Label(set Set, name, value string) Set {
	return set.mapObjects(func(o Object) Object { return o.withMetadata("labels", name, value) })
}

// WithMetadata returns a copy of o with additional labels and annotations.
func (o Object) WithMetadata(labels, annotations map[string]string) Object {
	for name, value := range labels {
		o = o.withMetadata("labels", name, value)
	}
	for name, value := range annotations {
		o = o.withMetadata("annotations", name, value)
	}
	return o
}

// withMetadata returns a copy of o with one more label or annotation.
func (o Object) withMetadata(field, name, value string) Object {
	return o.edit(func(metadata map[string]any) {
		before, _ := metadata[field].(map[string]any)
		entries := map[string]any{}
		maps.Copy(entries, before)
		entries[name] = value
		metadata[field] = entries
	})
}

// WithNamespace prepends a Namespace object to `set`, unless the set already has a Namespace of that name. The new
// object is marked Shared, so it is created if missing and never updated.
func WithNamespace(set Set, name, source string) Set {
	namespace := Object{
		Unstructured: &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]any{"name": name},
		}},
		Source: source, Shared: true,
	}
	for _, o := range set.Objects {
		if id := o.ID(); id.GroupKind == namespace.ID().GroupKind && id.Name == name {
			return set
		}
	}
	set.Objects = append([]Object{namespace}, set.Objects...)
	return set
}

// mapObjects returns a copy of s with change applied to every object and hook.
func (s Set) mapObjects(change func(Object) Object) Set {
	changed := s
	changed.Objects, changed.Hooks = nil, nil
	for _, o := range s.Objects {
		changed.Objects = append(changed.Objects, change(o))
	}
	for _, h := range s.Hooks {
		h.Object = change(h.Object)
		changed.Hooks = append(changed.Hooks, h)
	}
	return changed
}

func (o Object) withNamespace(namespace string) Object {
	return o.edit(func(metadata map[string]any) {
		if namespace == "" {
			delete(metadata, "namespace")
			return
		}
		metadata["namespace"] = namespace
	})
}

// edit returns a shallow copy of o with changed metadata.
func (o Object) edit(change func(metadata map[string]any)) Object {
	object := maps.Clone(o.Object)
	before, _ := object["metadata"].(map[string]any)
	metadata := maps.Clone(before)
	change(metadata)
	object["metadata"] = metadata
	o.Unstructured = &unstructured.Unstructured{Object: object}
	return o
}
