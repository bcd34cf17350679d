package backup

import (
	"context"
	"encoding/json"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
)

// restoreOwners makes each restored pool the controller of its saved Proxies and Secrets again. A worker would adopt them
// too, but a pool that is deleted before that would leave its members and their instances behind.
func (p *plan) restoreOwners(ctx context.Context, c client.Client, restored []*object) error {
	patches := map[id]client.Patch{}

	for _, saved := range ofKind(restored, kindPool) {
		pool := saved.DeepCopy()

		if err := holdDeletion(ctx, c, pool); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("add the finalizer to %s: %w", idOf(saved), err)
		} else if err != nil || pool.GetDeletionTimestamp() != nil {
			continue
		}

		owners, _ := json.Marshal([]*metav1.OwnerReference{metav1.NewControllerRef(pool, kindPool)}) // cannot fail for this type
		patches[idOf(saved)] = client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"metadata":{"ownerReferences":%s}}`, owners))
	}

	// The Secrets come first, because a worker adopts a Secret only together with its Proxy.
	for _, kind := range []schema.GroupVersionKind{kindSecret, kindProxy} {
		err := each(ctx, ofKind(restored, kind), func(ctx context.Context, o *object) error {
			owner := savedOwner(o)
			live := p.live[idOf(o)]

			// What an earlier run has created may have a controller already, or a user may have taken it out of the pool.
			settled := p.restored(live) && (metav1.GetControllerOf(live) != nil || live.GetLabels()[crawl.LabelPool] != owner.name)
			if patches[owner] == nil || settled {
				return nil
			}

			if err := c.Patch(ctx, o.DeepCopy(), patches[owner], kube.FieldOwner); client.IgnoreNotFound(err) != nil {
				return fmt.Errorf("restore the owner of %s: %w", idOf(o), err)
			}

			return nil
		})
		if err != nil {
			return err
		}
	}

	return nil
}

// holdDeletion reads the pool, and gives it the finalizer and the origin that a worker would. Without the finalizer,
// a deleted pool would vanish before its members, and those would be taken for the members of a pool that is yet to be restored.
func holdDeletion(ctx context.Context, c client.Client, pool *object) error {
	return retry.RetryOnConflict(conflictBackoff, func() error {
		if err := c.Get(ctx, client.ObjectKeyFromObject(pool), pool); err != nil {
			return err
		}

		patch := client.MergeFromWithOptions(pool.DeepCopy(), client.MergeFromWithOptimisticLock{})
		if pool.GetDeletionTimestamp() != nil || !controllerutil.AddFinalizer(pool, crawl.PoolFinalizer) {
			return nil
		}

		kube.SetOrigin(pool, pool.GetUID(), "")

		return c.Patch(ctx, pool, patch, kube.FieldOwner)
	})
}

// savedOwner returns the controller that o had when it was saved. It is zero if there was none.
func savedOwner(o *object) id {
	owner := metav1.GetControllerOf(o)
	if owner == nil {
		return id{}
	}

	return id{schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind), o.GetNamespace(), owner.Name}
}
