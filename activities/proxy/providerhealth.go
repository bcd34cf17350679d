package proxy

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
)

// This file creates the ProviderHealth object of a provider.

// The label that marks an object as managed by Fairlead.
const (
	LabelManagedBy = "app.kubernetes.io/managed-by"
	ManagedBy      = "fairlead"
)

// EnsureProviderHealth returns the ProviderHealth of the named provider. It creates the object if it is missing, and adds the
// managed-by label if the object has none.
func EnsureProviderHealth(ctx context.Context, c client.Client, name string) (*crawl.ProviderHealth, error) {
	name = provider.ObjectName(name)
	h := &crawl.ProviderHealth{}
	err := c.Get(ctx, client.ObjectKey{Name: name}, h)
	switch {
	case apierrors.IsNotFound(err):
		h = &crawl.ProviderHealth{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{LabelManagedBy: ManagedBy}}}
		return h, c.Create(ctx, h, kube.FieldOwner)
	case err != nil || h.Labels[LabelManagedBy] != "":
		return h, err
	}
	before := h.DeepCopy()
	metav1.SetMetaDataLabel(&h.ObjectMeta, LabelManagedBy, ManagedBy)
	return h, c.Patch(ctx, h, client.MergeFrom(before), kube.FieldOwner)
}
