package gitsync

import (
	"context"
	"strconv"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// plan compares the tip of the branch with the cluster, without writing anything. If git or the cluster cannot
// be read completely, the plan has an error and no changes.
//
// It reads the Addons from the cache where a stale one is harmless: withLatest rejects the write that it leads to, and
// the next poll finds a write that it hides. A removal is always planned from the API server.
func (a *Activities) plan(ctx context.Context, g *addons.GitSync) *plan {
	var all addons.AddonList
	if a.Cache != nil && !applyFailed(g) {
		err := a.Cache.List(ctx, &all, client.UnsafeDisableDeepCopy)
		if err == nil && newestVersion(all.Items) >= a.seen.Load() {
			if p := a.planFrom(ctx, g, all.Items); len(p.removals) == 0 && p.pending == nil {
				return p
			}
		}
	}
	var live addons.AddonList
	if err := a.client.List(ctx, &live); err != nil {
		return &plan{sync: g, reason: reasonApplyFailed, err: err}
	}
	a.seen.Store(newestVersion(live.Items))
	return a.planFrom(ctx, g, live.Items)
}

// applyFailed reports whether the last sync failed to write, for which a stale cache can be the cause.
func applyFailed(g *addons.GitSync) bool {
	ready := meta.FindStatusCondition(g.Status.Conditions, addons.ConditionReady)
	return ready != nil && ready.Reason == reasonApplyFailed
}

// seenVersion is the highest resourceVersion of the Addons that this worker has written or last listed. A watch
// delivers changes in order, so a cache that has this version has all of them.
type seenVersion struct{ atomic.Uint64 }

func (s *seenVersion) record(written *addons.Addon) {
	for seen := s.Load(); versionOf(written) > seen; seen = s.Load() {
		s.CompareAndSwap(seen, versionOf(written))
	}
}

func newestVersion(all []addons.Addon) (newest uint64) {
	for i := range all {
		newest = max(newest, versionOf(&all[i]))
	}
	return newest
}

func versionOf(a *addons.Addon) uint64 {
	version, _ := strconv.ParseUint(a.ResourceVersion, 10, 64) // it is empty if a create has failed
	return version
}
