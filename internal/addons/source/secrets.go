package source

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"example.com/fairlead/internal/addons/render"
)

// minSecretLength is the length below which a value is not masked, because it would match many ordinary words.
const minSecretLength = 4

// maskable returns the secrets that are long enough to mask.
func maskable(secrets [][]byte) [][]byte {
	return slices.DeleteFunc(slices.Clone(secrets), func(s []byte) bool { return len(s) < minSecretLength })
}

// secretsIn returns the strings to mask for a values file. These are its strings and numbers, formatted as
// templates print them, and also its whole lines, because error messages may quote them.
func secretsIn(text []byte) [][]byte {
	var all [][]byte
	add := func(s string) {
		if len(s) >= minSecretLength {
			all = append(all, []byte(s))
		}
	}

	documents, _ := render.ValuesDocuments(text, true)
	for _, document := range documents {
		if values, err := render.Values(document); err == nil {
			walkLeaves(values, add)
		}
	}
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); !strings.HasSuffix(line, ":") { // skip a key without a value
			add(line)
		}
	}
	return all
}

// walkLeaves calls add with each string and number in v.
func walkLeaves(v any, add func(string)) {
	switch v := v.(type) {
	case map[string]any:
		for _, child := range v {
			walkLeaves(child, add)
		}
	case []any:
		for _, child := range v {
			walkLeaves(child, add)
		}
	case string:
		add(v)
	case float64:
		add(strconv.FormatFloat(v, 'f', -1, 64))
	case int64:
		add(strconv.FormatInt(v, 10))
		add(fmt.Sprint(float64(v))) // Helm may decode an integer as a float64, which prints as 1e+06
	case json.Number:
		add(v.String())
	}
}
