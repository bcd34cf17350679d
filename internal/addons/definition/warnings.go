package definition

import (
	"maps"
	"slices"
	"strings"
)

// Warnings lists what is valid, but probably not what the author meant, as file:line: cause.
func (t *Template) Warnings(all *Clusters) []string {
	found := newProblems(t.file)
	found.checkMergeKeys(t.doc.node)

	entries := slices.Concat(t.clusters, t.except)
	for _, o := range t.overrides {
		entries = append(entries, o.clusters...)
	}

	for _, e := range entries {
		for _, name := range slices.Sorted(maps.Keys(e.want)) {
			if cluster := all.onlyOneWithout(name); cluster != "" {
				found.addAt(e.node, "cluster %s lacks the variable %s, which all other clusters have, so this selector does not match it: "+
					"add the variable to the cluster's entry, or to defaults", cluster, name)
			}
		}
	}

	if err := found.err(); err != nil {
		return strings.Split(err.Error(), "\n")
	}

	return nil
}

// onlyOneWithout names the valid cluster that lacks a variable which all others have, or returns "".
func (c *Clusters) onlyOneWithout(variable string) string {
	var lacking []string

	for _, cluster := range c.All {
		if cluster.Err == nil && cluster.variables[variable] == nil {
			lacking = append(lacking, cluster.Name)
		}
	}

	if len(lacking) != 1 || c.values[variable] == nil {
		return ""
	}

	return lacking[0]
}
