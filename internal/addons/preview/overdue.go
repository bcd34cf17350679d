package preview

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/hooks"
	"example.com/fairlead/internal/addons/manifest"
)

// protectOverdueHooks sets p.killedHooks. A hook such as a migration keeps running after its timeout, but the workflow no
// longer waits for it, so the hook of the same name in the next sync would delete it.
func (p *planning) protectOverdueHooks(ctx context.Context) error {
	// A retry waits for the Job of its own sync, and an automatic rollback cannot ask.
	sync := p.addon.Status.Sync
	resumes := sync != nil && sync.Hash == p.out.Render.Content && sync.Lifecycle == p.out.Lifecycle

	if resumes || p.out.Rollback.Automatic {
		return nil
	}

	for _, step := range p.out.Hooks {
		if step.Done || !replacesRunning(step.Hook) {
			continue
		}

		// The sync itself reports a missing permission.
		overdue, err := p.isOverdue(ctx, step.Hook)
		if client.IgnoreNotFound(err) != nil && !apierrors.IsForbidden(err) {
			return fmt.Errorf("check whether hook %s is running: %w", step.ID(), err)
		}

		if overdue {
			p.killedHooks = append(p.killedHooks, harmgate.Finding{Kind: harmgate.KilledHook, Place: step.ID().String(), Message: fmt.Sprintf(
				"hook %s is still running, and this plan would delete it: let it finish, or stop it with: kubectl -n %s delete %s %s",
				step.ID(), step.GetNamespace(), strings.ToLower(step.GetKind()), step.GetName())})
		}
	}

	return nil
}

// replacesRunning reports whether h is a Job or Pod that would delete an unfinished one of its name.
func replacesRunning(h manifest.Hook) bool {
	deletes := slices.Contains(h.DeletePolicies, manifest.BeforeHookCreation) || slices.Contains(h.DeletePolicies, manifest.HookFailed)

	return deletes && hooks.Works(h) && h.GetName() != ""
}

// isOverdue reports whether an earlier run of h has used up its timeout, and still works. One whose pods cannot start
// or keep failing does not count, because the plan may be the fix.
func (p *planning) isOverdue(ctx context.Context, h manifest.Hook) (bool, error) {
	live := &unstructured.Unstructured{}
	live.SetGroupVersionKind(h.GroupVersionKind())

	// A sync starts the timeout before it creates the Job, so a change can take over while the Job is slightly younger.
	minAge := p.addon.Spec.HookLimit() * 9 / 10

	err := p.Cluster.Client.Get(ctx, client.ObjectKeyFromObject(h), live)
	if err != nil || p.Now().Sub(live.GetCreationTimestamp().Time) < minAge {
		return false, err
	}

	// Observe tells a working hook from a stalled one only within the timeout that it is given.
	runner := hooks.Runner{Client: p.Cluster.Client, Addon: p.addon.Name}
	seen, err := runner.Observe(ctx, hooks.Ran{Hook: h, Run: live.GetAnnotations()[addons.AnnotationHookRun]}, math.MaxInt64)

	return seen.Working, err
}
