package manifest

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// As in the API server, stringData overrides data.
func TestSecretData(t *testing.T) {
	for name, test := range map[string]struct{ object, want string }{
		"only stringData": {"{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {k: text}}", "{apiVersion: v1, kind: Secret, metadata: {name: a}, data: {k: dGV4dA==}}"},
		"both": {
			"{apiVersion: v1, kind: Secret, metadata: {name: a}, data: {k: b2xk, other: b2xk}, stringData: {k: text}}",
			"{apiVersion: v1, kind: Secret, metadata: {name: a}, data: {k: dGV4dA==, other: b2xk}}",
		},
		"a value that is not a string": {"{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {k: 1}}", "{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {k: 1}}"},
		"another kind":                 {"{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, stringData: {k: text}}", "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, stringData: {k: text}}"},
		"only data, empty":             {"{apiVersion: v1, kind: Secret, metadata: {name: a}, data: {}}", "{apiVersion: v1, kind: Secret, metadata: {name: a}, data: {}}"},
	} {
		t.Run(name, func(t *testing.T) {
			set := Set{Objects: parsed(t, test.object)}
			got := SecretData(set)
			if diff := cmp.Diff(parsed(t, test.want)[0].Object, got.Objects[0].Object); diff != "" {
				t.Errorf("object (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(parsed(t, test.object)[0].Object, set.Objects[0].Object); diff != "" {
				t.Errorf("the set was changed (-want +got):\n%s", diff)
			}
		})
	}
}
