package health

import (
	"bytes"
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
)

// isUnanswered reports whether a sync has just created live, and no controller has written its status. It reads the
// field managers, because a CRD's defaults can fill in a status.
func isUnanswered(o Owned, live *unstructured.Unstructured) bool {
	isNew := IsFreshChange(o.Changed) && IsFreshChange(live.GetCreationTimestamp().Unix())

	return isNew && !slices.ContainsFunc(live.GetManagedFields(), func(e metav1.ManagedFieldsEntry) bool {
		return e.Manager != addons.FieldManager && e.FieldsV1 != nil && bytes.Contains(e.FieldsV1.GetRawBytes(), []byte(`"f:status"`))
	})
}

// declaresConditions reports whether the CRD of a kind has status.conditions. It returns false if the CRD cannot be read.
func declaresConditions(ctx context.Context, reader client.Reader, mapping *meta.RESTMapping) bool {
	crd := &unstructured.Unstructured{}
	crd.SetAPIVersion("apiextensions.k8s.io/v1")
	crd.SetKind("CustomResourceDefinition")

	// A confined add-on need not be able to read CRDs, whose schemas the API server publishes to every account.
	if reader.Get(account.Unconfined(ctx), client.ObjectKey{Name: mapping.Resource.GroupResource().String()}, crd) != nil {
		return false
	}

	versions, _, _ := unstructured.NestedSlice(crd.Object, "spec", "versions")

	return slices.ContainsFunc(versions, func(entry any) bool {
		version, _ := entry.(map[string]any)
		_, declared, _ := unstructured.NestedFieldNoCopy(version, "schema", "openAPIV3Schema", "properties", "status", "properties", "conditions")

		return declared && version["name"] == mapping.Resource.Version
	})
}
