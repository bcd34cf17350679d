package preview

import (
	"context"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/storage"
)

// Wants implements plan.Request.Wants. It prefers the pending plan, so that two add-ons can change a field together.
func (d *Directory) Wants(ctx context.Context, addon string, id manifest.ID) (map[string]any, error) {
	a, err := d.get(ctx, addon)
	if err != nil || a == nil || a.Status.Sets == nil {
		return nil, err
	}

	digest := storage.Digest(a.Status.Sets.Render)
	switch p, err := d.Store.Plan(ctx, addon, storage.Digest(a.Status.Sets.Plan)); {
	case err == nil:
		digest = p.Render
	case !storage.IsLost(err):
		return nil, err
	}
	render, err := d.Store.Render(ctx, addon, digest)
	if err != nil && !storage.IsLost(err) {
		return nil, err
	}
	for _, o := range render.Set.Objects {
		if o.ID() == id {
			return o.Object, nil
		}
	}
	return nil, nil
}
