package plan

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"example.com/fairlead/internal/addons/manifest"
)

// IsConfig reports whether id is a ConfigMap or a Secret.
func IsConfig(id manifest.ID) bool {
	return id.Group == "" && (id.Kind == "ConfigMap" || id.Kind == "Secret")
}

// Required returns the ConfigMaps and Secrets without which a workload or a hook of set cannot start a pod. The values
// are notes for Request.Needed.
func Required(set manifest.Set) map[manifest.ID]string {
	notes := map[manifest.ID]string{}

	users := slices.Clone(set.Objects)
	for _, h := range set.Hooks {
		users = append(users, h.Object)
	}

	for _, o := range users {
		for _, r := range referencesOf(o.Unstructured) {
			if !r.optional && notes[r.id] == "" {
				notes[r.id] = o.ID().String() + " requires it"
			}
		}
	}

	return notes
}

// reference is a pod's use of a ConfigMap or Secret. An image pull Secret is never optional: without it, a private image
// runs only on the nodes that have it cached.
type reference struct {
	id       manifest.ID
	optional bool
}

// configOf returns the ConfigMaps and Secrets that a pod or a workload refers to.
func configOf(o *unstructured.Unstructured) (ids []manifest.ID) {
	for _, r := range referencesOf(o) {
		ids = append(ids, r.id)
	}

	return ids
}

func referencesOf(o *unstructured.Unstructured) (all []reference) {
	// The schemas of a CRD are large, and have no pods.
	if manifest.IsDefinition(o.GroupVersionKind().GroupKind()) {
		return nil
	}

	references(o.Object["spec"], func(kind string, fields map[string]any) {
		for _, key := range []string{"name", "secretName"} {
			if name, ok := fields[key].(string); ok {
				id := manifest.ID{GroupKind: schema.GroupKind{Kind: kind}, Namespace: o.GetNamespace(), Name: name}
				all = append(all, reference{id: id, optional: fields["optional"] == true})
			}
		}
	})

	return all
}

// references calls found for each reference to a ConfigMap or Secret in the pod specs below node.
func references(node any, found func(kind string, fields map[string]any)) {
	switch node := node.(type) {
	case []any:
		for _, element := range node {
			references(element, found)
		}
	case map[string]any:
		for key, value := range node {
			switch key {
			case "configMap", "configMapRef", "configMapKeyRef":
				eachReference("ConfigMap", value, found)
			case "secret", "secretRef", "secretKeyRef", "imagePullSecrets", "nodePublishSecretRef", "azureFile":
				eachReference("Secret", value, found)
			default:
				references(value, found)
			}
		}
	}
}

// eachReference calls found with node, or with each element if node is a list.
func eachReference(kind string, node any, found func(kind string, fields map[string]any)) {
	list, ok := node.([]any)
	if !ok {
		list = []any{node}
	}

	for _, element := range list {
		fields, _ := element.(map[string]any)
		found(kind, fields)
	}
}
