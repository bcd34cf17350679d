package source

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/text"
)

// This file records the keys of a chart's values, so that a later plan can name those that changed.

const (
	// maxValueKeys bounds the record at about 500 kB.
	maxValueKeys = 5000
	// maxKeyName and keyDigestLength are in bytes.
	maxKeyName      = 80
	keyDigestLength = 16
)

// valueKeys returns storage.Render.ValueKeys for a render that is not stored yet.
func (r *rendering) valueKeys(known []storage.Render) map[string]string {
	// A stored render of the same values supplies the record, even if an earlier release has left it none. Otherwise a
	// render that comes out unchanged would get another digest, and be stored again.
	if i := slices.IndexFunc(known, func(k storage.Render) bool { return k.Input.Content == r.inputDigest }); i >= 0 {
		return known[i].ValueKeys
	}

	keys := map[string]string{}
	isPublic := r.publicKeys()

	walkKeys(r.values, nil, func(path []string, value any) {
		encoded, _ := json.Marshal([]any{path, value}) // the input's digest has encoded the same values
		keys[fmt.Sprintf("%.*s", keyDigestLength, r.Hash(encoded))] = keyName(path, isPublic)
	})

	// With a partial record, a key that was left out would look like a changed one.
	if len(keys) > maxValueKeys {
		return nil
	}

	return keys
}

// publicKeys returns a function that reports whether a key may be shown. A key can be a secret itself, as in a map from
// tokens to roles, and a Secret, a SOPS file or a variable can supply it. So it must occur in an input that is not secret.
func (r *rendering) publicKeys() func(key string) bool {
	if !r.hasSecrets {
		return func(string) bool { return true }
	}

	words := r.tracer(r.addon, r.in, r.pipelineOutput, nil).publicWords()
	secrets := mask.New(r.in.secrets)

	return func(key string) bool { return len(words.Among([][]byte{[]byte(key)})) > 0 && secrets.Leaf(key) == key }
}

// walkKeys calls visit for each scalar, list and empty map in values.
func walkKeys(values map[string]any, parent []string, visit func(path []string, value any)) {
	for key, value := range values {
		path := append(slices.Clip(parent), key)

		if children, _ := value.(map[string]any); len(children) > 0 {
			walkKeys(children, path, visit)
		} else {
			visit(path, value)
		}
	}
}

// keyName joins a path with dots. It masks the first key that is not public, and omits those below it.
func keyName(path []string, isPublic func(string) bool) string {
	if i := slices.IndexFunc(path, func(key string) bool { return !isPublic(key) }); i >= 0 {
		path = append(slices.Clone(path[:i]), mask.Masked)
	}

	return text.Middle(strings.Join(strings.Fields(text.Printable(strings.Join(path, "."))), " "), maxKeyName)
}
