package inspect

import (
	"context"
	"net/url"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.com/fairlead/activities/addon/setstore"
	api "example.com/fairlead/api/client"
)

// PlanUninstall returns the objects that an uninstall would now delete or retain.
func (i *Inspector) PlanUninstall(ctx context.Context, addon string) ([]api.PlanItem, error) {
	return cached(ctx, i, addon, "/uninstall", func(ctx context.Context, r *release) ([]api.PlanItem, int, error) {
		if r.addon.Status.Sets == nil {
			return nil, 0, nil
		}
		inventory, err := r.store.Inventory(ctx, addon, setstore.Digest(r.addon.Status.Sets.Inventory))
		if err != nil {
			return nil, 0, err
		}
		secrets, err := i.mask(ctx, r)
		if err != nil {
			return nil, 0, err
		}
		deleted := r.addon.DeepCopy()
		deleted.DeletionTimestamp = new(metav1.Now())
		_, p, err := i.Looker(r.store).Removal(ctx, deleted, inventory)
		if err != nil {
			return nil, 0, secrets.Error(err, func(s string) string { return s })
		}
		var items []api.PlanItem
		for _, item := range p.Items {
			object := api.Object{Group: item.ID.Group, Version: item.Version, Kind: item.ID.Kind, Namespace: item.ID.Namespace, Name: item.ID.Name}
			items = append(items, api.PlanItem{Object: object, Action: string(item.Action), Note: item.Note})
		}
		return items, 0, nil
	})
}

// PlanUninstall is like Inspector.PlanUninstall.
func (r *Remote) PlanUninstall(ctx context.Context, addon string) (items []api.PlanItem, err error) {
	err = r.get(ctx, url.Values{"uninstall": {addon}}, &items)
	return items, err
}
