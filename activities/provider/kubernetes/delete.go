package kubernetes

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
)

// Delete starts deleting the pod and its Secret. It deletes an object only if it is labelled with this cluster's
// ID, or if the legacy operator (Fairlead's predecessor) created it. Any other object of the same name is left
// alone.
func (p *Provider) Delete(ctx context.Context, id provider.ID) error {
	if _, err := p.checkPlace(ctx, id); err != nil {
		return err
	}
	// Delete the Secret explicitly, although the pod owns it. If Kubernetes garbage collection is slow or not
	// running, the next pod of this name would otherwise find the old Secret.
	for _, o := range []client.Object{&corev1.Pod{}, &corev1.Secret{}} {
		if err := p.deleteOwned(ctx, id, o); err != nil {
			return classify("delete", id, err)
		}
	}
	return nil
}

func (p *Provider) deleteOwned(ctx context.Context, id provider.ID, o client.Object) error {
	err := p.client.Get(ctx, key(id), o)
	switch {
	case apierrors.IsNotFound(err):
		return nil
	case err != nil:
		return err
	case !p.owned(o) && !adoptable(o):
		return nil
	}
	// Repeat the deletion even if the object is terminating. An interrupted request may have marked an
	// unscheduled pod for deletion without removing it, and such a pod has no kubelet to remove it.
	return client.IgnoreNotFound(p.client.Delete(ctx, o, withUID(o.GetUID())))
}
