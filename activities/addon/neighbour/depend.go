package neighbour

import (
	"context"
	"fmt"
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/account"
	"example.com/fairlead/internal/pkg/derived"
)

// Dependents returns the add-ons that list name in dependsOn and are not being deleted. The
// results belong to the cache and must not be modified.
func (d *Directory) Dependents(ctx context.Context, name string) ([]*addons.Addon, error) {
	all, err := d.all(ctx)
	var out []*addons.Addon
	for i := range all {
		if b := &all[i]; b.DeletionTimestamp.IsZero() && slices.Contains(b.Spec.DependsOn, addons.Dependency{Name: name}) {
			out = append(out, b)
		}
	}
	return out, err
}

// Behind returns the dependencies that must sync before the given add-on does. It considers only those that follow
// the same git branch as the add-on. Such a dependency is behind if it is not ready, or if it has not yet applied
// the manifests that its source currently renders.
func (d *Directory) Behind(ctx context.Context, a *addons.Addon) ([]*addons.Addon, error) {
	var out []*addons.Addon
	for _, dependency := range a.Spec.DependsOn {
		b, err := d.get(ctx, dependency.Name)
		if err != nil {
			return nil, err
		}
		if b == nil || !sameBranch(a, b) {
			continue
		}
		if !b.ReadyForDependents() { // b was ready when checked earlier, but may have started a sync since
			out = append(out, b)
			continue
		}
		rendered, err := d.Sources.Render(derived.SkipMarks(account.With(ctx, b)), b)
		// The error may quote b's source, so an add-on of another team only waits for b.
		if err != nil && account.Covers(a.Spec.ServiceAccountRef, b.Spec.ServiceAccountRef) {
			return nil, fmt.Errorf("dependency %s: %w", b.Name, err)
		}
		if err != nil || rendered.Content != b.Status.AppliedHash {
			out = append(out, b)
		}
	}
	return out, nil
}
