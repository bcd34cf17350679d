package definition

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	yaml3 "go.yaml.in/yaml/v3"
)

// In YAML, a mapping's own key wins over a merge key (<<) wherever it stands. The parser of Helm and kubectl, which reads
// these files too, lets the later one win. This file finds the keys for which that makes a difference.

// checkMergeKeys is checkMergeKey for every mapping in a value, also behind an alias.
func (p *problems) checkMergeKeys(node *yaml3.Node) {
	node = resolveAlias(node)
	children := node.Content

	if node.Kind == yaml3.MappingNode {
		p.checkMergeKey(node)

		// The order of the messages must not vary, because a GitSync compares them between commits.
		children = slices.SortedFunc(maps.Values(entriesOf(node)), func(a, b *yaml3.Node) int { return cmp.Or(a.Line-b.Line, a.Column-b.Column) })
	}

	for _, child := range children {
		p.checkMergeKeys(child)
	}
}

// checkMergeKey reports the keys of a mapping that a later merge key overwrites with another value.
func (p *problems) checkMergeKey(mapping *yaml3.Node) {
	read := entriesOf(mapping)
	meant := mergeEntries(mapping, func(preceding, merged map[string]*yaml3.Node) {
		maps.Copy(merged, preceding)
		maps.Copy(preceding, merged)
	})

	for _, name := range slices.Sorted(maps.Keys(read)) {
		if read[name] != meant[name] && !reflect.DeepEqual(valueOf(read[name]), valueOf(meant[name])) {
			p.addAt(meant[name], "%s is overwritten by a later merge key, with the value on line %d: put << first", quoted(name), read[name].Line)
		}
	}
}

func valueOf(node *yaml3.Node) (value any) {
	_ = node.Decode(&value) // the file has been parsed, and checkDuplicates reports a duplicate key
	return value
}
