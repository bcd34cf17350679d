package definition

import (
	"cmp"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	yaml3 "go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/api/equality"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// The field with which an override says what happens to the lists that it inherits, and its values.
const fieldLists, listsAppend, listsReplace = "lists", "append", "replace"

// sharedLists are the fields that the field lists applies to, each with its value in a spec.
var sharedLists = map[string]func(*addons.AddonSpec) any{
	"valuesFiles":       func(s *addons.AddonSpec) any { return s.ValuesFiles },
	"valuesFrom":        func(s *addons.AddonSpec) any { return s.ValuesFrom },
	"patches":           func(s *addons.AddonSpec) any { return s.Patches },
	"ignoreDifferences": func(s *addons.AddonSpec) any { return s.IgnoreDifferences },
	"dependsOn":         func(s *addons.AddonSpec) any { return s.DependsOn },
	"windows":           func(s *addons.AddonSpec) any { return s.Windows },
}

// listEntry is an entry of one of the sharedLists.
type listEntry struct {
	value any
	node  *yaml3.Node
	// resolved is the value as JSON, with the placeholders filled in. Entries are equal if this is.
	resolved string
	// droppedBy is the list of the override that drops the entry, if one does.
	droppedBy *yaml3.Node
}

// CheckLists refuses the overrides that drop an inherited entry in the named cluster without having the field lists.
// Resolve accepts them, so that earlier commits and running add-ons keep their meaning.
//
// A drop is accepted if the spec existing, which may be nil, has the resulting list already.
func (t *Template) CheckLists(all *Clusters, cluster string, existing *addons.AddonSpec) error {
	c, err := t.target(all, cluster)
	if err != nil {
		return nil // Resolve reports it
	}

	found := newProblems(t.file)

	for _, name := range slices.Sorted(maps.Keys(sharedLists)) {
		_, dropped := t.mergeList(name, c, matching(t.overrides, c))
		if len(dropped) == 0 || t.resolvesTo(existing, name, all, cluster) {
			continue
		}

		for _, e := range dropped {
			// A patch is long, and may hold a secret.
			shown := e.resolved
			if name == "patches" {
				shown = "the patch"
			}

			found.addAt(e.droppedBy, "in cluster %s, this override drops %s (line %d) from %s: "+
				"add `lists: append` to the override to keep it, or `lists: replace` to drop it", cluster, shown, e.node.Line, name)
		}
	}

	return found.err()
}

// resolvesTo reports whether the named list of a cluster equals that of spec, which may be nil.
func (t *Template) resolvesTo(spec *addons.AddonSpec, name string, all *Clusters, cluster string) bool {
	d, err := t.Resolve(all, cluster, nil)
	if err != nil || spec == nil {
		return false
	}

	spec = spec.DeepCopy()
	SetDefaults(spec)
	SetDefaults(&d.Spec)

	return equality.Semantic.DeepEqual(sharedLists[name](spec), sharedLists[name](&d.Spec))
}

// listsOf takes the field lists out of an override's fields, and returns its value.
func (p *problems) listsOf(o override) string {
	value, has := o.fields[fieldLists]
	delete(o.fields, fieldLists)

	lists, _ := value.(string)
	key, _ := entry(o.node, fieldLists)
	names := slices.Sorted(maps.Keys(sharedLists))

	switch {
	case has && lists != listsAppend && lists != listsReplace:
		p.addAt(key, "lists must be append or replace")
	case lists == listsAppend && !slices.ContainsFunc(names, func(name string) bool { return o.fields[name] != nil }):
		p.addAt(key, "`lists: append` applies only to %s, and this override has none of them; any other list replaces the inherited one", strings.Join(names, ", "))
	}

	return lists
}

// appendLists corrects the lists in the result of merging the overrides, in which each has replaced the inherited one.
// It modifies fields, and returns the new syntax tree.
func (t *Template) appendLists(fields map[string]any, node *yaml3.Node, c *Cluster, overrides []override) *yaml3.Node {
	lists := &yaml3.Node{Kind: yaml3.MappingNode}

	for name := range sharedLists {
		// Anything else is null, empty or a mistake, and remains so.
		values, _ := fields[name].([]any)
		entries, _ := t.mergeList(name, c, overrides)

		if len(values) == 0 || len(entries) == len(values) {
			continue
		}

		key, _ := entry(node, name)
		list := &yaml3.Node{Kind: yaml3.SequenceNode, Line: key.Line}
		values = nil

		for _, e := range entries {
			values = append(values, e.value)
			list.Content = append(list.Content, e.node)
		}

		fields[name] = values
		lists.Content = append(lists.Content, key, list)
	}

	return overlay(node, lists)
}

// mergeList returns the named list after the overrides, and the inherited entries that it lacks although no override
// has said so.
func (t *Template) mergeList(name string, c *Cluster, overrides []override) (entries, dropped []listEntry) {
	entries = listIn(t.fields, t.doc.node, name, c)

	for _, o := range overrides {
		value, has := o.fields[name]
		own := listIn(o.fields, o.node, name, c)

		switch {
		case !has:
			continue
		case o.lists == listsReplace, value == nil, reflect.DeepEqual(value, []any{}):
			dropped = nil
		case o.lists == listsAppend && len(own) > 0:
			// A later entry takes precedence, so an entry that both lists have gets its place in the override's.
			own = slices.Concat(without(entries, own), own)
		default:
			for _, e := range without(entries, own) {
				e.droppedBy, _ = entry(o.node, name)
				dropped = append(dropped, e)
			}
		}

		entries = own
	}

	return entries, without(dropped, entries)
}

// listIn returns the entries of a list in a definition or an override.
func listIn(fields map[string]any, node *yaml3.Node, name string, c *Cluster) (entries []listEntry) {
	values, _ := fields[name].([]any)
	x := expander{problems: newProblems(""), cluster: c} // Resolve reports the mistakes

	for i, value := range values {
		item := itemOf(cmp.Or(entriesOf(node)[name], node), i)
		resolved, _ := json.Marshal(x.expand(item, value, false)) // the value was decoded from JSON
		entries = append(entries, listEntry{value: value, node: item, resolved: string(resolved)})
	}

	return entries
}

// without returns the entries that others lacks.
func without(entries, others []listEntry) []listEntry {
	return slices.DeleteFunc(slices.Clone(entries), func(e listEntry) bool {
		return slices.ContainsFunc(others, func(other listEntry) bool { return other.resolved == e.resolved })
	})
}
