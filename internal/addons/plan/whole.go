package plan

import (
	"cmp"
	"context"
	"encoding/json"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// This file writes complete objects, for changes that server-side apply cannot express.

// UpdateWhole replaces an object, provided that it still has o's resourceVersion. The default manager is that of add-ons.
//
// Helm, kubectl and Flux need only the patch verb, so a role that was written for them may lack update. Update then
// sends a patch that replaces the whole object.
func UpdateWhole(ctx context.Context, resource dynamic.ResourceInterface, o *unstructured.Unstructured, manager string, dryRun ...string) (*unstructured.Unstructured, error) {
	manager = cmp.Or(manager, addons.FieldManager)
	result, err := resource.Update(ctx, o, metav1.UpdateOptions{FieldManager: manager, DryRun: dryRun})
	if !apierrors.IsForbidden(err) {
		return result, err
	}
	type operation struct {
		Op    string                     `json:"op"`
		Path  string                     `json:"path"`
		Value *unstructured.Unstructured `json:"value"`
	}
	patch, err := json.Marshal([]operation{{Op: "replace", Value: o}})
	if err != nil {
		return nil, err
	}
	return resource.Patch(ctx, o.GetName(), types.JSONPatchType, patch, metav1.PatchOptions{FieldManager: manager, DryRun: dryRun})
}
