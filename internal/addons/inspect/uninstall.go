package inspect

import (
	"cmp"
	"context"
	"fmt"
	"net/url"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/text"
)

// PlanUninstall returns the objects that an uninstall would now delete or retain, including those of the Addons that
// it would uninstall in turn. If the uninstall is refused, an item has the reason in Blocked.
func (i *Inspector) PlanUninstall(ctx context.Context, addon string) ([]api.PlanItem, error) {
	return cached(ctx, i, addon, "/uninstall", func(ctx context.Context, r *release) ([]api.PlanItem, int, error) {
		items, err := i.planUninstall(ctx, r, "", map[string]bool{addon: true})
		return items, 0, err
	})
}

// planUninstall adds `origin` to the note of each object. `listed` holds the add-ons that are already in the result.
func (i *Inspector) planUninstall(ctx context.Context, r *release, origin string, listed map[string]bool) (items []api.PlanItem, err error) {
	p, err := i.removal(ctx, r)
	if err != nil {
		return nil, err
	}
	for _, item := range p.Items {
		var contents []api.PlanItem
		if item.Action == plan.Prune && manifest.IsAddon(item.ID.GroupKind) && !listed[item.ID.Name] {
			listed[item.ID.Name] = true
			if item.Note, contents, err = i.planChild(ctx, item.ID.Name, listed); err != nil {
				return nil, fmt.Errorf("add-on %s: %w", item.ID.Name, err)
			}
		}

		if item.Action == plan.Cascade {
			item.Action = plan.Prune
		}

		object := api.Object{Group: item.ID.Group, Version: item.Version, Kind: item.ID.Kind, Namespace: item.ID.Namespace, Name: item.ID.Name}
		note := text.Joined(origin, cmp.Or(item.Note, item.Warning))
		items = append(items, api.PlanItem{Object: object, Action: string(item.Action), Note: note, Blocked: item.Blocked})
		items = append(items, contents...)
	}
	return items, nil
}

// planChild describes the deletion of an Addon that another one contains.
func (i *Inspector) planChild(ctx context.Context, name string, listed map[string]bool) (note string, items []api.PlanItem, err error) {
	var child addons.Addon
	if err := i.Addons.Get(ctx, client.ObjectKey{Name: name}, &child); err != nil || !child.Uninstalls() {
		return "its objects keep running", nil, err
	}
	ctx = account.With(ctx, &child)
	r, err := i.release(ctx, &child)
	if err == nil {
		items, err = i.planUninstall(ctx, r, "in add-on "+name, listed)
	}
	return "it is uninstalled too", items, err
}

// removal returns the plan that the uninstall would execute.
func (i *Inspector) removal(ctx context.Context, r *release) (*plan.Plan, error) {
	if r.addon.Status.Sets == nil {
		return &plan.Plan{}, nil
	}

	inventory, err := r.store.Inventory(ctx, r.addon.Name, storage.Digest(r.addon.Status.Sets.Inventory))
	if err != nil {
		return nil, err
	}

	previewer := i.Previewer(r.store)
	if refusal := previewer.RemovalRefusal(r.addon.Name, inventory); refusal != "" {
		return &plan.Plan{Items: []plan.Item{{Action: plan.Keep, Note: refusal, Blocked: refusal}}}, nil
	}

	secrets, err := i.mask(ctx, r)
	if err != nil {
		return nil, err
	}
	deleted := r.addon.DeepCopy()
	deleted.DeletionTimestamp = new(metav1.Now())

	removal, err := previewer.Removal(ctx, deleted, inventory)
	if err != nil {
		return nil, secrets.Error(err, func(s string) string { return s })
	}

	return removal.Plan, nil
}

// PlanUninstall is like Inspector.PlanUninstall.
func (r *Remote) PlanUninstall(ctx context.Context, addon string) (items []api.PlanItem, err error) {
	err = r.get(ctx, url.Values{"uninstall": {addon}}, &items)
	return items, err
}
