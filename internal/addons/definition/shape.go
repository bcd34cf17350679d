package definition

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"

	yaml3 "go.yaml.in/yaml/v3"

	"example.com/fairlead/internal/pkg/fileutil"
)

// problems collects the validation errors of a file.
type problems struct {
	file  string
	lines map[string]int // line numbers by field path, such as git.path or dependsOn[0].name
	items []problem
	// invalid holds the paths of the fields that have an error.
	invalid map[string]bool
}

func newProblems(file string) *problems {
	return &problems{file: file, lines: map[string]int{}, invalid: map[string]bool{}}
}

type problem struct {
	line int
	text string
}

// add records an error at the field's line. For a missing field, it uses the line of the nearest parent. Only a
// field's first error is recorded.
func (p *problems) add(field, format string, args ...any) {
	if p.invalid[field] {
		return
	}
	p.invalid[field] = true
	line, known := p.lines[field]
	for !known && field != "" {
		field = field[:max(strings.LastIndexAny(field, ".["), 0)]
		line, known = p.lines[field]
	}
	p.items = append(p.items, problem{line, fmt.Sprintf(format, args...)})
}

// addAt records an error at a node's line.
func (p *problems) addAt(node *yaml3.Node, format string, args ...any) {
	p.items = append(p.items, problem{node.Line, fmt.Sprintf(format, args...)})
}

// err joins all recorded errors in line order. It returns nil if there are none.
func (p *problems) err() error {
	slices.SortStableFunc(p.items, func(a, b problem) int { return a.line - b.line })
	all := make([]error, 0, len(p.items))

	// Aliases can lead to one mistake several times.
	for _, one := range slices.Compact(slices.Clone(p.items)) {
		all = append(all, fmt.Errorf("%s:%d: %s", p.file, one.line, one.text))
	}
	return errors.Join(all...)
}

// checkDuplicates reports duplicate keys in every mapping, including chart values.
func (p *problems) checkDuplicates(node *yaml3.Node) {
	p.checkKeys(node)

	for _, child := range node.Content {
		p.checkDuplicates(child)
	}
}

// checkKeys reports the duplicate keys of one mapping.
func (p *problems) checkKeys(node *yaml3.Node) {
	seen := map[string]int{}

	for i := 0; i < len(node.Content) && node.Kind == yaml3.MappingNode; i += 2 {
		key := node.Content[i]
		name := jsonKey(key)

		if before, twice := seen[name]; twice {
			p.addAt(key, "%q is already set on line %d", name, before)
		}

		seen[name] = key.Line
	}
}

// jsonKey returns a YAML key as it appears after conversion to JSON. For example, the unquoted keys `yes`, `on` and
// `true` all become "true".
func jsonKey(key *yaml3.Node) string {
	var value any

	isLiteral := key.Kind != yaml3.ScalarNode || key.Style != 0 || isWord(key.Value) || isDecimal(key.Value)
	if isLiteral || fileutil.ConfigYAML.Read([]byte(key.Value)).UnmarshalV2(&value) != nil || value == nil {
		return key.Value
	}
	return fmt.Sprint(value)
}

// isWord reports whether an unquoted key is certainly a string, which saves parsing it. Only booleans and nulls start
// with a letter without being strings.
func isWord(key string) bool {
	switch strings.ToLower(key) {
	case "", "y", "yes", "n", "no", "on", "off", "true", "false", "null":
		return false
	}

	return unicode.IsLetter(rune(key[0]))
}

// isDecimal reports whether an unquoted key is a number that JSON writes the same way, such as a port.
func isDecimal(key string) bool {
	n, err := strconv.Atoi(key)
	return err == nil && strconv.Itoa(n) == key
}

// checkShape reports unknown fields and values of the wrong type.
func (p *problems) checkShape(doc *document) {
	p.lines[""] = doc.node.Line
	if doc.value == nil {
		p.add("", "the file is empty: %s", definitionFormat.ifEmpty)
		return
	}
	p.check("", doc.node, doc.value, reflect.TypeFor[content]())
}

// check validates value against the field's type t; node supplies line numbers. Null counts as absent. The
// recursion follows t, so cyclic YAML aliases cannot make it loop.
func (p *problems) check(field string, node *yaml3.Node, value any, t reflect.Type) {
	if value == nil {
		return
	}
	expect := func(ok bool, want string) {
		if !ok {
			p.add(field, "%s", strings.TrimPrefix(field+" ", " ")+want)
		}
	}
	switch {
	case t == reflect.TypeFor[json.RawMessage]():
		_, ok := value.(map[string]any)
		expect(ok, "must be a map: write nested YAML, not a string")
	case t.Kind() == reflect.Pointer:
		p.check(field, node, value, t.Elem())
	case t.Kind() == reflect.Struct:
		object, ok := value.(map[string]any)
		expect(ok, "must be a map of fields")
		p.checkFields(field, node, object, t)
	case t.Kind() == reflect.Map:
		object, ok := value.(map[string]any)
		expect(ok, "must be a map")
		p.checkEntries(field, node, object, t.Elem())
	case t.Kind() == reflect.Slice:
		list, ok := value.([]any)
		expect(ok, "must be a list")
		p.checkItems(field, node, list, t.Elem())
	case t.Kind() == reflect.String:
		_, ok := value.(string)
		expect(ok, "must be a string: put it in quotes")
	case t.Kind() == reflect.Bool:
		_, ok := value.(bool)
		expect(ok, "must be true or false")
	default:
		n, _ := value.(json.Number)
		_, err := strconv.ParseInt(n.String(), 10, t.Bits())
		expect(err == nil, "must be a whole number")
	}
}

func (p *problems) checkFields(field string, node *yaml3.Node, object map[string]any, t reflect.Type) {
	known := fieldsOf(t)
	entryOf := indexEntries(node)

	for _, name := range slices.Sorted(maps.Keys(object)) {
		key, child := entryOf(name)
		path := strings.TrimPrefix(field+"."+name, ".")
		p.lines[path] = key.Line
		fieldType, ok := known[name]
		advice, unsupported := unsupportedFields[path]
		switch {
		case unsupported:
			p.add(path, "%s is not allowed in a definition: %s", path, advice)
		case !ok:
			p.add(path, "unknown field %q", path)
		default:
			p.check(path, child, object[name], fieldType)
		}
	}
}

func (p *problems) checkEntries(field string, node *yaml3.Node, object map[string]any, t reflect.Type) {
	entryOf := indexEntries(node)

	for _, name := range slices.Sorted(maps.Keys(object)) {
		key, child := entryOf(name)
		p.lines[field+"."+name] = key.Line
		p.check(field+"."+name, child, object[name], t)
	}
}

func (p *problems) checkItems(field string, node *yaml3.Node, list []any, t reflect.Type) {
	for i, value := range list {
		path := fmt.Sprintf("%s[%d]", field, i)
		child := itemOf(node, i)
		p.lines[path] = child.Line
		p.check(path, child, value, t)
	}
}

// itemOf returns the node of a list's item, or else the given node.
func itemOf(node *yaml3.Node, i int) *yaml3.Node {
	if list := resolveAlias(node); i < len(list.Content) {
		return list.Content[i]
	}

	return node
}

// entry returns the key and value nodes for name in a mapping. An entry that comes from a YAML merge (<<) has no
// nodes in the mapping, so the mapping's own node is returned as both key and value.
func entry(node *yaml3.Node, name string) (key, value *yaml3.Node) {
	return indexEntries(node)(name)
}

// indexEntries returns entry for one mapping. A loop over its keys needs it, because entry reads the whole mapping.
func indexEntries(node *yaml3.Node) func(name string) (key, value *yaml3.Node) {
	in := resolveAlias(node)
	positions := map[string]int{}

	// Of two equal keys, the first counts.
	for i := len(in.Content) - 2; i >= 0 && in.Kind == yaml3.MappingNode; i -= 2 {
		positions[jsonKey(in.Content[i])] = i
	}

	return func(name string) (key, value *yaml3.Node) {
		if i, found := positions[name]; found {
			return in.Content[i], in.Content[i+1]
		}

		return node, node
	}
}

func resolveAlias(node *yaml3.Node) *yaml3.Node {
	if node.Kind == yaml3.AliasNode {
		return node.Alias
	}
	return node
}

// knownFields caches fieldsOf, because a check resolves each definition for every cluster.
var knownFields sync.Map

// fieldsOf returns the field types of a struct by JSON name. The struct's own fields override embedded ones.
// The result is shared.
func fieldsOf(t reflect.Type) map[string]reflect.Type {
	cached, _ := knownFields.Load(t)
	if fields, ok := cached.(map[string]reflect.Type); ok {
		return fields
	}

	fields := map[string]reflect.Type{}
	for i := range t.NumField() {
		if f := t.Field(i); f.Anonymous {
			maps.Copy(fields, fieldsOf(f.Type))
		}
	}
	for i := range t.NumField() {
		if f := t.Field(i); !f.Anonymous {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			fields[name] = f.Type
		}
	}

	knownFields.Store(t, fields)

	return fields
}
