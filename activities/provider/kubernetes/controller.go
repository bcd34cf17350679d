package kubernetes

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
)

// controller returns the pod's controller reference. kubectl drain requires --force to evict a pod that has none.
// If the pod is in the same cluster and namespace as its Proxy, the Proxy is the controller.
//
// Any other pod cannot reference its Proxy: the garbage collector would not find the owner and would delete the
// pod. Such a pod references the kube-system Namespace instead, which cannot be deleted. If reading that Namespace
// is forbidden, the pod has no controller.
func (p *Provider) controller(ctx context.Context, req provider.Request) ([]metav1.OwnerReference, error) {
	// req.Place is the pod's namespace. For a pod in another cluster it ends in "@<cluster UID>" and never matches.
	if req.Place == req.Owner.Namespace {
		return []metav1.OwnerReference{{
			APIVersion: crawl.GroupVersion.String(), Kind: "Proxy", Name: req.Owner.Name, UID: types.UID(req.Owner.UID), Controller: new(true),
		}}, nil
	}
	uid, err := kube.Identity(ctx, p.client)
	if apierrors.IsForbidden(err) { // An account that is confined to one namespace can still run proxies.
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return []metav1.OwnerReference{{
		APIVersion: "v1", Kind: "Namespace", Name: metav1.NamespaceSystem, UID: types.UID(uid), Controller: new(true),
	}}, nil
}
