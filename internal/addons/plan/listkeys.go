package plan

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

// listKeys names the fields that identify an entry of a list. If it is empty, as for a list of scalars, an entry
// is identified by its whole value.
type listKeys []string

// keyField returns a key field of a list entry as text.
func keyField(entry any, name string) string {
	fields, _ := entry.(map[string]any)
	if fields[name] == nil && name == "protocol" {
		return "TCP" // the default in every built-in list of ports
	}
	return fmt.Sprint(fields[name])
}

func (k listKeys) same(a, b any) bool {
	if len(k) == 0 {
		return reflect.DeepEqual(a, b)
	}
	return !slices.ContainsFunc(k, func(name string) bool { return keyField(a, name) != keyField(b, name) })
}

// contains reports whether `list` has an entry with the same key as `entry`.
func (k listKeys) contains(list []any, entry any) bool {
	return slices.ContainsFunc(list, func(other any) bool { return k.same(entry, other) })
}

// without returns the entries of `list` whose key matches no entry of `other`.
func (k listKeys) without(list, other []any) []any {
	return slices.DeleteFunc(slices.Clone(list), func(entry any) bool { return k.contains(other, entry) })
}

// resembles reports whether a live list entry may be the desired entry with an edited key, such as another port
// number. That is the case if the two have the same name, or if the live entry matches all non-key fields of the
// desired one.
func (k listKeys) resembles(live, desired any) bool {
	have, _ := live.(map[string]any)
	want, _ := desired.(map[string]any)
	if name, ok := want["name"].(string); ok && have["name"] == name {
		return true
	}
	want = maps.Clone(want)
	for _, name := range k {
		delete(want, name)
	}
	return reflect.DeepEqual(live, overlay(runtime.DeepCopyJSONValue(live), want))
}

// valueAt returns the value at path below node, or nil.
func valueAt(node any, path fieldpath.Path) any {
	for _, element := range path {
		fields, _ := node.(map[string]any)
		list, _ := node.([]any)
		switch i := slices.IndexFunc(list, func(entry any) bool { return isElement(entry, element) }); {
		case element.FieldName != nil:
			node = fields[*element.FieldName]
		case i >= 0:
			node = list[i]
		default:
			return nil
		}
	}
	return node
}

// setAt stores value in the field at path, if its parent exists. A nil value removes the field.
func setAt(object map[string]any, path fieldpath.Path, value any) {
	last := len(path) - 1
	if parent, ok := valueAt(object, path[:last]).(map[string]any); ok && path[last].FieldName != nil {
		delete(parent, *path[last].FieldName)
		overlay(parent, map[string]any{*path[last].FieldName: value})
	}
}
