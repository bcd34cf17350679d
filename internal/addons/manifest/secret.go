package manifest

import (
	"encoding/base64"
	"maps"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// SecretData returns a copy of set with each Secret's stringData moved to data. Server-side apply
// does not track keys written through stringData, so it would never remove them.
func SecretData(set Set) Set {
	return set.mapObjects(func(o Object) Object {
		plain, ok := o.Object["stringData"].(map[string]any)
		if !ok || o.ID().GroupKind != (schema.GroupKind{Kind: "Secret"}) {
			return o
		}
		for _, value := range plain {
			if _, ok := value.(string); !ok {
				return o // the API server reports the error
			}
		}
		object := maps.Clone(o.Object)
		if data, ok := object["data"].(map[string]any); ok {
			object["data"] = maps.Clone(data)
		}
		FoldStringData(object)
		o.Unstructured = &unstructured.Unstructured{Object: object}
		return o
	})
}

// FoldStringData merges a Secret's stringData into its data, as the API server does.
func FoldStringData(secret map[string]any) {
	texts, ok := secret["stringData"].(map[string]any)
	if !ok {
		return
	}
	data, ok := secret["data"].(map[string]any)
	if !ok {
		data = map[string]any{}
		secret["data"] = data
	}
	for key, value := range texts {
		if text, ok := value.(string); ok {
			value = base64.StdEncoding.EncodeToString([]byte(text))
		}
		data[key] = value
	}
	delete(secret, "stringData")
}
