package preview

import (
	"context"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
)

// Rotated reports whether a value that the chart reads from the cluster, such as a password, has changed in one of
// the selected objects. A chart reads such values with Helm's lookup function. Rotated renders the chart only if a
// looked-up object differs from the stored render. Call it only if IsSettled(a) is true, which means that the add-on
// is idle and has a stored render.
func (pv *Previewer) Rotated(ctx context.Context, a *addons.Addon, selected func(manifest.ID) bool) (bool, error) {
	applied, err := pv.Store.Render(ctx, a.Name, storage.Digest(a.Status.Sets.Render))
	if err != nil {
		return false, err
	}
	var ids []manifest.ID
	for _, o := range applied.Set.Objects {
		if selected(o.ID()) && source.LookedUp(applied, o.ID()) {
			ids = append(ids, o.ID())
		}
	}
	_, updated, err := pv.Sources.Follow(ctx, a, applied, ids)
	return updated, err
}

// follow checks whether the plan p would revert live values that `helm upgrade` would preserve, such as a password
// that the chart reads back from its Secret. If so, it copies those values into rendered.Render and returns true.
// The caller must then plan again.
func (pv *Previewer) follow(ctx context.Context, a *addons.Addon, rendered *source.Rendered, p *plan.Plan) (bool, error) {
	var changed []manifest.ID
	for _, item := range p.Items {
		// A Secret may have been changed just before it was deleted.
		deletedSecret := item.Action == plan.Create && item.ID.GroupKind.String() == "Secret"
		if item.Action == plan.Update || item.Action == plan.Replace || item.Failed != "" || deletedSecret {
			changed = append(changed, item.ID)
		}
	}

	if len(changed) == 0 || !a.Status.Adopted {
		return false, nil
	}

	followed, updated, err := pv.Sources.Follow(ctx, a, rendered.Render, changed)
	if updated {
		rendered.Render, rendered.Known = followed, -1
	}
	return updated, err
}
