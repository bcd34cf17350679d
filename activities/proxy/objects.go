package proxy

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/events"
	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/proxies/secrets"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/temporalui"
	"example.com/fairlead/temporal/wire"
)

// This file holds the activities on Proxy objects: reading the desired state, writing status and Events, granting
// replacement turns and removing the finalizer. A turn is the permission to replace an instance. Turns limit how many
// proxies of a provider are replaced at once.

// +kubebuilder:rbac:groups=crawl.example.com,resources=proxies,verbs=get;list;watch;update;patch
// +kubebuilder:rbac:groups=crawl.example.com,resources=proxies/status,verbs=get;update;patch
// +kubebuilder:rbac:groups=crawl.example.com,resources=proxies/finalizers,verbs=update
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups="",resources=namespaces,verbs=get

// Providers finds a provider by its name in the providers file.
type Providers interface {
	Get(name string) (provider.Provider, error)
	// Config is a hash of the provider's settings.
	Config(name string) string
	// Type returns the provider's type.
	Type(name string) string
	// MaxUnavailable returns how many of a provider's `total` proxies may be replaced at once.
	MaxUnavailable(name string, total int) int
	// Serves reports whether the providers were built for this cluster ID.
	Serves(clusterID string) bool
}

// Objects implements the activities on Proxy objects.
type Objects struct {
	// Client must be uncached, because a cache may lag behind a workflow's own writes.
	Client client.Client
	// Cache lists Proxies, to count replacement turns and find healthy pool members. It defaults to Client.
	Cache     client.Reader
	Providers Providers
	// Cluster identifies the cluster that holds the Proxies.
	Cluster Cluster
	// LegacyFinalizer is the previous operator's finalizer. It is removed together with Fairlead's.
	LegacyFinalizer string
	// Events records Kubernetes Events. It may be nil.
	Events *events.Recorder
}

// get reads the Proxy. found is false if it does not exist or has a different UID.
func (a *Objects) get(ctx context.Context, ref wire.ProxyRef) (p *crawl.Proxy, found bool, err error) {
	p = &crawl.Proxy{}
	err = a.Client.Get(ctx, types.NamespacedName{Namespace: ref.Namespace, Name: ref.Name}, p)
	switch {
	case apierrors.IsNotFound(err):
		return nil, false, nil
	case err != nil:
		return nil, false, fmt.Errorf("read Proxy %s: %w", ref, err)
	}
	return p, string(p.UID) == ref.UID, nil
}

// Release removes the finalizer from a Proxy that is being deleted.
func (a *Objects) Release(ctx context.Context, in wire.ReleaseInput) error {
	ref := in.ProxyRef
	p, found, err := a.get(ctx, ref)
	if err != nil || !found {
		return err
	}
	rest := a.otherFinalizers(p.Finalizers)
	if len(rest) == len(p.Finalizers) {
		return nil
	}
	if p.DeletionTimestamp.IsZero() {
		return fmt.Errorf("%w: Proxy %s is not being deleted", outcome.ErrSuperseded, ref)
	}
	// Delete the Secret that holds a copy of the instance's credentials (see saveLogin). An error is harmless: the
	// Proxy owns that Secret, so Kubernetes garbage-collects it anyway.
	_ = a.Client.Delete(ctx, secrets.LoginCopy(p))
	before := p.DeepCopy()
	p.Finalizers = rest
	err = a.Client.Patch(ctx, p, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}), kube.FieldOwner)
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("remove the finalizer from Proxy %s: %w", ref, err)
	}
	a.Events.Record(temporalui.OperationIf(p.Status.Operation, "delete"), p, releaseEvent(in.Left))
	return nil
}
