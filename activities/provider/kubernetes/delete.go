package kubernetes

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
)

// Delete starts deleting the pod and its Secret. It ignores an object of the same name that neither belongs to
// this cluster nor was created by the legacy operator.
func (p *Provider) Delete(ctx context.Context, id provider.ID) error {
	if _, err := p.checkPlace(ctx, id); err != nil {
		return err
	}
	// The pod owns the Secret, but a slow or missing garbage collector would leave the Secret for the next pod
	// of this name.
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
