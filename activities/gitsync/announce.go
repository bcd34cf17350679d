package gitsync

import (
	"context"
	"errors"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
)

// announceUninstalls maintains addons.AnnotationUninstallPlanned. Call it before any other write: Addons are changed
// one by one, and each acts at once.
func (a *Activities) announceUninstalls(ctx context.Context, p *plan) error {
	var failed []error
	for _, addon := range p.misannounced() {
		next := addon.DeepCopy()
		delete(next.Annotations, addons.AnnotationUninstallPlanned)
		if p.uninstalls(addon.Name) {
			metav1.SetMetaDataAnnotation(&next.ObjectMeta, addons.AnnotationUninstallPlanned, "true")
		}
		if err := a.client.Patch(ctx, next, client.MergeFrom(addon), kube.FieldOwner); client.IgnoreNotFound(err) != nil {
			failed = append(failed, fmt.Errorf("update the annotation %s of Addon %s: %w", addons.AnnotationUninstallPlanned, addon.Name, err))
		}
	}
	return errors.Join(failed...)
}

// misannounced returns the Addons whose annotation differs from the plan.
func (p *plan) misannounced() (all []*addons.Addon) {
	for name, addon := range p.existing {
		announced := addon.Annotations[addons.AnnotationUninstallPlanned] == "true"
		if p.owns(addon) && addon.DeletionTimestamp.IsZero() && announced != p.uninstalls(name) {
			all = append(all, addon)
		}
	}
	return all
}

// uninstalls reports whether the plan uninstalls the named Addon, now or once the removal is approved or has soaked.
func (p *plan) uninstalls(name string) bool {
	return p.pending != nil && slices.Contains(p.pending.Uninstall, name) ||
		slices.ContainsFunc(p.held, func(h addons.HeldUninstall) bool { return h.Addon == name }) ||
		slices.ContainsFunc(p.removals, func(r removal) bool { return r.addon.Name == name && r.uninstalls() })
}
