package mask

import (
	"encoding/base64"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// SecretsOf returns the values of a Secret, or nil for another kind.
func SecretsOf(object *unstructured.Unstructured) [][]byte {
	if object == nil || object.GroupVersionKind().GroupKind() != (schema.GroupKind{Kind: "Secret"}) {
		return nil
	}
	var out [][]byte
	for _, field := range []string{"data", "stringData"} {
		values, _ := object.Object[field].(map[string]any)
		for _, value := range values {
			text := fmt.Sprint(value)
			decoded, err := base64.StdEncoding.DecodeString(text)
			if field == "data" && err == nil {
				out = append(out, decoded)
			}
			// Add the undecoded text, unless it is exactly the base64 form of the value added above. A Mask
			// already redacts the base64 form of each value.
			if field != "data" || base64.StdEncoding.EncodeToString(decoded) != text {
				out = append(out, []byte(text))
			}
		}
	}
	return out
}
