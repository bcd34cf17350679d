package preview

import (
	"context"
	"maps"
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
)

// stored holds an add-on's plan, its renders and its inventory (the list of objects that it owns). Package
// storage saves each of these under a digest and calls it a "set". A set is "lost" if it is missing or corrupt.
type stored struct {
	plan       storage.Plan
	planDigest storage.Digest

	// renders are the planned, the pinned and the applied render, in that order; digests has their digests. A render is
	// left out if it is lost. The applied one may also be left out after an interrupted sync (see dropSuperseded).
	renders []storage.Render
	digests []storage.Digest
	// applied is the render in status.sets.render. It is zero if there is none, or if it is lost.
	applied storage.Render

	inventory       storage.Inventory
	inventoryDigest storage.Digest
}

func (pv *Previewer) stored(ctx context.Context, a *addons.Addon) (*stored, error) {
	s := &stored{}
	if a.Status.Sets == nil {
		return s, nil
	}
	sets := *a.Status.Sets
	var err error
	s.inventoryDigest = storage.Digest(sets.Inventory)

	s.inventory, err = pv.Store.SetsOf(a).RequireInventory(ctx)
	if err != nil {
		return nil, err
	}
	wanted := []storage.Digest{storage.Digest(sets.Render)}

	// The source may return to the content of the unfinished sync, which must then keep its random values.
	if sync := a.Status.Sync; sync != nil && sync.RollbackTo == 0 {
		wanted = slices.Insert(wanted, 0, storage.Digest(sync.Render))
	}

	if sets.Plan != "" {
		s.plan, err = pv.Store.Plan(ctx, a.Name, storage.Digest(sets.Plan))
		if err := ignoreLost(err); err != nil {
			return nil, err
		}

		if err == nil {
			s.planDigest = storage.Digest(sets.Plan)
			wanted = slices.Insert(wanted, 0, s.plan.Render)
		}
	}

	err = s.read(ctx, pv.Store, a.Name, wanted)
	if i := slices.Index(s.digests, storage.Digest(sets.Render)); i >= 0 {
		s.applied = s.renders[i]
	}
	s.dropSuperseded(a)

	return s, err
}

// read loads the wanted renders, skipping duplicates and lost ones.
func (s *stored) read(ctx context.Context, store storage.Store, addon string, wanted []storage.Digest) error {
	for i, d := range wanted {
		if d == "" || slices.Contains(wanted[i+1:], d) {
			continue
		}

		r, err := store.Render(ctx, addon, d)
		if err == nil {
			s.renders = append(s.renders, r)
			s.digests = append(s.digests, d)
		} else if err := ignoreLost(err); err != nil {
			return err
		}
	}

	return nil
}

// ignoreLost returns nil if err reports a missing or corrupt set, and otherwise err.
func ignoreLost(err error) error {
	if storage.IsLost(err) {
		return nil
	}
	return err
}

// knownDigest returns the render's digest if the render is already stored, and otherwise "".
func (pv *Previewer) knownDigest(a *addons.Addon, before *stored, rendered source.Rendered) (storage.Digest, error) {
	if rendered.Known >= 0 {
		return before.digests[rendered.Known], nil
	}

	d, err := pv.Store.RenderDigest(a.Name, rendered.Render)
	if err != nil {
		return "", err
	}

	for _, known := range before.digests {
		if known == d {
			return d, nil
		}
	}

	return "", nil
}

// samePlan returns the stored plan's digest if that plan equals l.Plan, and otherwise "".
func (s *stored) samePlan(pv *Preview) storage.Digest {
	if s.planDigest != "" && s.plan.Hash == pv.Plan.Hash && s.plan.Render == pv.RenderDigest && s.plan.Previous == pv.Previous &&
		s.plan.MayForce == pv.Plan.MayForce && slices.Equal(s.plan.Findings, pv.Plan.Findings) && slices.EqualFunc(s.plan.Items, pv.Plan.Items, sameReasons) {
		return s.planDigest
	}

	return ""
}

// sameReasons reports whether two plan items have the same Blocked and Note messages, and agree in Lists and Forced.
// The plan hash covers none of these, so they are compared separately.
func sameReasons(a, b plan.Item) bool {
	return a.Blocked == b.Blocked && a.Note == b.Note && maps.Equal(a.Lists, b.Lists) && a.Forced == b.Forced
}
