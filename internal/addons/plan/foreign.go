package plan

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

// This file handles foreign fields: those that other managers own and the source does not set. Server-side
// apply leaves all of them in place.

// openMaps names the maps whose keys are independent of each other. If the source drops such a map, the keys
// that other managers added to it must remain.
var openMaps = []string{"metadata", "labels", "annotations", "data", "binaryData"}

// unrendered returns those of the given fields that the manifest of t does not set. It omits ignored fields, which
// must keep their live values (see session.ignored).
//
// If a whole subtree is missing from the manifest, unrendered returns only the path of the subtree's root. But if
// that root is a list or one of openMaps, it returns the paths of the individual entries.
func (s *session) unrendered(t *target, fields *fieldpath.Set) []fieldpath.Path {
	outermost := fieldpath.NewSet()
	for path := range fields.All() {
		for n := 1; n <= len(path); n++ {
			if valueAt(t.Object.Object, path[:n]) == nil && !isCollection(path[:n], fieldsUnder(fields, path[:n])) {
				outermost.Insert(path[:n].Copy())
				break
			}
		}
	}
	var out []fieldpath.Path
	for path := range outermost.All() {
		if !s.ignores(t, path) {
			out = append(out, path.Copy())
		}
	}
	return out
}

// isCollection reports whether path, with the given fields below it, is a keyed list or open map.
func isCollection(path fieldpath.Path, below *fieldpath.Set) bool {
	name := path[len(path)-1].FieldName
	if children := pathsOf(below); len(children) > 0 && children[0][0].FieldName == nil {
		return true
	}
	return name != nil && slices.Contains(openMaps, *name)
}

// ignores reports whether removing path from t.live would change an ignored field.
func (s *session) ignores(t *target, path fieldpath.Path) bool {
	return slices.ContainsFunc(s.ignored(t), func(p pointer) bool {
		node := any(t.live.Object)
		for i := range min(len(p), len(path)) {
			list, isList := node.([]any)
			if isList && indexOf(list, p[i]) != slices.IndexFunc(list, func(entry any) bool { return isElement(entry, path[i]) }) ||
				!isList && (path[i].FieldName == nil || *path[i].FieldName != p[i]) {
				return false
			}
			node = valueAt(node, path[i:i+1])
		}
		return true
	})
}

// fieldsToDrop returns the fields that were removed from the source since the last applied render and that another
// manager also owns. Server-side apply would leave such fields in place, so the plan removes them explicitly, as
// Helm would.
func (s *session) fieldsToDrop(t *target) *fieldpath.Set {
	out := fieldpath.NewSet()
	before, ok := s.before[t.id]
	if !ok || t.live == nil || t.Shared && t.manager == "" {
		return out
	}
	edits := fieldsOf(t.live, func(e metav1.ManagedFieldsEntry) bool { return !isAddonApply(e) && e.Subresource == "" })
	if t.manager != "" { // a guest of a Namespace, which leaves the owner's marks
		edits = fieldsOf(t.live, func(e metav1.ManagedFieldsEntry) bool {
			return (e.Manager != t.manager || e.Operation != metav1.ManagedFieldsOperationApply) && e.Subresource == ""
		})
		before.Unstructured = &unstructured.Unstructured{Object: normalize(before.Object, nil)}
	}
	for _, path := range s.unrendered(t, edits) {
		if valueAt(before.Object, path) != nil && path[0].String() != ".status" {
			out.Insert(path)
		}
	}
	return out
}

func encodeFields(fields *fieldpath.Set) string {
	if fields == nil || fields.Empty() {
		return ""
	}
	data, _ := fields.ToJSON() // cannot fail, because the paths were decoded from JSON
	return string(data)
}

func decodeFields(encoded string) *fieldpath.Set {
	fields := fieldpath.NewSet()
	_ = fields.FromJSON(strings.NewReader(encoded)) // "" is the empty set
	return fields
}

var listIndex = regexp.MustCompile(`\[[^\]]*\]`)

// displacingFields returns the foreign fields that took the place of a rendered field, and so made the dry run
// fail with the error `invalid`. For example, someone edited an env entry to have "value" where the source has
// "valueFrom". Applying the source would give the entry both fields, which the API server rejects.
func (s *session) displacingFields(t *target, invalid error) []fieldpath.Path {
	status := apierrors.APIStatus(nil)
	if !errors.As(invalid, &status) || status.Status().Details == nil {
		return nil
	}
	return slices.DeleteFunc(s.unrendered(t, foreignFields(t.live)), func(path fieldpath.Path) bool {
		parent := path[:len(path)-1]
		where := listIndex.ReplaceAllString(parent.String(), "")
		blamed := slices.ContainsFunc(status.Status().Details.Causes, func(c metav1.StatusCause) bool {
			field := "." + listIndex.ReplaceAllString(c.Field, "")
			return where == field || where == field[:strings.LastIndex(field, ".")]
		})
		want, _ := valueAt(t.Object.Object, parent).(map[string]any)
		have, _ := valueAt(t.live.Object, parent).(map[string]any)
		return !blamed || len(keysOf(want, have)) == len(have)
	})
}

// selectorOf formats the key of a list entry as a selector, such as [name="web"]. The function `selects` matches
// such a selector against an entry.
func selectorOf(entry any, keys listKeys) string {
	parts := make([]string, len(keys))
	for i, name := range keys {
		parts[i] = name + "=" + strconv.Quote(keyField(entry, name))
	}
	return "[" + strings.Join(parts, ",") + "]"
}
