package checker

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"example.com/fairlead/internal/addons/manifest"
)

// placeholderText matches a placeholder or a misspelling of one, up to the end of the variable's name. Group 1 is the $
// that escapes it.
var placeholderText = regexp.MustCompile(`(\$?)\$\{\{\s*cluster[-.\w]*`)

// PlaceholderWarnings names the objects and hooks of a render that hold the text of a placeholder, unless the definition
// escapes that text. It quotes nothing, because the object may be a Secret.
func PlaceholderWarnings(definition []byte, set manifest.Set) (warnings []string) {
	isUnescaped := func(match []string) bool { return match[1] == "" && !bytes.Contains(definition, []byte("$"+match[0])) }
	hasPlaceholder := func(text string) bool {
		return strings.Contains(text, "${{") && slices.ContainsFunc(placeholderText.FindAllStringSubmatch(text, -1), isUnescaped)
	}

	hasEncoded := func(text string) bool {
		decoded, _ := base64.StdEncoding.DecodeString(text) // the API server rejects invalid base64
		return hasPlaceholder(string(decoded))
	}

	for _, o := range objectsAndHooks(set) {
		if anyText(o.Object, hasPlaceholder) || o.GetKind() == "Secret" && anyText(o.Object["data"], hasEncoded) {
			warnings = append(warnings, fmt.Sprintf("%s has the text ${{ cluster, which is not replaced: a placeholder is ${{ cluster.NAME }}, "+
				"and works only in a definition, not in a variable, a values file or a manifest", o.ID()))
		}
	}

	return warnings
}

// anyText reports whether a key or a string of a decoded JSON value matches.
func anyText(value any, matches func(string) bool) bool {
	switch v := value.(type) {
	case string:
		return matches(v)
	case []any:
		return slices.ContainsFunc(v, func(item any) bool { return anyText(item, matches) })
	case map[string]any:
		for key, child := range v {
			if matches(key) || anyText(child, matches) {
				return true
			}
		}
	}

	return false
}
