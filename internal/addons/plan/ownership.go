package plan

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// This file separates the add-on's changes from what admission adds to each write, such as a timestamp. The API server
// records ownership before it calls the webhooks, so no manager owns the fields that they add.

// countedResult returns result without the differences that do not count as changes. An adoption writes in any case, and
// promises to restart nothing, so it disregards only the annotations that a webhook stamps on the object itself.
func (s *session) countedResult(t *target, result *unstructured.Unstructured) *unstructured.Unstructured {
	own := s.ownResult(t, result)
	if !s.adopts(t) {
		return own
	}

	counted := result.DeepCopy()
	counted.SetAnnotations(own.GetAnnotations())

	return counted
}

// ownResult returns a copy of result, the outcome of a dry run, in which only the add-on's fields differ from t.live.
func (s *session) ownResult(t *target, result *unstructured.Unstructured) *unstructured.Unstructured {
	ours := ownFields(t, result)
	if ours == nil {
		return result.DeepCopy()
	}

	merged, _ := takeOwned(t.live.Object, result.Object, s.body(t).Object, ours).(map[string]any)
	own := (&unstructured.Unstructured{Object: merged}).DeepCopy()
	own.SetManagedFields(result.GetManagedFields())

	return own
}

// ownFields returns the fields that the add-on owns before or after a write, and those that the write takes from other
// managers. It returns nil if managedFields cannot tell.
func ownFields(t *target, result *unstructured.Unstructured) *fieldpath.Set {
	isOurs := func(e metav1.ManagedFieldsEntry) bool {
		return e.Manager == cmp.Or(t.manager, addons.FieldManager) && e.Subresource == ""
	}
	// The paths of another API version may name other fields.
	isOutdated := func(e metav1.ManagedFieldsEntry) bool { return isOurs(e) && e.APIVersion != t.GetAPIVersion() }

	entries := t.live.GetManagedFields()
	after := fieldsOf(result, isOurs)

	if len(entries) == 0 || after.Empty() || slices.ContainsFunc(entries, isOutdated) {
		return nil
	}

	removed := allFields(t.live).Difference(allFields(result))
	ours := fieldsOf(t.live, isOurs).Union(after).Union(removed)

	// The API server stores stringData as data, but records the ownership of stringData.
	if t.id.GroupKind == secretKind {
		for _, key := range elementsOf(ours.WithPrefix(fieldpath.FieldNameElement("stringData"))) {
			ours.Insert(fieldpath.Path{fieldpath.FieldNameElement("data"), key})
		}
	}

	return ours
}

func allFields(object *unstructured.Unstructured) *fieldpath.Set {
	return fieldsOf(object, func(metav1.ManagedFieldsEntry) bool { return true })
}

// elementsOf returns the first element of each path in fields, once.
func elementsOf(fields *fieldpath.Set) []fieldpath.PathElement {
	all := slices.AppendSeq(slices.Collect(fields.Members.All()), fields.Children.All())
	slices.SortFunc(all, fieldpath.PathElement.Compare)

	return slices.CompactFunc(all, fieldpath.PathElement.Equals)
}

// takeOwned returns live with the fields in ours taken from planned. `sent` is the same node of the apply request.
// The result shares memory with the arguments.
func takeOwned(live, planned, sent any, ours *fieldpath.Set) any {
	// A scalar or an atomic value has no fields below it. A node that appears or disappears does so whole.
	if ours.Empty() || shape(live) != shape(planned) {
		return planned
	}

	switch live := live.(type) {
	case map[string]any:
		return takeOwnedFields(live, planned, sent, ours)
	case []any:
		return takeOwnedEntries(live, planned, sent, ours)
	}

	return planned
}

func takeOwnedFields(live map[string]any, planned, sent any, ours *fieldpath.Set) map[string]any {
	out := maps.Clone(live)
	result, _ := planned.(map[string]any)
	request, _ := sent.(map[string]any)

	for _, element := range elementsOf(ours) {
		if element.FieldName == nil {
			return result
		}

		name := *element.FieldName
		below := ours.WithPrefix(element)
		want, isSent := request[name]
		value, remains := result[name]

		// managedFields records `annotations: {}` or `env: null` like an atomic value. Such a field sets nothing, so
		// the apply changes it only by creating or emptying it. Any other empty field may be atomic, and have a default.
		isGranular := name == "annotations" || name == "labels" || name == "metadata" || (name == "env" && live[name] != nil)
		isPlaceholder := isGranular && isSent && size(want) == 0 && below.Empty()

		switch {
		case !remains:
			delete(out, name)
		case isPlaceholder && size(value) >= max(size(live[name]), 1):
		default:
			out[name] = takeOwned(live[name], value, want, below)
		}
	}

	return out
}

func size(node any) int {
	fields, _ := node.(map[string]any)
	entries, _ := node.([]any)

	return len(fields) + len(entries)
}

// takeOwnedEntries pairs the entries of a keyed list by key. The add-on's entries take their planned order, in the
// positions that the other entries leave free.
func takeOwnedEntries(live []any, planned, sent any, ours *fieldpath.Set) []any {
	keys := elementsOf(ours)
	keyOf := func(entry any) int {
		return slices.IndexFunc(keys, func(key fieldpath.PathElement) bool { return isElement(entry, key) })
	}

	var own []any

	result, _ := planned.([]any)
	unpaired := slices.Clone(live) // a key may be repeated

	for _, entry := range result {
		k := keyOf(entry)
		if k < 0 {
			continue
		}

		if i := slices.IndexFunc(unpaired, func(other any) bool { return isElement(other, keys[k]) }); i >= 0 {
			entry = takeOwned(unpaired[i], entry, valueAt(sent, keys[k:k+1]), ours.WithPrefix(keys[k]))
			unpaired = slices.Delete(unpaired, i, i+1)
		}

		own = append(own, entry)
	}

	out := make([]any, 0, len(result))
	for _, entry := range live {
		switch {
		case keyOf(entry) < 0:
			out = append(out, entry)
		case len(own) > 0:
			out = append(out, own[0])
			own = own[1:]
		}
	}

	return append(out, own...)
}

// noteContested names a field of the normalized live object that the item overwrites. path may be empty.
func (s *session) noteContested(item *Item, t *target, live map[string]any, path fieldpath.Path) {
	if len(path) == 0 {
		return
	}

	field, manager := contestedField(t, path)
	item.DriftPointer = s.mask.Leaf(field)
	item.DriftManager = s.mask.Leaf(manager)
	item.DriftValue = s.itemHash(Item{ID: item.ID}, map[string]any{field: valueAt(live, path)}, nil)
}

func (t *target) isOtherManager(e metav1.ManagedFieldsEntry) bool {
	return e.Manager != cmp.Or(t.manager, addons.FieldManager)
}

// contestedField returns the JSON pointer of a field, and its other manager, if it has one.
func contestedField(t *target, path fieldpath.Path) (jsonPointer, manager string) {
	for i, element := range path {
		if element.FieldName != nil {
			jsonPointer += "/" + pointerEscapes.Replace(*element.FieldName)
			continue
		}

		// An entry that the source lacks has no index, so the pointer names its list.
		list, _ := valueAt(t.Object.Object, path[:i]).([]any)

		index := slices.IndexFunc(list, func(entry any) bool { return isElement(entry, element) })
		if index < 0 {
			break
		}

		jsonPointer += "/" + strconv.Itoa(index)
	}

	for _, e := range t.live.GetManagedFields() {
		same := func(other metav1.ManagedFieldsEntry) bool { return other.Manager == e.Manager }
		if t.isOtherManager(e) && fieldsOf(t.live, same).Has(path) {
			return jsonPointer, e.Manager
		}
	}

	return jsonPointer, ""
}

// firstDifference returns the path of one of the fields that differs. The path ends at an atomic value, at a list
// entry that only one side has, or at a list whose order differs.
func firstDifference(live, planned any, fields *fieldpath.Set) fieldpath.Path {
	for _, element := range elementsOf(fields) {
		path := fieldpath.Path{element}
		before := valueAt(live, path)
		after := valueAt(planned, path)

		switch {
		case reflect.DeepEqual(before, after):
		case element.FieldName == nil && (before == nil || after == nil):
			return path
		default:
			return append(path, firstDifference(before, after, fields.WithPrefix(element))...)
		}
	}

	return nil
}
