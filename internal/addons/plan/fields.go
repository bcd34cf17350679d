package plan

import (
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// appliedFields returns the fields of the live object that Fairlead's field manager for add-ons has set with
// server-side apply.
func appliedFields(live *unstructured.Unstructured) *fieldpath.Set {
	return fieldsOf(live, func(e metav1.ManagedFieldsEntry) bool { return isAddonApply(e) })
}

func isAddonApply(e metav1.ManagedFieldsEntry) bool {
	return e.Manager == addons.FieldManager && e.Operation == metav1.ManagedFieldsOperationApply && e.Subresource == ""
}

// fieldsOf returns the union of the fields of the matching managers.
func fieldsOf(live *unstructured.Unstructured, match func(metav1.ManagedFieldsEntry) bool) *fieldpath.Set {
	all := fieldpath.NewSet()
	for _, e := range live.GetManagedFields() {
		if !match(e) || e.FieldsV1 == nil {
			continue
		}
		var one fieldpath.Set
		// The API server wrote the entry, so it should parse. If not, treat its fields as unowned.
		if err := one.FromJSON(e.FieldsV1.GetRawReader()); err == nil {
			all = all.Union(&one)
		}
	}
	return all
}

// ownedAt reports whether the add-on field manager has applied the field at p. It does not support fields
// inside lists.
func ownedAt(live *unstructured.Unstructured, p pointer) bool {
	path := make(fieldpath.Path, len(p))
	for i := range p {
		path[i] = fieldpath.FieldNameElement(p[i])
	}
	return appliedFields(live).Has(path)
}

// abandonedFields returns the live object's fields that only the add-on field manager owns and that are missing
// from the desired object. Server-side apply would remove them.
func abandonedFields(live *unstructured.Unstructured, desired map[string]any) []pointer {
	others := fieldsOf(live, func(e metav1.ManagedFieldsEntry) bool { return !isAddonApply(e) })
	var out []pointer
	for _, path := range exclusiveFields(appliedFields(live), others) {
		p, ok := plainPointer(path)
		if !ok {
			continue
		}
		if _, kept := p.get(desired); !kept {
			out = append(out, p)
		}
	}
	return out
}

// exclusiveFields returns the paths that are in set `a` but not in set `b`. It also omits a path if `b` contains
// a field below that path. In the result, parents come before their children.
func exclusiveFields(a, b *fieldpath.Set) []fieldpath.Path {
	var out []fieldpath.Path
	for path := range a.All() {
		if !b.Has(path) && fieldsUnder(b, path).Empty() {
			out = append(out, path.Copy())
		}
	}
	slices.SortStableFunc(out, func(p, q fieldpath.Path) int { return len(p) - len(q) })
	return out
}

// pathsOf lists the members of s. Use it instead of s.All in a loop that may exit early, because that iterator
// panics on a break or return.
func pathsOf(s *fieldpath.Set) (paths []fieldpath.Path) {
	s.Iterate(func(path fieldpath.Path) { paths = append(paths, path.Copy()) })
	return paths
}

func fieldsUnder(s *fieldpath.Set, path fieldpath.Path) *fieldpath.Set {
	for _, element := range path {
		s = s.WithPrefix(element)
	}
	return s
}

// plainPointer converts a managedFields path to a JSON pointer. It returns false if the path goes through a list.
func plainPointer(path fieldpath.Path) (pointer, bool) {
	out := make(pointer, len(path))
	for i, element := range path {
		if element.FieldName == nil {
			return nil, false
		}
		out[i] = *element.FieldName
	}
	return out, true
}

// foreignFields returns the live object's fields that other managers own, except those written through the status
// subresource.
func foreignFields(live *unstructured.Unstructured) *fieldpath.Set {
	return fieldsOf(live, func(e metav1.ManagedFieldsEntry) bool { return !isAddonApply(e) && e.Subresource != "status" })
}

// changedBy describes one field that the plan reverts and the manager that changed it, as "PATH changed by
// MANAGER". Reverting a field takes over its ownership, so changedBy looks for a field that another manager owns
// in the live object but not in the planned one. It returns "" if the drift consists only of removed fields,
// because managedFields does not record who removed a field.
func changedBy(live, planned *unstructured.Unstructured) string {
	for _, e := range live.GetManagedFields() {
		if e.Manager == addons.FieldManager {
			continue
		}
		same := func(other metav1.ManagedFieldsEntry) bool { return other.Manager == e.Manager }
		if lost := exclusiveFields(fieldsOf(live, same), fieldsOf(planned, same)); len(lost) > 0 {
			return fmt.Sprintf("%s changed by %s", lost[0], e.Manager)
		}
	}
	return ""
}
