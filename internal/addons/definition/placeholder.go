package definition

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	yaml3 "go.yaml.in/yaml/v3"
)

// placeholderForm matches the start of a placeholder. Group 1 is the $ that escapes it. Group 2 is the variable's name,
// and is empty unless the placeholder is well formed.
var placeholderForm = regexp.MustCompile(`(\$?)\$\{\{\s*cluster\.(?:(` + variableName + `)\s*\}\})?`)

// expander replaces the placeholders of a definition with one cluster's variables.
type expander struct {
	*problems

	cluster *Cluster
	// bytes counts the inserted text, because a few placeholders could multiply a large variable.
	bytes int
}

// expand returns a copy of a decoded JSON value without placeholders. node supplies line numbers. If typed is set, a
// string that is only a placeholder takes the variable's type.
func (x *expander) expand(node *yaml3.Node, value any, typed bool) any {
	switch v := value.(type) {
	case map[string]any:
		out := make(map[string]any, len(v))
		entryOf := indexEntries(node)

		for _, name := range slices.Sorted(maps.Keys(v)) {
			key, child := entryOf(name)

			expanded := x.text(key, name)
			if _, taken := out[expanded]; taken {
				x.addAt(key, "two keys are %s in cluster %s", quoted(expanded), x.cluster.Name)
			}

			out[expanded] = x.expand(child, v[name], typed)
		}

		return out
	case []any:
		out := make([]any, len(v))
		for i, item := range v {
			out[i] = x.expand(itemOf(node, i), item, typed)
		}

		return out
	case string:
		if m := placeholderForm.FindStringSubmatch(v); typed && m != nil && m[0] == v && isPlaceholder(m) {
			return x.variable(node, m[2])
		}

		return x.text(node, v)
	case emptyField:
		x.addAt(v.node, "%s is empty in an override, which would remove its value: delete the key, or write {} for a map; to remove the value, write null", v.path)
		return nil
	}

	return value
}

// text replaces the placeholders in a string with the text of scalar variables.
func (x *expander) text(node *yaml3.Node, s string) string {
	return placeholderForm.ReplaceAllStringFunc(s, func(match string) string {
		m := placeholderForm.FindStringSubmatch(match)
		if m[1] != "" {
			return strings.TrimPrefix(match, "$")
		}

		if !isPlaceholder(m) {
			x.addAt(node, "a placeholder is ${{ cluster.NAME }}, and holds no expression; for the text itself, write $${{ cluster.")
			return ""
		}

		text, isScalar := scalarText(x.variable(node, m[2]))
		if !isScalar {
			x.addAt(node, "the variable %s is a list or a map, so its placeholder must be a whole string under values", m[2])
		}

		return text
	})
}

// variable returns the value of a variable. After an error, it returns an empty string.
func (x *expander) variable(node *yaml3.Node, name string) any {
	value, found := x.cluster.variables[name]
	if !found {
		x.addAt(node, "cluster %s has no variable %s: add it to the cluster's entry, or to defaults", x.cluster.Name, name)
		return ""
	}

	if x.bytes > maxBytes {
		return ""
	}

	x.bytes += len(fmt.Sprint(value))
	if x.bytes > maxBytes {
		x.addAt(node, "the variables make the definition larger than %d MiB", maxBytes>>20)
	}

	return value
}

// checkNoPlaceholders reports the placeholders of a definition without clusters, which would be deployed as text.
func (p *problems) checkNoPlaceholders(node *yaml3.Node) {
	if slices.ContainsFunc(placeholderForm.FindAllStringSubmatch(node.Value, -1), isPlaceholder) {
		p.addAt(node, "a placeholder requires the field clusters: add `clusters: all`, or a selector")
	}

	for _, child := range node.Content {
		p.checkNoPlaceholders(child)
	}
}

// isPlaceholder reports whether a match of placeholderForm is well formed, and not escaped.
func isPlaceholder(match []string) bool { return match[1] == "" && match[2] != "" }
