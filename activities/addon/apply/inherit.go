package apply

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"example.com/fairlead/activities/addon/plan"
	addons "example.com/fairlead/api/addons/v1alpha1"
)

// inheritFields makes the add-on's field manager the owner of the fields that were set by the tools which managed
// the object before, such as Helm or kubectl (see plan.Former). The server-side apply that follows then removes
// the inherited fields that the add-on does not render, and the add-on is the sole owner of the rest.
// inheritFields returns the resourceVersion to use for that apply.
func (a *Applier) inheritFields(ctx context.Context, resource dynamic.ResourceInterface, fresh plan.Item) (string, error) {
	live, err := resource.Get(ctx, fresh.ID.Name, metav1.GetOptions{})
	if err != nil {
		return "", err
	}
	if live.GetResourceVersion() != fresh.ResourceVersion {
		return fresh.ResourceVersion, nil // return the stale version, so that the caller's write fails with a conflict
	}
	return takeFields(ctx, resource, live, plan.Former)
}

// rewrite creates or updates a whole object, for changes that server-side apply cannot express. It then moves
// the written fields to the add-on's Apply entry in managedFields, so that a later server-side apply can remove
// them.
func rewrite(ctx context.Context, resource dynamic.ResourceInterface, fresh plan.Item, body *unstructured.Unstructured) (_ types.UID, err error) {
	if body.GetResourceVersion() == "" {
		body, err = resource.Create(ctx, body, metav1.CreateOptions{FieldManager: addons.FieldManager})
	} else {
		body, err = resource.Update(ctx, body, metav1.UpdateOptions{FieldManager: addons.FieldManager})
	}
	if err != nil {
		return "", err
	}
	return body.GetUID(), retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		live, err := resource.Get(ctx, fresh.ID.Name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		_, err = takeFields(ctx, resource, live, func(e metav1.ManagedFieldsEntry) bool {
			return e.Manager == addons.FieldManager || fresh.Migrates && plan.Former(e)
		})
		return err
	})
}

// takeFields transfers fields from other field managers to the add-on's, and returns the new resourceVersion. The
// last parameter selects the managedFields entries to transfer. takeFields fails with a conflict if the object
// changed after the caller read it.
func takeFields(ctx context.Context, resource dynamic.ResourceInterface, live *unstructured.Unstructured, from func(metav1.ManagedFieldsEntry) bool) (string, error) {
	entries, changed, err := mergeManagers(live.GetManagedFields(), live.GetAPIVersion(), from)
	if err != nil || !changed {
		return live.GetResourceVersion(), err
	}
	patch, err := json.Marshal([]map[string]any{
		{"op": "replace", "path": "/metadata/resourceVersion", "value": live.GetResourceVersion()},
		{"op": "replace", "path": "/metadata/managedFields", "value": entries},
	})
	if err != nil {
		return "", err
	}
	live, err = resource.Patch(ctx, live.GetName(), types.JSONPatchType, patch, metav1.PatchOptions{FieldManager: addons.FieldManager})
	if err != nil {
		return "", fmt.Errorf("take over its fields: %w", err)
	}
	return live.GetResourceVersion(), nil
}

// mergeManagers merges the matching managedFields entries into the add-on's entry.
func mergeManagers(entries []metav1.ManagedFieldsEntry, version string, from func(metav1.ManagedFieldsEntry) bool) (after []metav1.ManagedFieldsEntry, changed bool, err error) {
	all := fieldpath.NewSet()
	for _, e := range entries {
		ours := e.Manager == addons.FieldManager && e.Operation == metav1.ManagedFieldsOperationApply && e.Subresource == ""
		if !ours && !from(e) {
			after = append(after, e)
			continue
		}
		changed = changed || !ours
		set := fieldpath.NewSet()
		if e.FieldsV1 != nil {
			if err := set.FromJSON(e.FieldsV1.GetRawReader()); err != nil {
				return nil, false, fmt.Errorf("read the fields of manager %s: %w", e.Manager, err)
			}
		}
		all = all.Union(set)
	}
	raw, err := all.ToJSON()
	if err != nil {
		return nil, false, err
	}
	now := metav1.NewTime(time.Now())
	return slices.Insert(after, 0, metav1.ManagedFieldsEntry{
		Manager: addons.FieldManager, Operation: metav1.ManagedFieldsOperationApply, APIVersion: version,
		Time: &now, FieldsType: "FieldsV1", FieldsV1: metav1.NewFieldsV1(string(raw)),
	}), changed, nil
}
