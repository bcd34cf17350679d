package inspect

import (
	"context"
	"fmt"
	"net/url"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/storage"
)

// Compare returns the objects and hooks that differ between the stored renders of two revisions of an add-on.
func (i *Inspector) Compare(ctx context.Context, addon string, from, to int32) ([]api.PlanItem, error) {
	return cached(ctx, i, addon, fmt.Sprint("/compare ", from, to), func(ctx context.Context, r *release) ([]api.PlanItem, int, error) {
		older, err := i.renderOf(ctx, r, min(from, to))
		if err != nil {
			return nil, 0, err
		}
		newer, err := i.renderOf(ctx, r, max(from, to))
		if err != nil {
			return nil, 0, err
		}
		secrets, err := i.secrets(ctx, r)
		if err != nil {
			return nil, 0, err
		}
		var items []api.PlanItem
		for _, item := range plan.CompareSets(older, newer, from > to, secrets) {
			object := api.Object{Group: item.ID.Group, Version: item.Version, Kind: item.ID.Kind, Namespace: item.ID.Namespace, Name: item.ID.Name}
			items = append(items, api.PlanItem{Object: object, Action: string(item.Action), Diff: item.Diff, Note: item.Note})
		}
		return items, len(items), nil
	})
}

// Compare is like Inspector.Compare.
func (r *Remote) Compare(ctx context.Context, addon string, from, to int32) (items []api.PlanItem, err error) {
	err = r.get(ctx, url.Values{"compare": {addon}, "revisions": {fmt.Sprint(from, to)}}, &items)
	return items, err
}

func (i *Inspector) renderOf(ctx context.Context, r *release, revision int32) (manifest.Set, error) {
	record, _ := r.addon.Status.FindRelease(revision)
	if record.Render == "" {
		return manifest.Set{}, fmt.Errorf("revision %d is not stored", revision)
	}

	render, err := r.store.Render(ctx, r.addon.Name, storage.Digest(record.Render))
	if err != nil {
		return manifest.Set{}, fmt.Errorf("read revision %d: %w", revision, err)
	}
	render.Set.Sensitive, err = i.withLookedUp(ctx, render)
	return render.Set, err
}
