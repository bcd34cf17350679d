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

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/plan"
)

// inheritFields takes over the fields that an earlier tool, such as Helm or kubectl, set on the object (see
// plan.Former). The add-on's field manager becomes their only owner, so the server-side apply that follows removes
// those that the add-on does not render. inheritFields returns the resourceVersion to use for that apply.
func (a *Applier) inheritFields(ctx context.Context, resource dynamic.ResourceInterface, fresh plan.Item) (string, error) {
	live, err := resource.Get(ctx, fresh.ID.Name, metav1.GetOptions{})
	if err != nil {
		return "", err
	}
	if live.GetResourceVersion() != fresh.ResourceVersion {
		// The object changed after it was planned. Return the version that the plan saw, so that the caller's write
		// fails with a conflict.
		return fresh.ResourceVersion, nil
	}
	return takeFields(ctx, resource, live, plan.Former)
}

// rewrite creates or updates a whole object, for changes that server-side apply cannot express. The API server
// records such a write in managedFields under the operation Update, and a later server-side apply would not remove
// those fields. So rewrite then moves them to the add-on's entry with the operation Apply. If fresh.Migrates is
// set, it also takes over the fields of earlier tools, as inheritFields does.
func rewrite(ctx context.Context, resource dynamic.ResourceInterface, fresh plan.Item, body *unstructured.Unstructured) (_ types.UID, err error) {
	if body.GetResourceVersion() == "" {
		body, err = resource.Create(ctx, body, metav1.CreateOptions{FieldManager: addons.FieldManager})
	} else {
		body, err = plan.UpdateWhole(ctx, resource, body, fresh.Manager)
	}
	if err != nil {
		return "", err
	}
	if fresh.Manager != "" { // its plans remove such fields explicitly
		return body.GetUID(), nil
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

// mergeManagers merges the managedFields entries that `from` selects into the add-on's Apply entry.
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
