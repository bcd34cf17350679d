package gitsync

import (
	"context"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/pkg/kube"
)

// confineAndPlan calls confine and then plans the sync. A failure of either is reported in the plan.
func (a *Activities) confineAndPlan(ctx context.Context, g *addons.GitSync) *plan {
	if err := a.confine(ctx, g); err != nil {
		return &plan{sync: g, reason: reasonApplyFailed, err: err}
	}
	return a.plan(ctx, g)
}

// confine imposes the GitSync's serviceAccountRef on the Addons that it already manages. It does not wait for a
// valid definition: an Addon that is retained because its file is invalid, or because git is unavailable, may still
// follow a branch that the team writes to.
func (a *Activities) confine(ctx context.Context, g *addons.GitSync) error {
	imposed := g.Spec.ServiceAccountRef
	if imposed == nil {
		return nil
	}
	var owned addons.AddonList
	if err := a.client.List(ctx, &owned, client.MatchingLabels{addons.LabelGitOps: "true", addons.LabelGitSync: g.Name}); err != nil {
		return fmt.Errorf("list the Addons of GitSync %s: %w", g.Name, err)
	}
	var failed []error
	for i := range owned.Items {
		addon := &owned.Items[i]
		if account.Covers(imposed, addon.Spec.ServiceAccountRef) {
			continue
		}
		err := a.withLatest(ctx, addon, func(live *addons.Addon) error {
			patch := client.MergeFromWithOptions(live.DeepCopy(), client.MergeFromWithOptimisticLock{})
			live.Spec.ServiceAccountRef = imposed.DeepCopy()

			return a.client.Patch(ctx, live, patch, kube.FieldOwner, client.FieldValidation(metav1.FieldValidationStrict))
		})
		if client.IgnoreNotFound(err) != nil {
			failed = append(failed, fmt.Errorf("set serviceAccountRef on Addon %s: %w", addon.Name, err))
		}
	}
	return errors.Join(failed...)
}

// admitConfined returns the reason why the GitSync's serviceAccountRef rules out a valid definition, or nil.
// current is the existing Addon of that name, or nil.
func (p *plan) admitConfined(f *checkout.File, current *addons.Addon) error {
	imposed := p.sync.Spec.ServiceAccountRef
	if current != nil && !p.owns(current) && !account.Covers(imposed, current.Spec.ServiceAccountRef) {
		return fmt.Errorf("%s: Addon %s exists and is not confined to ServiceAccount %s; choose another name, or have an administrator set its serviceAccountRef",
			f.Path, f.Name, account.Name(imposed))
	}
	if err := p.source.CheckConfinement(p.sync, &f.Definition.Spec); err != nil {
		return fmt.Errorf("%s: %w", f.Path, err)
	}
	return nil
}
