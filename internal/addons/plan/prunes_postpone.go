package plan

import (
	"cmp"
	"context"
	"slices"

	"example.com/fairlead/internal/addons/manifest"
)

// This file, with prunes_*.go, decides which prunes of a plan must wait. Such an object is retired: a later sync
// deletes it without passing the gates again. A prune may therefore be postponed only after a plan that shows it has
// passed them.

const (
	retiredNote = "it is pruned once the add-on is healthy and no pod uses it"
	// legacyNote stands for Item.Retired in the plans that 0.9.0 and earlier stored. Do not reword it.
	legacyNote = "old pods may still use it; it is pruned once the add-on is healthy"
)

// IsRetired reports whether item is a postponed prune.
func IsRetired(item Item) bool { return item.Retired || item.Note == legacyNote }

// PlannedPrunes returns the objects that p prunes.
func PlannedPrunes(p *Plan) map[manifest.ID]bool {
	return SelectObjects(p, func(item Item) bool { return item.Action == Prune })
}

// SelectObjects returns the objects of the items that match.
func SelectObjects(p *Plan, match func(Item) bool) map[manifest.ID]bool {
	ids := map[manifest.ID]bool{}

	for _, item := range p.Items {
		if match(item) {
			ids[item.ID] = true
		}
	}

	return ids
}

// PostponeNeededPrunes postpones those of the approved prunes whose object another add-on or a live pod may need.
func PostponeNeededPrunes(ctx context.Context, pods PodReader, p *Plan, approved map[manifest.ID]bool) error {
	// These come first, because the pods of a workload that is retained still count.
	PostponePrunes(p, func(item Item) bool { return approved[item.ID] && item.Undecided })

	pruned := SelectObjects(p, func(item Item) bool { return approved[item.ID] && item.Action == Prune })
	users, err := pods.Users(ctx, pruned, survivors(p))
	PostponePrunes(p, func(item Item) bool { return users[item.ID] != PodVersion{} })

	return err
}

// ReferencedConfigs returns the ConfigMaps and Secrets that the workloads of a render refer to, unless p prunes those workloads.
func ReferencedConfigs(p *Plan, render manifest.Set) map[manifest.ID]bool {
	remains := survivors(p)
	used := map[manifest.ID]bool{}

	for _, o := range render.Objects {
		for _, id := range configOf(o.Unstructured) {
			used[id] = used[id] || remains[o.ID()]
		}
	}

	return used
}

// PostponePrunes retires the prunes that match. The plan's hash does not change.
func PostponePrunes(p *Plan, match func(Item) bool) {
	for i, item := range p.Items {
		if item.Action == Prune && match(item) {
			item.Retired = true
			item.Note = cmp.Or(item.Note, retiredNote)
			retain(p, i, item)
		}
	}
}

// RetainRechecked updates the prunes of p whose recheck retains the object in the add-on, and reports whether there were
// any. The plan then only does less than what was approved.
func RetainRechecked(p *Plan, rechecked []Item) bool {
	before := p.Counts.Prune

	for _, fresh := range rechecked {
		if fresh.Action == Keep && !fresh.Foreign {
			fresh.Retired = fresh.Undecided
			retain(p, slices.IndexFunc(p.Items, func(item Item) bool { return item.ID == fresh.ID }), fresh)
		}
	}

	return p.Counts.Prune < before
}

// retain replaces the prune at index i with item, as a retained object.
func retain(p *Plan, i int, item Item) {
	item.Action = Keep
	item.Diff = ""
	p.Items[i] = item
	p.Counts.Prune--
	p.Counts.Keep++
}

// survivors returns the objects that p does not prune.
func survivors(p *Plan) map[manifest.ID]bool {
	return SelectObjects(p, func(item Item) bool { return item.Action != Prune })
}
