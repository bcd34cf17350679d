package definition

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"strconv"
	"strings"

	yaml2 "go.yaml.in/yaml/v2"
	yaml3 "go.yaml.in/yaml/v3"
)

// quotes keeps the quotes around a variable when values become spec.values. Variables are substituted in that
// text, so without its quotes "${ID}" could become a number. The YAML encoder cannot be told to quote one string,
// so the string is encoded as a token. quotes holds the tokens, each followed by its quoted string.
type quotes []string

// mark returns value with tokens in place of the strings that have a variable and that node writes in quotes.
func (q *quotes) mark(value any, node *yaml3.Node) any {
	node = resolveAlias(node)
	switch v := value.(type) {
	case map[string]any:
		for key, written := range entriesOf(node) {
			if child, ok := v[key]; ok {
				v[key] = q.mark(child, written)
			}
		}
	case []any:
		for i := range min(len(v), len(node.Content)) {
			v[i] = q.mark(v[i], node.Content[i])
		}
	case string:
		if node.Style != 0 && strings.Contains(v, "${") && encodesPlain(v) {
			token := fmt.Sprintf("quoted%x", sha256.Sum256([]byte(v)))
			*q = append(*q, token, strconv.Quote(v)) // YAML has all of Go's escape sequences
			return token
		}
	}
	return value
}

func (q *quotes) restore(text string) string { return strings.NewReplacer(*q...).Replace(text) }

func encodesPlain(s string) bool {
	text, err := yaml2.Marshal(s)
	return err == nil && !strings.ContainsAny(string(text[:1]), `"'|!`)
}

// entriesOf returns the values of a mapping by key, including those that it merges with <<. As in Helm, a later
// entry of the mapping overrides an earlier one, and an earlier item of a merged list overrides a later one.
func entriesOf(node *yaml3.Node) map[string]*yaml3.Node {
	return mergeEntries(node, maps.Copy)
}

// mergeEntries is entriesOf with another rule for adding the entries of a merge key to those that precede it.
func mergeEntries(node *yaml3.Node, add func(preceding, merged map[string]*yaml3.Node)) map[string]*yaml3.Node {
	node = resolveAlias(node)
	entries := map[string]*yaml3.Node{}
	for i, child := range node.Content {
		switch {
		case node.Kind == yaml3.SequenceNode:
			maps.Copy(entries, mergeEntries(node.Content[len(node.Content)-1-i], add))
		case i%2 == 1:
		case child.Tag == "!!merge":
			add(entries, mergeEntries(node.Content[i+1], add))
		default:
			entries[jsonKey(child)] = node.Content[i+1]
		}
	}
	return entries
}
