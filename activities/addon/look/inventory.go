package look

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/types"

	"example.com/fairlead/activities/addon/health"
	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/mask"
	"example.com/fairlead/activities/addon/plan"
	addons "example.com/fairlead/api/addons/v1alpha1"
)

// take says what the inventory is to be, and how what is in it is.
func (l *Looker) take(ctx context.Context, a *addons.Addon, out *Look, previous kept.Inventory, secrets mask.Mask) error {
	applied := previous
	if applyPending(a, out) {
		out.Inventory = union(previous, out.Plan)
	} else {
		out.Inventory = exact(out.Plan)
		applied = out.Inventory
	}
	var err error
	// One that has nothing but hooks has an inventory too: an uninstall begins with it.
	if len(out.Inventory) > 0 || len(out.Hooks) > 0 || out.Previous != "" {
		if out.InventoryDigest, err = l.Store.InventoryDigest(a.Name, out.Inventory); err != nil {
			return err
		}
	}
	if out.ToDo() && (out.Previous == "" || out.Inherited != nil) && !a.Status.Adopted {
		return nil
	}
	out.Health, err = l.Health(ctx, applied, secrets)
	return err
}

// applyPending is false for an unfinished sync that has only hooks left.
func applyPending(a *addons.Addon, l *Look) bool {
	return l.Writes > 0 || l.Blocked != "" || l.ToDo() && a.Status.Sync == nil
}

// Health says how the objects of an inventory are.
func (l *Looker) Health(ctx context.Context, of kept.Inventory, secrets mask.Mask) (addons.Health, error) {
	h, err := l.RawHealth(ctx, of)
	return health.Brief(h, secrets.Leaf), secrets.Error(err, func(s string) string { return s })
}

// RawHealth is Health without masking. It is zero if no object has been written yet.
func (l *Looker) RawHealth(ctx context.Context, of kept.Inventory) (addons.Health, error) {
	objects := inService(of)
	if len(objects) == 0 && len(of) > 0 {
		return addons.Health{}, nil
	}
	return health.Check(ctx, l.Cluster.Client, l.Cluster.Mapper, objects)
}

// Progress is a cheaper health check for polls. See health.Progress.
func (l *Looker) Progress(ctx context.Context, of kept.Inventory) (addons.HealthStatus, error) {
	return health.Progress(ctx, l.Cluster.Client, l.Cluster.Mapper, inService(of))
}

// inService returns the objects whose health counts.
func inService(inventory kept.Inventory) (objects []health.Owned) {
	for _, o := range inventory {
		if !o.New && !o.Retired {
			objects = append(objects, health.Owned{ID: o.ID, UID: o.UID, Ends: o.Content != ""})
		}
	}
	return objects
}

// union is previous and what comes with p. Of an object that is not the add-on's until it is
// written, the inventory has no UID: with it, the next look would take the object as owned.
func union(previous kept.Inventory, p *plan.Plan) kept.Inventory {
	all := map[manifest.ID]plan.Owned{}
	for _, o := range previous {
		all[o.ID] = o
	}
	for _, item := range p.Items {
		o, is := all[item.ID]
		switch {
		case item.Action == plan.Prune || item.Action == plan.Keep:
		case !item.Adopts && item.Blocked == "":
			// Its content is what was applied, not what may come.
			all[item.ID] = plan.Owned{ID: item.ID, UID: item.UID, Content: o.Content, New: item.UID == "" && (o.New || !is)}
		case !is:
			all[item.ID] = plan.Owned{ID: item.ID, New: true}
		}
	}
	return sorted(all)
}

// exact is what there is if nothing is left to be done of p.
func exact(p *plan.Plan) kept.Inventory {
	all := map[manifest.ID]plan.Owned{}
	for _, item := range p.Items {
		if item.Action == plan.Unchanged || item.Action == plan.Keep && !item.Foreign {
			all[item.ID] = owned(item, item.UID)
		}
	}
	return sorted(all)
}

// After is the inventory when p was done: the objects that were written, and those that stay
// in the cluster though they are not rendered any more.
func After(p *plan.Plan, written map[manifest.ID]types.UID) kept.Inventory {
	all := map[manifest.ID]plan.Owned{}
	for _, item := range p.Items {
		uid, is := written[item.ID]
		switch {
		case is:
			all[item.ID] = owned(item, uid)
		case item.Action == plan.Keep && !item.Foreign:
			all[item.ID] = owned(item, item.UID)
		}
	}
	return sorted(all)
}

// owned is what the inventory has of an item that is done.
func owned(item plan.Item, uid types.UID) plan.Owned {
	return plan.Owned{ID: item.ID, UID: uid, Content: item.Content, Retired: item.Action == plan.Keep && item.Note == retiredNote}
}

// sorted is the inventory in an order of its own: the same objects have the same digest.
func sorted(all map[manifest.ID]plan.Owned) kept.Inventory {
	out := slices.AppendSeq(make(kept.Inventory, 0, len(all)), maps.Values(all))
	slices.SortFunc(out, func(a, b plan.Owned) int { return cmp.Compare(a.ID.String(), b.ID.String()) })
	return out
}
