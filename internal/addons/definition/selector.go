package definition

import (
	"maps"
	"slices"

	yaml3 "go.yaml.in/yaml/v3"
)

// selector selects the clusters that match any of its entries.
type selector []selectorEntry

// selectorEntry matches a cluster whose variables all have the given texts.
type selectorEntry struct {
	node *yaml3.Node
	want map[string]string
}

// selector parses the field of a mapping that holds a selector.
func (p *problems) selector(mapping *yaml3.Node, fields map[string]any, name string) (s selector) {
	key, _ := entry(mapping, name)
	if fields[name] == "all" {
		return selector{{node: key}}
	}

	// A null must not count as absent, because that would select every cluster.
	list, isList := fields[name].([]any)
	if !isList {
		p.addAt(key, "%s must be all, or a list such as [staging, {env: prod}]", name)
		return nil
	}

	node := entriesOf(mapping)[name]
	p.checkUnaltered(node, list)

	for i, item := range list {
		variables, _ := item.(map[string]any)
		if len(variables) == 0 {
			variables = map[string]any{"name": item}
		}

		e := selectorEntry{node: itemOf(node, i), want: map[string]string{}}

		for variable, value := range variables {
			text, isScalar := scalarText(value)
			if !isScalar {
				p.addAt(e.node, "an entry of %s must be a cluster's name, or a map of variables with one value each", name)
			}

			e.want[variable] = text
		}

		s = append(s, e)
	}

	return s
}

func (s selector) selects(c *Cluster) bool {
	return slices.ContainsFunc(s, func(e selectorEntry) bool {
		for name, want := range e.want {
			if text, isScalar := scalarText(c.variables[name]); !isScalar || text != want {
				return false
			}
		}

		return true
	})
}

// checkKnown reports the names, keys and values that no cluster has, so that a misspelled pin lets no upgrade through.
// Either value of a boolean is known.
func (p *problems) checkKnown(s selector, all *Clusters) {
	for _, e := range s {
		for _, name := range slices.Sorted(maps.Keys(e.want)) {
			value := e.want[name]

			switch isKey := all.values[name] != nil || all.mentioned.Has(name); {
			case all.values[name].Has(value), isKey && all.mentioned.Has(value):
			case all.booleans.Has(name) && isBoolean(value):
			case name == "name":
				p.addAt(e.node, "%s has no cluster named %s", all.File, quoted(value))
			case isKey:
				p.addAt(e.node, "no cluster in %s has %s: %s", all.File, name, quoted(value))
			default:
				p.addAt(e.node, "no cluster in %s has a scalar variable named %s", all.File, quoted(name))
			}
		}
	}
}
