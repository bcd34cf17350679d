package kubernetes

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/internal/pkg/kube"
)

// Disown removes the ownership labels from the pod and its Secret, and the pod's
// controller reference. The annotations are retained to show the former owner.
func (p *Provider) Disown(ctx context.Context, id provider.ID) error {
	if _, err := p.checkPlace(ctx, id); err != nil {
		return err
	}
	for _, o := range []client.Object{&corev1.Secret{}, &corev1.Pod{}} {
		if err := p.unlabel(ctx, id, o); err != nil {
			return classify("disown", id, err)
		}
	}
	return nil
}

func (p *Provider) unlabel(ctx context.Context, id provider.ID, o client.Object) error {
	err := p.client.Get(ctx, key(id), o)
	if apierrors.IsNotFound(err) || err == nil && !p.owned(o) && !adoptable(o) {
		return nil
	}
	if err != nil {
		return err
	}
	before, ok := o.DeepCopyObject().(client.Object)
	if !ok {
		return nil
	}
	for _, label := range []string{labelManaged, labelUID, labelClusterID, labelProvider, labelLegacyUID} {
		delete(o.GetLabels(), label)
	}
	// Remove the controller reference, or deleting the Proxy would garbage collect the pod.
	if metav1.GetControllerOf(o) != nil {
		o.SetOwnerReferences(nil)
	}
	return client.IgnoreNotFound(p.client.Patch(ctx, o, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}), kube.FieldOwner))
}
