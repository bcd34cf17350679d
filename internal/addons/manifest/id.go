package manifest

import (
	"encoding/json"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// ID identifies an object in a cluster, independent of its API version.
type ID struct {
	schema.GroupKind

	Namespace, Name string
}

// storedID is the JSON form of an ID; schema.GroupKind has no JSON tags.
type storedID struct {
	Group     string `json:"group,omitempty"`
	Kind      string `json:"kind"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
}

// IDOf returns the ID of o. The name is empty if o uses generateName.
func IDOf(o *unstructured.Unstructured) ID {
	return ID{GroupKind: o.GroupVersionKind().GroupKind(), Namespace: o.GetNamespace(), Name: o.GetName()}
}

// ID returns the object's ID.
func (o Object) ID() ID { return IDOf(o.Unstructured) }

// String formats the ID as "Deployment.apps shop/web".
func (id ID) String() string {
	name := id.Name
	if id.Namespace != "" {
		name = id.Namespace + "/" + name
	}
	return id.GroupKind.String() + " " + name
}

// MarshalJSON writes group, kind, namespace and name.
func (id ID) MarshalJSON() ([]byte, error) {
	return json.Marshal(storedID{Group: id.Group, Kind: id.Kind, Namespace: id.Namespace, Name: id.Name})
}

// UnmarshalJSON reads what MarshalJSON writes.
func (id *ID) UnmarshalJSON(data []byte) error {
	var stored storedID
	if err := json.Unmarshal(data, &stored); err != nil {
		return err
	}
	*id = ID{GroupKind: schema.GroupKind{Group: stored.Group, Kind: stored.Kind}, Namespace: stored.Namespace, Name: stored.Name}
	return nil
}

// IsDefinition reports whether gk is CustomResourceDefinition.
func IsDefinition(gk schema.GroupKind) bool {
	return gk == schema.GroupKind{Group: "apiextensions.k8s.io", Kind: "CustomResourceDefinition"}
}

// IsAddon reports whether gk is Addon. An add-on may contain other Addons.
func IsAddon(gk schema.GroupKind) bool {
	return gk == schema.GroupKind{Group: "rendimiento.ai", Kind: "Addon"}
}
