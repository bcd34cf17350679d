package preview

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/types"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/health"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/storage"
)

// setInventory sets out.Inventory, the list of the add-on's objects that is to be stored next. It also sets that
// list's digest, and the health of the objects that are already applied.
func (p *planning) setInventory(ctx context.Context, secrets mask.Mask) error {
	a := p.addon
	out := p.out
	previous := p.before.inventory
	applied := previous

	if applyPending(a, out) {
		out.Inventory = pendingInventory(previous, out.Plan, out.Render.Content)
	} else {
		out.Inventory = health.RecordChanges(exactInventory(out.Plan), previous, out.Plan, out.Render.Content, p.Now())
		applied = out.Inventory
	}
	var err error
	// An empty digest means that the add-on has no inventory. An add-on with only hooks gets a digest for its
	// empty list, because an uninstall starts from the inventory.
	if len(out.Inventory) > 0 || len(out.Hooks) > 0 || out.Previous != "" {
		out.InventoryDigest, err = p.Store.InventoryDigest(a.Name, out.Inventory)
		if err != nil {
			return err
		}
	}
	if out.ToDo() && (out.Previous == "" || out.Inherited != nil) && !a.Status.Adopted {
		return nil
	}

	out.Health, err = p.Health(ctx, applied, secrets, health.Options{Read: p.live})

	return err
}

// applyPending reports whether the sync still has to apply the objects. It is false if there is nothing to do,
// or if an unfinished sync has only hooks left.
func applyPending(a *addons.Addon, pv *Preview) bool {
	return pv.Writes > 0 || pv.Blocked != "" || pv.ToDo() && a.Status.Sync == nil
}

// Health returns the combined health of an inventory's objects, with secrets masked.
func (pv *Previewer) Health(ctx context.Context, inventory storage.Inventory, secrets mask.Mask, opts health.Options) (addons.Health, error) {
	h, err := pv.RawHealth(ctx, inventory, opts)
	return health.Brief(h, secrets.Leaf), secrets.Error(err, func(s string) string { return s })
}

// RawHealth is like Health, but does not mask secrets. An empty inventory is healthy. The result is zero if the
// inventory has entries, but none whose health counts; see inService.
func (pv *Previewer) RawHealth(ctx context.Context, inventory storage.Inventory, opts health.Options) (addons.Health, error) {
	objects := inService(inventory)
	if len(objects) == 0 && len(inventory) > 0 {
		return addons.Health{}, nil
	}

	return health.Check(ctx, pv.Cluster.Client, pv.Cluster.Mapper, objects, opts)
}

// Poll is a cheaper health check; see health.Poll. Its message may contain secrets.
func (pv *Previewer) Poll(ctx context.Context, inventory storage.Inventory) (addons.Health, error) {
	return health.Poll(ctx, pv.Cluster.Client, pv.Cluster.Mapper, inService(inventory))
}

// inService returns the objects whose health counts. It leaves out objects that have not been written yet (New),
// and those that are no longer rendered (Leftover and Retired).
func inService(inventory storage.Inventory) (objects []health.Owned) {
	for _, o := range inventory {
		if !o.New && !o.Retired && !o.Leftover {
			objects = append(objects, health.Owned{ID: o.ID, UID: o.UID, Ends: o.Content != "", Changed: o.Changed, MustSettle: o.MustSettle})
		}
	}
	return objects
}

// pendingInventory returns the inventory to store before p is applied: previous plus the objects that p may
// write. An object that is yet to be adopted gets no UID, because the next plan would otherwise treat it as
// already owned.
func pendingInventory(previous storage.Inventory, p *plan.Plan, content string) storage.Inventory {
	all := map[manifest.ID]plan.Owned{}
	for _, o := range previous {
		all[o.ID] = o
	}
	for _, item := range p.Items {
		o, ok := all[item.ID]
		if health.ChangesCustomResource(item) {
			o.Changing = content
		}

		// Content is the hash of a Job's applied manifest. It becomes the planned one only if the Job has that already,
		// as after a write whose response was lost.
		if item.Action == plan.Unchanged {
			o.Content = item.Content
		}

		switch {
		case item.Action == plan.Prune || item.Action == plan.Keep:
		case !item.Adopts && item.Blocked == "":
			all[item.ID] = plan.Owned{
				ID: item.ID, UID: item.UID, Content: o.Content, Changed: o.Changed, Changing: o.Changing, New: item.UID == "" && (o.New || !ok),
				Unrestored: o.Unrestored && item.Action != plan.Create, Skipped: o.Skipped, MustSettle: o.MustSettle,
			}
		case !ok:
			all[item.ID] = plan.Owned{ID: item.ID, Changing: o.Changing, New: true}
		}
	}
	return sorted(all)
}

// exactInventory returns the inventory for a plan that has nothing left to write.
func exactInventory(p *plan.Plan) storage.Inventory {
	all := map[manifest.ID]plan.Owned{}
	for _, item := range p.Items {
		if item.Action == plan.Unchanged || item.Action == plan.Keep && !item.Foreign {
			all[item.ID] = owned(item, item.UID)
		}
	}
	return sorted(all)
}

// InventoryAfter returns the inventory after p was applied: the written objects, and those that are retained although
// they are no longer rendered.
func InventoryAfter(p *plan.Plan, written map[manifest.ID]types.UID) storage.Inventory {
	all := map[manifest.ID]plan.Owned{}
	for _, item := range p.Items {
		uid, ok := written[item.ID]
		switch {
		case ok:
			all[item.ID] = owned(item, uid)
		case item.Action == plan.Keep && !item.Foreign:
			all[item.ID] = owned(item, item.UID)
		}
	}
	return sorted(all)
}

// owned returns the inventory entry for a completed item.
func owned(item plan.Item, uid types.UID) plan.Owned {
	leftover := item.Action == plan.Keep
	retired := leftover && plan.IsRetired(item)
	onlyAwaitsPods := retired && !item.Undecided && !item.Waited && plan.IsConfig(item.ID)

	return plan.Owned{
		ID: item.ID, UID: uid, Content: item.Content, Retired: retired, Leftover: leftover && !onlyAwaitsPods,
		Unrestored: item.Failed != "" && len(item.Immutable) > 0, Generated: item.Generated,
	}
}

// sorted returns the entries ordered by ID, so that equal inventories have equal digests.
func sorted(all map[manifest.ID]plan.Owned) storage.Inventory {
	out := slices.AppendSeq(make(storage.Inventory, 0, len(all)), maps.Values(all))
	slices.SortFunc(out, func(a, b plan.Owned) int { return cmp.Compare(a.ID.String(), b.ID.String()) })
	return out
}
