package preview

import (
	"context"
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/storage"
)

// NamespaceLost reports whether the add-on's namespace was deleted since the last sync, and none of the planned
// objects in it has been recreated. The objects that hooks created are then gone too, so restoring the add-on is
// an install and not drift correction.
func (pv *Previewer) NamespaceLost(ctx context.Context, a *addons.Addon, p *plan.Plan, inventory storage.Inventory) (bool, error) {
	namespace := manifest.ID{Name: a.Spec.Namespace}
	namespace.Kind = "Namespace"
	if a.Status.LastSynced == nil || !emptied(namespace, p, inventory) {
		return false, nil
	}

	live, err := pv.Metadata(account.Unconfined(ctx), namespace) // a confined add-on need not be able to read Namespaces
	if err != nil {
		return false, err
	}
	recreated := slices.ContainsFunc(inventory, func(o plan.Owned) bool { return o.ID == namespace && o.UID != "" && o.UID != live.UID })
	return recreated || live.UID == "" || live.CreationTimestamp.After(a.Status.LastSynced.Time), nil
}

// emptied reports whether the add-on has lost all its objects in the namespace. Both of these must hold:
//   - No planned object exists in the namespace, except the default ServiceAccount and objects that the add-on
//     needs but does not have to own (Item.Shared).
//   - The plan recreates something that was applied before: either the namespace or an object in it.
func emptied(namespace manifest.ID, p *plan.Plan, inventory storage.Inventory) bool {
	applied := map[manifest.ID]bool{}
	for _, o := range inventory {
		applied[o.ID] = !o.New
	}
	lost := false
	for _, item := range p.Items {
		inside := item.ID.Namespace == namespace.Name
		if inside && item.UID != "" && !item.Shared && !isDefaultAccount(item.ID) {
			return false
		}
		lost = lost || (inside || item.ID == namespace) && item.Action == plan.Create && applied[item.ID]
	}
	return lost
}

// isDefaultAccount matches the ServiceAccount that Kubernetes creates in every namespace.
func isDefaultAccount(id manifest.ID) bool {
	return id.Kind == "ServiceAccount" && id.Name == "default"
}
