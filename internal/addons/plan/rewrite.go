package plan

import (
	"context"
	"errors"
	"slices"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// This file covers changes that server-side apply cannot express. For such a change, the plan stores the complete
// object in target.rewrite, and the object is written with a create or update instead of an apply.

// amend corrects the result of a dry-run apply where server-side apply falls short:
//   - It removes t.drops, the fields that are no longer rendered but that another manager also owns.
//   - It removes strays: list entries whose key, such as a port number, another manager edited. An apply would
//     leave them next to the rendered entries.
//   - It restores the manifest's list entries that repeat a key, such as two env variables with the same name.
//     Server-side apply rejects such duplicates, so they were left out of the apply.
//
// If any correction is needed, amend stores the corrected object in t.rewrite. It returns the result of a dry-run
// create or update of that object.
func (s *session) amend(ctx context.Context, t *target, result *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	strays, duplicates := s.strays(t, true), t.duplicates()
	if !t.hasDrops(result) && len(strays)+len(duplicates) == 0 {
		return result, nil
	}
	if t.live == nil {
		t.rewrite = s.body(t)
		return t.resource.Create(ctx, t.rewrite, metav1.CreateOptions{FieldManager: addons.FieldManager, DryRun: []string{metav1.DryRunAll}})
	}

	// The update would otherwise make the add-on the owner of what a webhook added to the dry run.
	result = s.ownResult(t, result)
	t.drop(result)

	for _, entry := range strays {
		entry.remove(result.Object)
	}
	for _, f := range duplicates {
		f.restoreDuplicates(result.Object, s.body(t).Object)
	}
	return t.dryUpdate(ctx, result)
}

func (t *target) hasDrops(object *unstructured.Unstructured) bool {
	return t.drops != nil && slices.ContainsFunc(pathsOf(t.drops), func(path fieldpath.Path) bool { return valueAt(object.Object, path) != nil })
}

// drop removes t.drops from object.
func (t *target) drop(object *unstructured.Unstructured) {
	if t.drops == nil {
		return
	}
	for path := range t.drops.All() {
		removeAt(object.Object, path)
	}
}

// mergeLikeHelm retries a rejected dry-run apply as a strategic merge, which is what Helm uses. A merge clears
// fields that are mutually exclusive with a rendered one, such as the defaulted rollingUpdate of a Deployment that
// switches to Recreate. It also removes fields that the manifest sets to null.
//
// `invalid` is the error of the rejected apply. That error is returned if the merge fails, or if the API server
// rejects the merged object as invalid too.
func (s *session) mergeLikeHelm(ctx context.Context, t *target, invalid error) (*unstructured.Unstructured, error) {
	current, desired := t.live.DeepCopy(), s.body(t)
	fillNullMetadata(desired)
	for _, entry := range s.strays(t, false) {
		entry.remove(current.Object)
	}
	t.drop(current)
	for _, path := range append(exclusiveFields(appliedFields(t.live), foreignFields(t.live)), s.displacingFields(t, invalid)...) {
		if valueAt(desired.Object, path) == nil {
			removeAt(current.Object, path)
		}
	}
	for _, f := range t.duplicates() {
		f.dropDuplicates(current.Object)
		f.dropDuplicates(desired.Object)
	}
	merged, err := strategicMerge(current, desired)
	if err != nil {
		return nil, invalid
	}
	for _, f := range t.duplicates() {
		f.restoreDuplicates(merged.Object, s.body(t).Object)
	}
	result, err := t.dryUpdate(ctx, merged)
	if apierrors.IsInvalid(err) {
		return nil, invalid
	}
	return result, err
}

// fillNullMetadata replaces null values of labels and annotations with the empty string, as Helm does. A merge
// would otherwise delete those labels and annotations.
func fillNullMetadata(o *unstructured.Unstructured) {
	for _, field := range []string{"labels", "annotations"} {
		value, _ := pointer{"metadata", field}.get(o.Object)
		entries, _ := value.(map[string]any)
		for key, text := range entries {
			if text == nil {
				entries[key] = ""
			}
		}
	}
}

// strategicMerge merges desired into current. Custom resources have no merge strategy, and get
// their lists replaced.
func strategicMerge(current, desired *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	if !scheme.Scheme.Recognizes(desired.GroupVersionKind()) {
		return &unstructured.Unstructured{Object: overlay(current.Object, desired.Object).(map[string]any)}, nil
	}
	typed, err := scheme.Scheme.New(desired.GroupVersionKind())
	if err != nil {
		return nil, err
	}
	rules, rulesErr := strategicpatch.NewPatchMetaFromStruct(typed)
	have, haveErr := current.MarshalJSON()
	want, wantErr := desired.MarshalJSON()
	if err := errors.Join(rulesErr, haveErr, wantErr); err != nil {
		return nil, err
	}
	patch, err := strategicpatch.CreateThreeWayMergePatch(nil, want, have, rules, true)
	if err != nil {
		return nil, err
	}
	data, err := strategicpatch.StrategicMergePatchUsingLookupPatchMeta(have, patch, rules)
	if err != nil {
		return nil, err
	}
	merged := &unstructured.Unstructured{}
	return merged, merged.UnmarshalJSON(data)
}

func (t *target) dryUpdate(ctx context.Context, next *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	next.SetResourceVersion(t.live.GetResourceVersion())

	result, err := UpdateWhole(ctx, t.resource, next, t.manager, metav1.DryRunAll)
	if err == nil {
		t.rewrite = next
	}
	return result, err
}

// stray is a live list entry whose key another manager edited, for example by changing a port number. With its new
// key, it no longer matches the rendered entry. The field `original` holds that rendered entry.
type stray struct {
	path     fieldpath.Path
	keys     listKeys
	original any
}

// remove deletes the stray entry from object. If the list also has the original entry, the original moves to the
// stray's position.
func (s stray) remove(object map[string]any) {
	last := len(s.path) - 1
	list, _ := valueAt(object, s.path[:last]).([]any)
	i := slices.IndexFunc(list, func(entry any) bool { return isElement(entry, s.path[last]) })
	j := slices.IndexFunc(list, func(entry any) bool { return s.keys.same(entry, s.original) })
	if i >= 0 && j >= 0 {
		list[i], list[j] = list[j], list[i]
	}
	removeAt(object, s.path)
}

// strays finds the stray list entries of t. A live entry counts as a stray if another manager owns it, it is not
// in the manifest, and one of the manifest's entries is missing from the same live list. If `similar` is true, the
// stray must also resemble the missing entry. That protects unrelated entries, such as injected sidecars, from
// removal.
//
// It looks for strays only if the last completed sync applied this same content (Request.Applied). Otherwise an
// entry may be missing simply because it has not been applied yet.
func (s *session) strays(t *target, similar bool) []stray {
	if !s.Applied || t.live == nil {
		return nil
	}
	var out []stray
	body := sync.OnceValue(func() map[string]any { return s.body(t).Object })
	for path := range foreignFields(t.live).All() {
		list, key := path[:len(path)-1], path[len(path)-1].Key
		if key == nil || valueAt(body(), path) != nil {
			continue
		}
		var keys listKeys
		for _, field := range *key {
			keys = append(keys, field.Name)
		}
		want, _ := valueAt(body(), list).([]any)
		have, _ := valueAt(t.live.Object, list).([]any)
		entry := valueAt(t.live.Object, path)
		missing := keys.without(want, have)
		if i := slices.IndexFunc(missing, func(m any) bool { return !similar || keys.resembles(entry, m) }); i >= 0 {
			out = append(out, stray{path.Copy(), keys, missing[i]})
		}
	}
	return out
}
