package plan

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"example.com/fairlead/internal/addons/manifest"
)

// IsConfig reports whether id is a ConfigMap or a Secret.
func IsConfig(id manifest.ID) bool {
	return id.Group == "" && (id.Kind == "ConfigMap" || id.Kind == "Secret")
}

// configOf returns the ConfigMaps and Secrets that a pod or a workload refers to.
func configOf(o *unstructured.Unstructured) (ids []manifest.ID) {
	references(o.Object["spec"], func(kind, name string) {
		ids = append(ids, manifest.ID{GroupKind: schema.GroupKind{Kind: kind}, Namespace: o.GetNamespace(), Name: name})
	})

	return ids
}

// references calls found for each ConfigMap and Secret that the pod specs below node refer to.
func references(node any, found func(kind, name string)) {
	switch node := node.(type) {
	case []any:
		for _, element := range node {
			references(element, found)
		}
	case map[string]any:
		for key, value := range node {
			switch key {
			case "configMap", "configMapRef", "configMapKeyRef":
				referencedNames(value, func(name string) { found("ConfigMap", name) })
			case "secret", "secretRef", "secretKeyRef", "imagePullSecrets", "nodePublishSecretRef", "azureFile":
				referencedNames(value, func(name string) { found("Secret", name) })
			default:
				references(value, found)
			}
		}
	}
}

// referencedNames calls found with the name in a reference, or in each of a list of references.
func referencedNames(node any, found func(string)) {
	list, ok := node.([]any)
	if !ok {
		list = []any{node}
	}

	for _, element := range list {
		reference, _ := element.(map[string]any)
		for _, key := range []string{"name", "secretName"} {
			if name, ok := reference[key].(string); ok {
				found(name)
			}
		}
	}
}
