package proxy

import (
	"context"
	"fmt"
	"slices"
	"time"

	"go.temporal.io/sdk/activity"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/events"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

// +kubebuilder:rbac:groups=crawl.example.com,resources=proxies,verbs=create
// +kubebuilder:rbac:groups=crawl.example.com,resources=proxypools,verbs=get

// recreateTimeout limits one attempt to create the copy of a Proxy. The attempt continues if the activity is
// canceled, because the original Proxy is already deleted.
const recreateTimeout = time.Minute

var recreateBackoff = wait.Backoff{Steps: 10, Duration: 100 * time.Millisecond, Factor: 2}

// spareInstance handles a Proxy that was restored from a backup and is being deleted. In two cases, it lets the
// deletion finish without deleting the instance, and returns true:
//   - p is a pool member, and the garbage collector deleted it because its owner reference has the pool's UID
//     from before the restore. spareInstance recreates p, unless p has the skip-cleanup annotation.
//   - p is a copy of another cluster's Proxy. spareInstance only removes the finalizer.
func (a *Objects) spareInstance(ctx context.Context, p *crawl.Proxy, r restoration) (bool, error) {
	restored := kube.IsRestored(p) || p.Status.InstanceUID != "" || r.problem != nil
	if !restored || p.DeletionTimestamp.IsZero() || p.Released() {
		return false, nil
	}
	collected, err := a.ownerIsStale(ctx, p)
	switch {
	case err != nil:
		return false, err
	case collected && !p.SkipsCleanup():
		return true, a.recreate(ctx, p, r)
	case r.foreign:
		return true, a.setFinalizers(ctx, p, a.otherFinalizers(p.Finalizers))
	}
	return false, nil
}

// ownerIsStale reports whether p's controller is a ProxyPool that no longer exists, or that now has another
// UID, as after a restore.
func (a *Objects) ownerIsStale(ctx context.Context, p *crawl.Proxy) (bool, error) {
	owner := metav1.GetControllerOf(p)
	if owner == nil || owner.Kind != "ProxyPool" {
		return false, nil
	}
	var pool crawl.ProxyPool
	if err := a.Client.Get(ctx, client.ObjectKey{Namespace: p.Namespace, Name: owner.Name}, &pool); client.IgnoreNotFound(err) != nil {
		return false, fmt.Errorf("read ProxyPool %s/%s: %w", p.Namespace, owner.Name, err)
	}
	return pool.UID != owner.UID, nil
}

// recreate replaces p, whose deletion cannot be undone, with a copy that has no owner reference. The pool
// adopts the copy, now or when the pool is restored.
func (a *Objects) recreate(ctx context.Context, p *crawl.Proxy, r restoration) error {
	if err := events.RequireReadable(a.Events, p); err != nil {
		return err
	}

	next := &crawl.Proxy{Spec: p.Spec, ObjectMeta: metav1.ObjectMeta{
		Namespace: p.Namespace, Name: p.Name, Labels: p.Labels, Annotations: p.Annotations,
		Finalizers: slices.DeleteFunc(slices.Clone(p.Finalizers), func(f string) bool {
			return f == metav1.FinalizerDeleteDependents || f == metav1.FinalizerOrphanDependents
		}),
	}}
	r.record(next, p)
	next.Status = p.Status
	next.Status.ObservedInputs = ""
	// Once p is gone, the heartbeat is the only durable record of it. A retry of the activity finds it there.
	if activity.IsActivity(ctx) {
		if activity.GetInfo(ctx).IsLocalActivity {
			return &outcome.NotYet{What: "recreating the Proxy requires a heartbeat, which a local activity cannot send"}
		}
		activity.RecordHeartbeat(ctx, next)
	}
	if err := a.setFinalizers(ctx, p, nil); err != nil {
		return err
	}
	return a.createCopy(ctx, next)
}

// getOrRecreate is get. If the Proxy is gone because an earlier attempt of the activity began to recreate it,
// getOrRecreate first creates the copy.
func (a *Objects) getOrRecreate(ctx context.Context, ref wire.ProxyRef) (*crawl.Proxy, bool, error) {
	p, found, err := a.get(ctx, ref)
	if err != nil || found || !activity.IsActivity(ctx) || !activity.HasHeartbeatDetails(ctx) {
		return p, found, err
	}
	var next crawl.Proxy
	if err := activity.GetHeartbeatDetails(ctx, &next); err != nil {
		return nil, false, fmt.Errorf("read the copy of Proxy %s from the heartbeat: %w", ref, err)
	}
	return nil, false, a.createCopy(ctx, &next)
}

func (a *Objects) createCopy(ctx context.Context, next *crawl.Proxy) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recreateTimeout)
	defer cancel()
	// The copy is not needed if the name is taken, or if the namespace is being deleted.
	needless := func(err error) bool {
		return apierrors.IsAlreadyExists(err) || apierrors.IsNotFound(err) || apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause)
	}
	status := *next.Status.DeepCopy()
	err := retry.OnError(recreateBackoff, func(err error) bool { return !needless(err) }, func() error {
		return a.Client.Create(ctx, next, kube.FieldOwner)
	})
	switch {
	case needless(err):
	case err != nil:
		return fmt.Errorf("recreate Proxy %s/%s without its stale owner reference: %w", next.Namespace, next.Name, err)
	case len(status.Instances) > 0:
		next.Status = status
		// Ignore the error. Even if the copy has no status, its instance can be found through the origin
		// annotation.
		_ = a.Client.Status().Update(ctx, next, kube.FieldOwner)
	}
	return nil
}

func (a *Objects) setFinalizers(ctx context.Context, p *crawl.Proxy, finalizers []string) error {
	edited := p.DeepCopy()
	edited.Finalizers = finalizers
	if err := a.Client.Patch(ctx, edited, client.MergeFromWithOptions(p, client.MergeFromWithOptimisticLock{}), kube.FieldOwner); err != nil {
		return fmt.Errorf("remove the finalizer from Proxy %s/%s: %w", p.Namespace, p.Name, err)
	}
	return nil
}
