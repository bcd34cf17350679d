package preview

import (
	"cmp"
	"context"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
)

// Pinned is Preview for a stored render instead of the source's: that of the unfinished sync, or else the applied one.
func (pv *Previewer) Pinned(ctx context.Context, a *addons.Addon) (*Preview, error) {
	// status.sets may have the plan of a newer change.
	a = a.DeepCopy()
	a.Status.Sets = cmp.Or(a.Status.Sets, &addons.Sets{})
	a.Status.Sets.Plan = cmp.Or(a.Status.Sync, &addons.SyncProgress{}).Plan

	return pv.preview(ctx, a, pv.pinned)
}

// pinned is the counterpart of desired for Pinned.
func (pv *Previewer) pinned(ctx context.Context, a *addons.Addon, before *stored, out *Preview) (source.Rendered, error) {
	s := &a.Status
	if remediating(s) {
		out.Rollback = *s.Rollback

		return pv.rollbackRender(ctx, a, before, out.Rollback)
	}

	pin := cmp.Or(s.Sync, &addons.SyncProgress{Render: s.Sets.Render})

	render, err := pv.Store.Render(ctx, a.Name, storage.Digest(pin.Render))
	if err != nil {
		return source.Rendered{}, err
	}

	secrets, err := pv.Sources.Secrets(ctx, a)
	rendered := source.Rendered{Render: render, Secrets: secrets, Commit: pin.Commit, Known: -1}
	rendered.MaskReplaced(before.renders)

	return rendered, err
}
