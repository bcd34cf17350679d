package proxy

import (
	"cmp"
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// whyPoolDeleted returns why p's pool has deleted it, or "" if that is not known. No error may delay the deletion.
func (a *Objects) whyPoolDeleted(ctx context.Context, p *crawl.Proxy) string {
	if p.Retired() {
		return wire.Summary(cmp.Or(p.Annotations[wire.AnnotationRetiredBecause], "its pool drained it"))
	}

	owner := metav1.GetControllerOf(p)
	if owner == nil || owner.Kind != "ProxyPool" || len(p.Status.Instances) == 0 {
		return ""
	}

	var pool crawl.ProxyPool

	err := a.Client.Get(ctx, client.ObjectKey{Namespace: p.Namespace, Name: owner.Name}, &pool)
	if apierrors.IsNotFound(err) || !pool.DeletionTimestamp.IsZero() {
		return "its pool was deleted"
	}

	return ""
}
