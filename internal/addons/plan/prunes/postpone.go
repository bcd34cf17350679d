// Package prunes decides which prunes of a plan must wait. Such an object is retired: a later sync deletes it without
// passing the gates again. A prune may therefore be postponed only after a plan that shows it has passed them.
package prunes

import (
	"cmp"
	"context"
	"slices"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
)

const (
	retiredNote = "it is pruned once the add-on is healthy and no pod uses it"
	// legacyNote stands for Item.Retired in the plans that 0.9.0 and earlier stored. Do not reword it.
	legacyNote = "old pods may still use it; it is pruned once the add-on is healthy"
)

// IsRetired reports whether item is a postponed prune.
func IsRetired(item plan.Item) bool { return item.Retired || item.Note == legacyNote }

// Planned returns the objects that p prunes.
func Planned(p *plan.Plan) map[manifest.ID]bool {
	return Select(p, func(item plan.Item) bool { return item.Action == plan.Prune })
}

// Select returns the objects of the items that match.
func Select(p *plan.Plan, match func(plan.Item) bool) map[manifest.ID]bool {
	ids := map[manifest.ID]bool{}

	for _, item := range p.Items {
		if match(item) {
			ids[item.ID] = true
		}
	}

	return ids
}

// PostponeNeeded postpones those of the approved prunes whose object another add-on or a live pod may need.
func PostponeNeeded(ctx context.Context, pods Pods, p *plan.Plan, approved map[manifest.ID]bool) error {
	// These come first, because the pods of a workload that is retained still count.
	Postpone(p, func(item plan.Item) bool { return approved[item.ID] && item.Undecided })

	pruned := Select(p, func(item plan.Item) bool { return approved[item.ID] && item.Action == plan.Prune })
	users, err := pods.Users(ctx, pruned, survivors(p))
	Postpone(p, func(item plan.Item) bool { return users[item.ID] != User{} })

	return err
}

// Referenced returns the ConfigMaps and Secrets that the workloads of a render refer to, unless p prunes those workloads.
func Referenced(p *plan.Plan, render manifest.Set) map[manifest.ID]bool {
	remains := survivors(p)
	used := map[manifest.ID]bool{}

	for _, o := range render.Objects {
		for _, id := range configOf(o.Unstructured) {
			used[id] = used[id] || remains[o.ID()]
		}
	}

	return used
}

// Postpone retires the prunes that match. The plan's hash does not change.
func Postpone(p *plan.Plan, match func(plan.Item) bool) {
	for i, item := range p.Items {
		if item.Action == plan.Prune && match(item) {
			item.Retired = true
			item.Note = cmp.Or(item.Note, retiredNote)
			retain(p, i, item)
		}
	}
}

// RetainRechecked updates the prunes of p whose recheck retains the object in the add-on, and reports whether there were
// any. The plan then only does less than what was approved.
func RetainRechecked(p *plan.Plan, rechecked []plan.Item) bool {
	before := p.Counts.Prune

	for _, fresh := range rechecked {
		if fresh.Action == plan.Keep && !fresh.Foreign {
			fresh.Retired = fresh.Undecided
			retain(p, slices.IndexFunc(p.Items, func(item plan.Item) bool { return item.ID == fresh.ID }), fresh)
		}
	}

	return p.Counts.Prune < before
}

// retain replaces the prune at index i with item, as a retained object.
func retain(p *plan.Plan, i int, item plan.Item) {
	item.Action = plan.Keep
	item.Diff = ""
	p.Items[i] = item
	p.Counts.Prune--
	p.Counts.Keep++
}

// survivors returns the objects that p does not prune.
func survivors(p *plan.Plan) map[manifest.ID]bool {
	return Select(p, func(item plan.Item) bool { return item.Action != plan.Prune })
}
