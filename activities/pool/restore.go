package pool

import (
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/proxies/pools"
)

// ensureMetadata records the rules of a pool's list and adds the finalizer, in memory. The rules come first, because
// a pool that has the finalizer and no record counts as one from an earlier release.
func ensureMetadata(pool *crawl.ProxyPool) (changed bool) {
	if pool.Spec.List != nil {
		rules := string(pools.RulesOf(pool, nil))
		changed = pool.Annotations[crawl.AnnotationListRules] != rules
		metav1.SetMetaDataAnnotation(&pool.ObjectMeta, crawl.AnnotationListRules, rules)
	}

	return ensureFinalizer(pool) || changed
}

// ensureFinalizer adds the finalizer and the origin annotation to a pool, in memory. The annotation records the
// pool's UID. A pool that is restored from a backup gets a new UID, so the mismatch reveals the restore.
//
// Backups from older Fairlead versions lack the annotation. A pool from such a backup is recognized because it
// has the finalizer but no status. Its original UID is recorded as unknown.
func ensureFinalizer(pool *crawl.ProxyPool) (changed bool) {
	changed = controllerutil.AddFinalizer(pool, crawl.PoolFinalizer)
	switch {
	case kube.OriginOf(pool).UID != "":
		return changed
	case !changed && pool.Status.ObservedGeneration == 0:
		return kube.SetOrigin(pool, kube.UnknownUID, "")
	}

	return kube.SetOrigin(pool, pool.UID, "")
}

// awaitRestore sets s.restoring while a restored pool waits for its member Proxies to be restored too. Creating
// new members during that wait would duplicate the instances of the missing members.
//
// When the wait ends, awaitRestore writes the pool's own UID to the origin annotation, so that the pool no longer
// counts as restored.
func (a *Activities) awaitRestore(ctx context.Context, s *snapshot) error {
	if !kube.IsRestored(s.pool) || deleting(s.pool) {
		return nil
	}
	arrived := s.count(func(m *crawl.Proxy) bool { return !deleting(m) && s.owns(m) })

	s.restoring = s.pool.Spec.List == nil && arrived < s.pool.Size() && kube.MayWaitForRestore(s.pool, s.now)
	if s.restoring {
		return nil
	}

	return a.patch(ctx, s.pool, func(pool *crawl.ProxyPool) bool { return kube.SetOrigin(pool, pool.UID, "") })
}

// expectsMembers reports whether the pool should wait for its missing members instead of creating new ones. They
// will appear on their own in two cases:
//   - A restore is in progress.
//   - The garbage collector is deleting a restored member, because its owner reference has the pool's old UID. The
//     member's own workflow then recreates the member.
func (s *snapshot) expectsMembers() bool {
	return s.restoring || slices.ContainsFunc(s.members, func(m crawl.Proxy) bool {
		owner := metav1.GetControllerOfNoCopy(&m)
		return deleting(&m) && owner != nil && owner.UID != s.pool.UID
	})
}

// patch calls edit and, if edit reports a change, patches the pool. The patch fails with a conflict if the pool
// has changed since it was read.
func (a *Activities) patch(ctx context.Context, pool *crawl.ProxyPool, edit func(*crawl.ProxyPool) bool) error {
	patch := client.MergeFromWithOptions(pool.DeepCopy(), client.MergeFromWithOptimisticLock{})
	if !edit(pool) {
		return nil
	}
	if err := a.Client.Patch(ctx, pool, patch); err != nil {
		return fmt.Errorf("update the metadata of ProxyPool %s: %w", pool.Name, err)
	}
	return nil
}

func removeFinalizer(pool *crawl.ProxyPool) bool {
	return controllerutil.RemoveFinalizer(pool, crawl.PoolFinalizer)
}
