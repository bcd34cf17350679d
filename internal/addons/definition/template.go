package definition

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
)

// The fields that say which clusters get what.
const fieldClusters, fieldExcept, fieldOverrides = "clusters", "exceptClusters", "overrides"

var targetFields = []string{fieldClusters, fieldExcept, fieldOverrides}

// ErrNotSelected means that a definition is not meant for the cluster.
var ErrNotSelected = errors.New("the definition does not select this cluster")

// Template is a definition file before it is resolved for a cluster. It is safe for concurrent use.
type Template struct {
	// Name is the name of the add-on, as written. Resolve validates it.
	Name string

	file string
	doc  *document
	// fields is doc.value. It is nil if that is not a map.
	fields           map[string]any
	clusters, except selector
	overrides        []override
}

// ParseTemplate parses a definition, with or without the field clusters. It reports only the mistakes that concern
// every cluster, and Resolve reports the others.
func ParseTemplate(file string, data []byte) (*Template, error) {
	doc, err := readDocument(file, data, definitionFormat)
	if err != nil {
		return nil, err
	}

	t := &Template{file: file, doc: doc}
	t.fields, _ = doc.value.(map[string]any)
	t.Name, _ = t.fields["name"].(string)

	found := newProblems(file)
	found.checkUnicodeSpaces(doc.node)

	if t.NeedsCluster() && len(found.items) == 0 {
		found.checkDuplicates(doc.node)
		t.parseTargets(found)
	}

	if err := found.err(); err != nil {
		return nil, err
	}

	return t, nil
}

// NeedsCluster reports whether the definition has the field clusters.
func (t *Template) NeedsCluster() bool {
	_, has := t.fields[fieldClusters]
	return has
}

// Resolve returns the ordinary definition that the named cluster gets, or ErrNotSelected. It is a pure function. Unless
// t.NeedsCluster, it ignores its arguments.
//
// Unless variables is nil, the placeholders are filled from that cluster's variables instead. The result then shows in
// which fields two clusters get the same text.
func (t *Template) Resolve(all *Clusters, cluster string, variables *Cluster) (*Definition, error) {
	found := newProblems(t.file)
	if !t.NeedsCluster() {
		t.checkOrdinary(found)
		return build(t.doc, found)
	}

	c, err := t.target(all, cluster)
	if err != nil {
		return nil, err
	}

	doc := t.expand(found, cmp.Or(variables, c), matching(t.overrides, c))
	if err := found.err(); err != nil {
		return nil, err
	}

	doc.json, _ = json.Marshal(doc.value) // the value was decoded from JSON

	return build(doc, found)
}

// VariablesRead returns the names of the variables in the fields that a cluster gets, including overridden ones.
func (t *Template) VariablesRead(c *Cluster) (names []string) {
	shared := maps.Clone(t.fields)
	delete(shared, fieldOverrides)

	text := fmt.Sprint(shared)
	for _, o := range matching(t.overrides, c) {
		text += fmt.Sprint(o.fields)
	}

	for _, match := range placeholderForm.FindAllStringSubmatch(text, -1) {
		if isPlaceholder(match) {
			names = append(names, match[2])
		}
	}

	return names
}

// InsertedBytes estimates how much the named cluster's variables add to the definition. It stops counting at the limit
// of one definition. t may be nil.
func (t *Template) InsertedBytes(all *Clusters, cluster string) (size int) {
	if t == nil || !t.NeedsCluster() {
		return 0
	}

	c, err := t.target(all, cluster)
	if err != nil {
		return 0
	}

	for _, name := range t.VariablesRead(c) {
		if size < maxBytes {
			size += len(c.Text(name))
		}
	}

	return min(size, maxBytes)
}

// Hides reports whether an override keeps the named cluster from getting a change that t makes to an earlier version.
// `was` and `is` are the clusters files of the two versions.
func (t *Template) Hides(before *Template, was, is *Clusters, cluster string) bool {
	c, err := t.target(is, cluster)
	if err != nil || len(t.overrides) == 0 {
		return false
	}

	old := cmp.Or(was.Find(cluster), c)
	with := func(earlier, later []override) versions {
		ignored := newProblems("") // Resolve reports the mistakes
		return versions{before: before.expand(ignored, old, matching(earlier, old)).value, after: t.expand(ignored, c, matching(later, c)).value}
	}

	return hidden(with(nil, nil), with(before.overrides, t.overrides))
}

// SameTargets reports whether two versions of a definition have the same selectors and overrides. It ignores the overrides
// that set only allowAdoptChanges.
func (t *Template) SameTargets(other *Template) bool {
	return reflect.DeepEqual(t.targets(), other.targets())
}

// targets returns the decoded values that SameTargets compares.
func (t *Template) targets() []any {
	all := []any{t.fields[fieldClusters], t.fields[fieldExcept]}
	written, _ := t.fields[fieldOverrides].([]any)

	for i, o := range t.overrides {
		if !o.isConsent() {
			all = append(all, written[i])
		}
	}

	return all
}

func (t *Template) parseTargets(found *problems) {
	t.clusters = found.selector(t.doc.node, t.fields, fieldClusters)
	if t.fields[fieldExcept] != nil {
		t.except = found.selector(t.doc.node, t.fields, fieldExcept)
	}

	t.overrides = found.overrides(t.doc.node, t.fields[fieldOverrides])

	// Another kind of file, such as a chart's values, may have a key named clusters too.
	hasSource := func(o override) bool {
		return o.fields["helm"] != nil || o.fields["git"] != nil || o.fields["oci"] != nil
	}
	if !hasSource(override{fields: t.fields}) && !slices.ContainsFunc(t.overrides, hasSource) {
		found.addAt(t.doc.node, missingSource)
	}
}

// checkOrdinary reports the mistakes of a definition without clusters that build does not find.
func (t *Template) checkOrdinary(found *problems) {
	found.checkDuplicates(t.doc.node)
	found.checkNoPlaceholders(t.doc.node)

	for _, name := range targetFields {
		if _, has := t.fields[name]; has {
			key, _ := entry(t.doc.node, name)
			found.lines[name] = key.Line
			found.add(name, "%s requires the field clusters: add `clusters: all`, or a selector", name)
		}
	}
}

// target returns the named cluster if the definition selects it.
func (t *Template) target(all *Clusters, name string) (*Cluster, error) {
	if all == nil {
		return nil, fmt.Errorf("%s: the definition has the field clusters, so it needs a cluster's name: set spec.cluster on the GitSync, or pass --cluster", t.file)
	}

	c := all.Find(name)

	switch {
	case all.Err != nil:
		return nil, fmt.Errorf("%s: the clusters file is unusable: %w", t.file, all.Err)
	case c == nil:
		return nil, fmt.Errorf("%s: %s has no cluster named %s", t.file, all.File, quoted(name))
	case c.Err != nil:
		return nil, fmt.Errorf("%s: the entry of cluster %s is invalid: %w", t.file, name, c.Err)
	}

	found := newProblems(t.file)
	found.checkKnown(t.clusters, all)
	found.checkKnown(t.except, all)

	// Fairlead writes a consent and never removes it, so it may name a retired cluster.
	for _, o := range t.overrides {
		if !o.isConsent() {
			found.checkKnown(o.clusters, all)
		}
	}

	if len(found.items) == 0 && (!t.clusters.selects(c) || t.except.selects(c)) {
		return nil, ErrNotSelected
	}

	return c, found.err()
}

// expand applies overrides, and then fills the placeholders from a cluster's variables. The result has no JSON text.
func (t *Template) expand(found *problems, c *Cluster, overrides []override) *document {
	node := t.doc.node
	fields := maps.Clone(t.fields)
	maps.DeleteFunc(fields, func(name string, _ any) bool { return slices.Contains(targetFields, name) })

	for _, o := range overrides {
		fields = o.apply(fields)
		node = overlay(node, o.node)
	}

	if slices.ContainsFunc(overrides, func(o override) bool { return o.lists == listsAppend }) {
		node = t.appendLists(fields, node, c, overrides)
	}

	x := expander{problems: found, cluster: c}

	for name, value := range fields {
		if _, child := entry(node, name); name != "name" {
			fields[name] = x.expand(child, value, name == "values")
		}
	}

	return &document{value: fields, node: node}
}
