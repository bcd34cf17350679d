package folder

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"example.com/fairlead/internal/addons/manifest"
)

// publicFields are the non-sensitive fields of Secrets and their patches.
var publicFields = []string{"apiVersion", "kind", "metadata", "name", "namespace", "type", "op", "path", "from"}

// secretsInPatch returns the potentially secret values in a kustomize patch. The caller has checked that the patch
// targets Secrets.
func (t *tree) secretsInPatch(patch map[string]any, dir string) [][]byte {
	inline, _ := patch["patch"].(string)
	file, _ := patch["path"].(string)
	var all [][]byte
	for _, data := range [][]byte{[]byte(inline), t.read[path.Join(dir, file)]} {
		documents, err := manifest.Values(file, data)
		if err != nil {
			all = append(all, guessSecrets(data)...)
		}
		for _, document := range documents {
			all = append(all, leaves(document)...)
		}
	}
	return all
}

// leaves returns the strings and numbers in value, except those under one of publicFields.
func leaves(value any) [][]byte {
	var all [][]byte
	switch value := value.(type) {
	case map[string]any:
		for name, content := range value {
			if !slices.Contains(publicFields, name) {
				all = append(all, leaves(content)...)
			}
		}
	case []any:
		for _, item := range value {
			all = append(all, leaves(item)...)
		}
	case nil, bool:
	default:
		all = append(all, fmt.Append(nil, value))
	}
	return all
}

// guessSecrets returns the potential secrets in malformed YAML: field values and lines without a key.
func guessSecrets(data []byte) [][]byte {
	var all [][]byte
	for line := range strings.Lines(string(data)) {
		all = append(all, valueAfterKey(line)...)
		for _, part := range strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune("{}[],", r) }) {
			all = append(all, valueAfterKey(part)...)
		}
	}
	return all
}

// valueAfterKey returns the value in a fragment of YAML, if it may be secret.
func valueAfterKey(text string) [][]byte {
	text = strings.TrimLeft(strings.TrimSpace(text), "- ")
	name, value, named := strings.Cut(text, ": ")
	switch {
	case !named && strings.HasSuffix(text, ":"):
		return nil
	case !named:
		value = text
	case slices.Contains(publicFields, strings.Trim(name, `'"`)):
		return nil
	}
	value = strings.TrimSpace(value)
	if strings.HasPrefix(value, "!") { // skip a YAML tag, such as !!binary
		_, value, _ = strings.Cut(value, " ")
	}
	if value = strings.Trim(value, `'"`); len(value) < minGuessLength {
		return nil
	}
	return [][]byte{[]byte(value)}
}

// minGuessLength is the minimum length of a guessed secret. Shorter fragments are usually YAML punctuation.
const minGuessLength = 3
