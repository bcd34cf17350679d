package preview

import (
	"context"
	"fmt"
	"slices"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/promotion"
)

// processStart has the precision of the times in a status.
var processStart = time.Now().Truncate(time.Second)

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

// Behind returns the dependencies that must sync before the given add-on does. One that follows the same git
// branch is behind if it is not ready, or if it has not yet applied the manifests that its source currently renders.
// Any dependency is behind if it was rolled back while the add-on's change waited for it, and may need it.
func (d *Directory) Behind(ctx context.Context, a *addons.Addon) ([]*addons.Addon, error) {
	var out []*addons.Addon
	for _, dependency := range a.Spec.DependsOn {
		b, err := d.get(ctx, dependency.Name)
		if err != nil {
			return nil, err
		}
		if b == nil {
			continue
		}
		behind, err := d.behind(ctx, a, b)
		if err != nil {
			return nil, err
		}
		if behind {
			out = append(out, b)
		}
	}
	return out, nil
}

func (d *Directory) behind(ctx context.Context, a, b *addons.Addon) (bool, error) {
	switch {
	case waitedForUndone(a, b) && promotion.MayNeed(a, b, slices.Contains(promotion.ImposedHolds(b), string(addons.HoldFollow))):
		return true, nil
	case !sameBranch(a, b), b.ChangeWaits() && !b.RolledBack(): // the caller decides about a change that waits
		return false, nil
	case !b.ReadyForDependents(): // b was ready when checked earlier, but may have started a sync since
		return true, nil
	}
	rendered, err := d.Sources.RenderUnmarked(account.With(ctx, b), b)
	// The error may quote b's source, so an add-on of another team only waits for b.
	if err != nil && account.Covers(a.Spec.ServiceAccountRef, b.Spec.ServiceAccountRef) {
		return false, fmt.Errorf("dependency %s: %w", b.Name, err)
	}
	undone := b.RolledBack() && (rendered.Content == b.Status.Rollback.SourceHash || rendered.Definition == b.Status.DefinitionHash)
	awaitsHealth := b.Status.Sync != nil && b.Status.Sync.Hash == rendered.Content // b is ready, so that sync has made its writes
	current := rendered.Content == b.Status.AppliedHash || undone || awaitsHealth

	return err != nil || !current, nil
}

// waitedForUndone reports whether the change of a was already waiting when b was rolled back, and so may need the
// release that was undone. An edit or an approval of a ends that wait.
func waitedForUndone(a, b *addons.Addon) bool {
	restored := b.Status.CurrentRelease()
	if !b.RolledBack() || restored == nil || restored.At == nil || a.Status.ObservedGeneration != a.Generation {
		return false
	}
	// Releases up to 0.4.0 held later changes too, and upgrading Fairlead must not apply those.
	since := notReadySince(a)
	return a.Status.Summarize().WaitingFor == addons.WaitingForDependencies && (!since.After(restored.At.Time) || since.Before(processStart))
}
