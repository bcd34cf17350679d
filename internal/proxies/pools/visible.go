package pools

import (
	"context"
	"errors"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// This file lists the ProxyPools that the API and the console show.

// Visible returns the pools that the caller may read in the watched namespaces, or in all if there are none. It skips a
// namespace that Kubernetes forbids, unless the caller may read no other.
func Visible(ctx context.Context, c client.Reader, watched []string, mayRead func(namespace string) bool) (pools []*crawl.ProxyPool, err error) {
	namespaces := slices.DeleteFunc(slices.Clone(watched), func(namespace string) bool { return !mayRead(namespace) })
	if len(watched) == 0 {
		namespaces = []string{metav1.NamespaceAll}
	}

	var denials []error

	for _, namespace := range namespaces {
		var list crawl.ProxyPoolList

		err := c.List(ctx, &list, client.InNamespace(namespace))
		if apierrors.IsForbidden(err) {
			denials = append(denials, err)
		} else if err != nil && !meta.IsNoMatchError(err) {
			return nil, err
		}

		for i := range list.Items {
			if mayRead(list.Items[i].Namespace) {
				pools = append(pools, &list.Items[i])
			}
		}
	}

	if len(denials) == len(namespaces) {
		return nil, errors.Join(denials...)
	}

	return pools, nil
}
