package preview

import (
	"context"
	"errors"
	"slices"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/health"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/temporal/outcome"
)

// sourceTimeout bounds the render in sourceChanged, so that an unavailable source cannot hold up a rollback.
const sourceTimeout = 15 * time.Second

// IsHeld reports whether a finished rollback pins the add-on to a release older than its source.
func IsHeld(a *addons.Addon) bool {
	_, requested := a.RollbackRequest()
	return a.Status.Rollback != nil && a.Status.Sync == nil && !requested
}

// desired returns the render that the cluster should match: that of the source or, during a rollback, the
// stored render of the target revision. It sets out.Rollback, out.Held and out.Definition.
func (pv *Previewer) desired(ctx context.Context, a *addons.Addon, before *stored, out *Preview) (source.Rendered, error) {
	s := &a.Status
	if number, requested := a.RollbackRequest(); requested {
		out.Rollback = addons.RollbackStatus{Revision: number, SourceHash: sourceHash(s)}
		out.Definition = pv.definitionToHold(ctx, a, before)
		return pv.rollbackRender(ctx, a, before, out.Rollback)
	}

	if remediating(s) && !pv.sourceChanged(ctx, a, before) {
		out.Rollback = *s.Rollback
		return pv.rollbackRender(ctx, a, before, out.Rollback)
	}

	if err := health.ValidateChecks(a.Spec.HealthChecks); err != nil { // checked here, so that it never blocks a rollback
		return source.Rendered{}, fetch.Permanent("%w", err)
	}
	rendered, err := pv.Sources.Render(ctx, withHelmState(a), before.renders...)
	out.Held = pv.rejected(a, rendered)

	out.Definition = rendered.Definition
	if out.Held && awaitsNewest(a) {
		out.Definition = nextDefinition
	}
	return rendered, err
}

// sourceHash identifies the content that the source was last known to have.
func sourceHash(s *addons.AddonStatus) string {
	switch {
	case s.Rollback != nil:
		return s.Rollback.SourceHash
	case s.Sync != nil:
		return s.Sync.Hash
	}
	return s.AppliedHash
}

// remediating reports whether an automatic rollback is unfinished.
func remediating(s *addons.AddonStatus) bool {
	return s.Rollback != nil && s.Rollback.Automatic && s.Sync != nil && s.Sync.RollbackTo == s.Rollback.Revision
}

// sourceChanged reports whether the source has a new revision, which may supersede an automatic rollback.
// It returns false while the rollback is syncing without a pin to resume from, and if the source is unavailable.
func (pv *Previewer) sourceChanged(ctx context.Context, a *addons.Addon, before *stored) bool {
	if a.Status.Phase == addons.PhaseSyncing && a.Status.Sync.Render == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, sourceTimeout)
	defer cancel()
	rendered, err := pv.Sources.Render(ctx, withHelmState(a), before.renders...)

	// A pinned rollback continues beside a revision that cannot be rendered, and its status reports the error.
	if _, broken := errors.AsType[*outcome.UnplannedError](err); broken {
		return a.Status.Sync.Render != ""
	}

	return err == nil && !pv.rejected(a, rendered)
}

// rollbackRender reads the stored render of the revision that a rollback restores.
func (pv *Previewer) rollbackRender(ctx context.Context, a *addons.Addon, before *stored, to addons.RollbackStatus) (source.Rendered, error) {
	const remedy = "`fairlead addon releases` lists the revisions; remove the annotation " + addons.AnnotationRollbackTo + " to cancel"
	record, ok := a.Status.FindRelease(to.Revision)
	if !ok {
		return source.Rendered{}, fetch.Permanent("cannot roll back: there is no revision %.20q; %s", a.Annotations[addons.AnnotationRollbackTo], remedy)
	}

	render, err := pv.Store.Render(ctx, a.Name, storage.Digest(record.Render))
	if storage.IsLost(err) {
		err = fetch.Permanent("cannot roll back: the render of revision %d is lost; %s: %w", to.Revision, remedy, err)
	}
	if err != nil {
		return source.Rendered{}, err
	}
	// Some CRDs must not be rolled back. Marking them as Shared makes the sync leave the live CRD unchanged. This
	// applies to the chart's crds folder, which Helm never rolls back. In an automatic rollback it applies to all
	// other CRDs too, because nobody reviews that plan.
	for i, o := range render.Set.Objects {
		if o.CRD || to.Automatic && manifest.IsDefinition(o.GroupVersionKind().GroupKind()) {
			render.Set.Objects[i].Shared = true
		}
	}
	secrets, err := pv.Sources.Secrets(ctx, a)
	out := source.Rendered{Render: render, Secrets: secrets, Known: -1}
	out.MaskReplaced(before.renders)
	return out, err
}

// interrupted reports whether an unfinished upgrade or rollback may have left the cluster between two releases. If
// the source then returns to the last applied content, restoring that content counts as an upgrade, not as a
// correction of drift.
func interrupted(s *addons.AddonStatus) bool {
	return s.Adopted && s.Sync != nil && s.Sync.Hash != s.AppliedHash && (s.Sync.Lifecycle == Upgrade || s.Sync.Lifecycle == Rollback)
}

// withHelmState returns a shallow copy of the Addon for rendering, with its status adjusted to what Helm would
// see. As in Helm, a failed upgrade or rollback uses up a revision number. If an upgrade or rollback was
// interrupted, its content counts as the applied content.
func withHelmState(a *addons.Addon) *addons.Addon {
	view := *a
	s := &view.Status
	if n := len(s.Releases); n > 0 && s.ReleaseRevision > 0 {
		s.ReleaseRevision = max(s.ReleaseRevision, s.Releases[n-1].Number)

		// A running upgrade gets its record only when it ends, but its successor is rendered before that.
		if interrupted(s) && s.Sync.Render != "" && s.Sync.RollbackTo == 0 && s.Sync.Hash != s.Releases[n-1].Hash {
			s.ReleaseRevision++
		}
	}
	if interrupted(s) && s.Sync.Hash != "" {
		s.AppliedHash = s.Sync.Hash
	}
	return &view
}

// dropSuperseded removes the last applied render from s.renders, so that it cannot be reused. It does so only
// after an interrupted sync, which may have replaced some of that render's objects in the cluster. If the source
// then returns to the applied content, that content is rendered again as a new upgrade.
func (s *stored) dropSuperseded(a *addons.Addon) {
	if !interrupted(&a.Status) || s.applied.Content != a.Status.AppliedHash {
		return
	}

	if i := slices.Index(s.digests, storage.Digest(a.Status.Sets.Render)); i >= 0 && s.digests[i] != s.plan.Render {
		s.renders, s.digests = slices.Delete(s.renders, i, i+1), slices.Delete(s.digests, i, i+1)
	}
}

// renamed reports whether the two renders differ in their Helm release name or namespace. It is false if either
// render has no Helm release (Revision is 0), as for a folder of manifests.
func renamed(applied, next storage.Render) bool {
	a, b := applied.Release, next.Release
	return a.Revision > 0 && b.Revision > 0 && (a.Name != b.Name || a.Namespace != b.Namespace)
}
