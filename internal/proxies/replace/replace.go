// Package replace requests a new instance for a Proxy by setting its replace
// annotation. The Proxy's workflow handles each new value once.
package replace

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
)

// Reasons why a replacement cannot be requested.
var (
	// ErrGone means that the Proxy does not exist.
	ErrGone = errors.New("the proxy does not exist")
	// ErrDeleting means that the Proxy and its instance are being deleted.
	ErrDeleting = errors.New("the proxy is being deleted")
	// ErrExternal means that the Proxy is External, so Fairlead has no instance to replace.
	ErrExternal = errors.New("the proxy is External: Fairlead does not run it")
)

// Client reads and patches Proxies. It must bypass the cache.
type Client interface {
	Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error
	Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.PatchOption) error
}

// Request requests a replacement by setting the replace annotation to value, and returns the updated Proxy. It
// writes nothing if the annotation already has that value. If uid is set, a Proxy with a different UID yields
// ErrGone. It records the requester for the Proxy's status and Events.
func Request(ctx context.Context, c Client, key client.ObjectKey, uid, value, requester string) (*crawl.Proxy, error) {
	var p crawl.Proxy
	err := retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		p = crawl.Proxy{}
		if err := c.Get(ctx, key, &p); err != nil {
			return err
		}
		if err := check(&p, uid); err != nil || p.Annotations[crawl.AnnotationReplace] == value {
			return err
		}
		return write(ctx, c, &p, value, requester)
	})
	if apierrors.IsNotFound(err) {
		err = ErrGone
	}
	if err != nil {
		return nil, fmt.Errorf("request replacement of Proxy %s: %w", key, err)
	}
	return &p, nil
}

// Write sets the replace annotation to value and updates p. It returns a conflict if p is stale. Unlike Request, it
// does not check that p can be replaced.
func Write(ctx context.Context, c Client, p *crawl.Proxy, value string) error {
	return write(ctx, c, p, value, "")
}

func write(ctx context.Context, c Client, p *crawl.Proxy, value, requester string) error {
	before := p.DeepCopy()
	if p.Annotations == nil {
		p.Annotations = map[string]string{}
	}
	p.Annotations[crawl.AnnotationReplace] = value
	delete(p.Annotations, annotationRequester)
	if requester != "" {
		p.Annotations[annotationRequester] = requestDigest(value) + requester
	}
	// The optimistic lock prevents overwriting a newer request or patching a recreated Proxy.
	return c.Patch(ctx, p, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}), kube.FieldOwner)
}

func check(p *crawl.Proxy, uid string) error {
	switch {
	case uid != "" && string(p.UID) != uid:
		return ErrGone
	case !p.DeletionTimestamp.IsZero():
		return ErrDeleting
	case p.Spec.Mode == crawl.ModeExternal:
		return ErrExternal
	}
	return nil
}
