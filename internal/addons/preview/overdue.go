package preview

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/hooks"
	"example.com/fairlead/internal/addons/manifest"
)

// A hook such as a migration keeps running after its timeout, but the workflow no longer waits for it, so the hook of the
// same name in the next sync would delete it. Such a plan needs approval, and an automatic rollback waits.

// AwaitedHook returns why the unfinished automatic rollback of a must wait, or "". It waits before its first step for a
// pre hook. For a post hook it waits only if `written` is true, so that the objects are restored meanwhile.
func (pv *Previewer) AwaitedHook(ctx context.Context, a *addons.Addon, written bool) (string, error) {
	if !remediating(&a.Status) {
		return "", nil
	}

	// The plan of the rollback reports a lost render.
	target, _ := a.Status.FindRelease(a.Status.Rollback.Revision)

	render, err := pv.Store.SetsOf(a).WithRender(target.Render).Render(ctx)
	if err != nil {
		return "", ignoreLost(err)
	}

	all, _ := steps(a, render.Set, Rollback) // it also reports too many hooks
	all = slices.DeleteFunc(all, func(step Step) bool { return step.Event == manifest.PostRollback && !written })

	// The failed sync has ended, so no other wait covers its Job, however young. A retry waits for the rollback's own.
	killed, err := pv.killedBy(account.With(ctx, a), a, all, func(live client.Object) bool {
		return !strings.HasPrefix(live.GetAnnotations()[addons.AnnotationHookRun], a.Status.Sync.ID+"/")
	})
	if len(killed) == 0 {
		return "", err
	}

	return killed[0].Message, nil
}

// protectOverdueHooks sets p.killedHooks.
func (p *planning) protectOverdueHooks(ctx context.Context) (err error) {
	// A retry waits for the Job of its own sync, and an automatic rollback cannot ask.
	sync := p.addon.Status.Sync
	resumes := sync != nil && sync.Hash == p.out.Render.Content && sync.Lifecycle == p.out.Lifecycle

	if resumes || p.out.Rollback.Automatic {
		return nil
	}

	// A sync starts the timeout before it creates the Job, so a change can take over while the Job is slightly younger.
	minAge := p.addon.Spec.HookLimit() * 9 / 10
	p.killedHooks, err = p.killedBy(ctx, p.addon, p.out.Hooks, func(live client.Object) bool {
		return p.Now().Sub(live.GetCreationTimestamp().Time) >= minAge
	})

	return err
}

// killedBy returns a finding for each step that would delete an overdue Job or Pod. See isOverdue.
func (pv *Previewer) killedBy(ctx context.Context, a *addons.Addon, all []Step, counts func(client.Object) bool) (killed []harmgate.Finding, _ error) {
	for _, step := range all {
		if step.Done || !replacesRunning(step.Hook) {
			continue
		}

		// The sync itself reports a missing permission.
		overdue, err := pv.isOverdue(ctx, a, step.Hook, counts)
		if client.IgnoreNotFound(err) != nil && !apierrors.IsForbidden(err) {
			return nil, fmt.Errorf("check whether hook %s is running: %w", step.ID(), err)
		}

		if overdue {
			killed = append(killed, harmgate.Finding{Kind: harmgate.KilledHook, Place: step.ID().String(), Message: fmt.Sprintf(
				"hook %s is still running, and this plan would delete it: let it finish, or stop it with: kubectl -n %s delete %s %s",
				step.ID(), step.GetNamespace(), strings.ToLower(step.GetKind()), step.GetName())})
		}
	}

	return killed, nil
}

// replacesRunning reports whether h is a Job or Pod that would delete an unfinished one of its name.
func replacesRunning(h manifest.Hook) bool {
	deletes := slices.Contains(h.DeletePolicies, manifest.BeforeHookCreation) || slices.Contains(h.DeletePolicies, manifest.HookFailed)

	return deletes && hooks.Works(h) && h.GetName() != ""
}

// isOverdue reports whether the add-on has a Job or Pod with the name of h for which `counts` is true, and that still works.
// One whose pods cannot start or keep failing does not count, because the plan may be the fix.
func (pv *Previewer) isOverdue(ctx context.Context, a *addons.Addon, h manifest.Hook, counts func(client.Object) bool) (bool, error) {
	live := &unstructured.Unstructured{}
	live.SetGroupVersionKind(h.GroupVersionKind())

	err := pv.Cluster.Client.Get(ctx, client.ObjectKeyFromObject(h), live)
	if err != nil || !counts(live) {
		return false, err
	}

	runner := hooks.Runner{Client: pv.Cluster.Client, Addon: a.Name}

	return runner.IsWorking(ctx, live), nil
}
