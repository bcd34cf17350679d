package definition

import (
	"maps"
	"reflect"
	"slices"

	yaml3 "go.yaml.in/yaml/v3"
)

// override sets fields of a definition in some clusters.
type override struct {
	clusters selector
	// fields has decoded JSON values and emptyFields, without the selector and the field lists.
	fields map[string]any
	node   *yaml3.Node
	// lists is listsAppend, listsReplace or empty.
	lists string
}

// emptyField stands for a field of an override that has no text after its colon, as when its last line is commented
// out. YAML reads it as null, but its author did not ask to remove anything. If it remains after all overrides are
// merged, the definition is invalid in that cluster.
type emptyField struct {
	path string
	node *yaml3.Node
}

// overrides parses the value of the field overrides.
func (p *problems) overrides(top *yaml3.Node, value any) (all []override) {
	node := entriesOf(top)[fieldOverrides]

	list, isList := value.([]any)
	if value != nil && !isList {
		p.addAt(node, "overrides must be a list")
	}

	for i, item := range list {
		o := override{node: itemOf(node, i)}
		written, _ := item.(map[string]any)
		o.clusters = p.selector(o.node, written, fieldClusters)
		o.fields = markEmpty("", o.node, written)
		delete(o.fields, fieldClusters)
		o.lists = p.listsOf(o)

		for _, name := range []string{"name", fieldExcept, fieldOverrides} {
			if _, has := o.fields[name]; has {
				key, _ := entry(o.node, name)
				p.addAt(key, "an override cannot set %s", name)
			}
		}

		all = append(all, o)
	}

	return all
}

// markEmpty returns a copy of a mapping's fields with an emptyField in place of each null that has no text. It skips
// lists, because a list replaces the inherited one, so nothing in it removes a field.
func markEmpty(prefix string, mapping *yaml3.Node, fields map[string]any) map[string]any {
	marked := maps.Clone(fields)

	for name, node := range entriesOf(mapping) {
		value, has := fields[name]
		written := resolveAlias(node)

		switch nested, isMap := value.(map[string]any); {
		case isMap:
			marked[name] = markEmpty(prefix+name+".", node, nested)
		case has && value == nil && written.Value == "" && written.Style == 0:
			marked[name] = emptyField{path: prefix + name, node: node}
		}
	}

	return marked
}

// removesNothing reports whether the field means the same without its inherited value.
func (f emptyField) removesNothing(inherited any) bool {
	// Elsewhere an empty map can turn a feature on, as substitute does.
	isNoValues := f.path == "values" && reflect.DeepEqual(inherited, map[string]any{})

	return inherited == nil || isNoValues || reflect.DeepEqual(inherited, []any{})
}

// isConsent reports whether the override sets only allowAdoptChanges.
func (o override) isConsent() bool {
	return len(o.fields) == 1 && o.fields["allowAdoptChanges"] != nil
}

func matching(all []override, c *Cluster) []override {
	return slices.DeleteFunc(slices.Clone(all), func(o override) bool { return !o.clusters.selects(c) })
}

// apply returns the fields of a definition with the override's. It modifies neither.
func (o override) apply(fields map[string]any) map[string]any {
	// A digest and its metadata identify one version of one chart.
	helm, _ := o.fields["helm"].(map[string]any)
	if helm["version"] != nil || helm["chart"] != nil || helm["repo"] != nil {
		fields = merge(fields, map[string]any{"helm": map[string]any{"digest": nil, "versionMetadata": nil}}, false)
	}

	// An inherited digest or range would take precedence over the override's choice of an artifact.
	switch oci, _ := o.fields["oci"].(map[string]any); {
	case oci["tag"] != nil:
		fields = merge(fields, map[string]any{"oci": map[string]any{"digest": nil, "semver": nil}}, false)
	case oci["semver"] != nil || oci["repo"] != nil:
		fields = merge(fields, map[string]any{"oci": map[string]any{"digest": nil}}, false)
	}

	merged := merge(fields, o.fields, false)

	// Under values, a null reaches Helm, where it removes a default of the chart.
	_, wasEmpty := fields["values"].(emptyField)
	if values, isMap := o.fields["values"].(map[string]any); isMap && !wasEmpty {
		merged["values"] = merge(fields["values"], values, true)
	}

	return merged
}

// merge returns base with the changes. Maps merge, and other values replace. A base that is not a map counts as empty.
func merge(base any, changes map[string]any, retainNull bool) map[string]any {
	merged := map[string]any{}
	inherited, _ := base.(map[string]any)
	maps.Copy(merged, inherited)

	for key, value := range changes {
		empty, isEmpty := value.(emptyField)
		_, wasEmpty := merged[key].(emptyField)
		isRemoval := value == nil || isEmpty && empty.removesNothing(merged[key])

		switch nested, isMap := value.(map[string]any); {
		case isMap && wasEmpty:
			// A later override does not bring back the inherited keys, so the mistake remains.
		case isMap:
			merged[key] = merge(merged[key], nested, retainNull)
		case isRemoval && !retainNull:
			delete(merged, key)
		default:
			merged[key] = value
		}
	}

	return merged
}

// overlay merges two syntax trees as merge does their values, so that each value retains its line and its quotes.
func overlay(base, changes *yaml3.Node) *yaml3.Node {
	if base == nil || resolveAlias(base).Kind != yaml3.MappingNode || resolveAlias(changes).Kind != yaml3.MappingNode {
		return changes
	}

	merged := &yaml3.Node{Kind: yaml3.MappingNode, Line: base.Line}
	inBase := indexEntries(base)
	inChanges := indexEntries(changes)
	add := func(entryOf func(string) (key, value *yaml3.Node), name string, value *yaml3.Node) {
		key, _ := entryOf(name)
		merged.Content = append(merged.Content, &yaml3.Node{Kind: yaml3.ScalarNode, Style: yaml3.DoubleQuotedStyle, Value: name, Line: key.Line}, value)
	}

	inherited := entriesOf(base)
	for name, value := range entriesOf(changes) {
		add(inChanges, name, overlay(inherited[name], value))
		delete(inherited, name)
	}

	for name, value := range inherited {
		add(inBase, name, value)
	}

	return merged
}

// versions is a decoded JSON value before and after an edit.
type versions struct{ before, after any }

func (v versions) at(key string) versions {
	before, _ := v.before.(map[string]any)
	after, _ := v.after.(map[string]any)

	return versions{before[key], after[key]}
}

// hidden reports whether an edit changes a field without the overrides, but not with them.
func hidden(without, with versions) bool {
	if reflect.DeepEqual(without.before, without.after) {
		return false
	}

	for _, version := range []any{without.before, without.after} {
		fields, _ := version.(map[string]any)
		for key := range fields {
			if hidden(without.at(key), with.at(key)) {
				return true
			}
		}
	}

	return reflect.DeepEqual(with.before, with.after)
}
