package plan

import (
	"context"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

// Request is the input for a plan.
type Request struct {
	Addon string
	// Set is the render, with a namespace and the add-on's label on each object. When it is passed to
	// Planner.Plan, it must contain only the hooks that the sync would run.
	Set manifest.Set
	// Chart is true if Set was rendered from a Helm chart.
	Chart bool
	// Applied is true if the last completed sync applied the same content as Set. Any difference from the cluster
	// is then drift.
	Applied bool
	// Resumed is true if an unfinished sync has begun to apply the same content as Set.
	Resumed bool
	// Before is the render of the last completed sync, if any. Only Planner.Plan needs it.
	Before manifest.Set
	// Interrupted has the renders of the syncs that have written since Before, and have not completed.
	Interrupted []manifest.Set
	// Previous is the inventory of the last sync.
	Previous []Owned
	// Rollback is true if Set is an earlier release. Any object that cannot be restored is then skipped.
	Rollback bool
	// RollbackRequested is true if a person has requested the rollback, and so can approve it.
	RollbackRequested bool
	// Reverts, if set, reports whether an earlier release had the same manifest. Such an object is skipped if the
	// cluster will not take it back. It is called concurrently.
	Reverts func(manifest.Object) bool

	// Adopt allows taking over objects from Helm, Argo CD or Flux.
	Adopt bool
	// ProtectFrom is the tool that must not be able to delete the objects, if any.
	ProtectFrom addons.GitOpsTool
	// Prune allows deleting objects that are in Previous but not in Set.
	Prune bool
	// Needed has the objects that the release needs even if it does not render them, with the reasons. They are not pruned.
	Needed map[manifest.ID]string
	// ReplaceAllowed allows deleting and recreating an object.
	ReplaceAllowed bool
	// ReplaceOffered is true if replacePolicy offers replacements for approval, even if this plan may make none.
	ReplaceOffered bool
	// Ignore names fields whose live values are preserved. Their rendered values apply only to new objects.
	Ignore []addons.IgnoredDifference
	// RemoveKubectlFields removes the fields that were added with kubectl, instead of warning of them.
	RemoveKubectlFields bool
	// Others answers two questions about other add-ons: whether an add-on still owns an object that has its label,
	// and whether an add-on takes over an object that this plan would prune. If Others is nil, the label alone
	// decides ownership, and no object moves between add-ons.
	Others Others
	// Wants, if set, returns another add-on's manifest of an object: that of its pending plan, or else the applied one.
	// It returns nil if the add-on has none.
	Wants func(ctx context.Context, addon string, id manifest.ID) (map[string]any, error)
	// After identifies the last sync. It is part of the plan hash, so every sync invalidates earlier approvals.
	// Otherwise an old approval would match again if the same changes were planned a second time.
	After string
	// Published holds the hashes of the waiting plan and of the unfinished sync's plan. If release 0.10.0 or 0.13.0 would
	// give this plan one of them, the plan keeps it.
	Published []string
	// Replans is true if the last stored plan is for the same content as Set.
	Replans bool
	// Secrets are values to mask in addition to those of the Secrets in Set.
	Secrets [][]byte
	// Live, if it is not nil, receives the rendered objects as Planner.Plan has read them.
	Live map[manifest.ID]*unstructured.Unstructured
}

// Planner compares rendered objects with a cluster.
type Planner struct {
	// Client impersonates the add-on service account.
	Client dynamic.Interface
	Mapper meta.RESTMapper
	// Hash must be keyed, so that secret values cannot be brute-forced from a plan.
	Hash func([]byte) string
	// Self is what a plan must not take from the running Fairlead.
	Self Installation
}

// Plan compares r with the live cluster. If some objects cannot be planned, it returns no plan and an error of
// type Errors, because a partial plan must not be approved. Skipped objects are the exception; see Item.Failed.
func (p Planner) Plan(ctx context.Context, r Request) (*Plan, error) {
	s, err := p.loadSession(ctx, r)
	if err != nil {
		return nil, err
	}
	items, err := s.items(ctx)
	// A Deployment that was assumed to be new may exist, and an autoscaler may control its replicas.
	if slices.ContainsFunc(s.targets, func(t *target) bool { return s.probablyNew(t) && t.rescales() }) {
		s.scaled, err = s.autoscaled(ctx)
		if err == nil {
			items, err = s.items(ctx)
		}
	}

	if err != nil {
		return nil, err
	}

	for _, t := range s.targets {
		if r.Live != nil && t.live != nil {
			r.Live[t.id] = t.live
		}
	}

	out, err := s.planWithPrunes(ctx, items)
	if err != nil || !s.Replans || !slices.ContainsFunc(out.Items, func(item Item) bool { return item.Needed }) {
		return out, err
	}

	// Release 0.13.0 plans to prune a needed object. A plan that it has published remains as it is, so that the upgrade
	// neither outdates an approval nor releases the plan. The recheck before the deletion retains the object.
	s.Needed = nil

	former, err := s.planWithPrunes(ctx, items)
	if err != nil || slices.Contains(s.Published, former.Hash) {
		return former, err
	}

	return out, nil
}

// planWithPrunes returns the plan for the items of the rendered objects, and for the leftovers.
func (s *session) planWithPrunes(ctx context.Context, rendered []Item) (*Plan, error) {
	return s.planOf(ctx, slices.Concat(rendered, retainCounterparts(s.prune(), rendered)))
}

func (s *session) planOf(ctx context.Context, items []Item) (*Plan, error) {
	if err := s.warnOfTemporal(ctx, items); err != nil {
		return nil, err
	}

	slices.SortFunc(items, func(a, b Item) int { return strings.Compare(a.ID.String(), b.ID.String()) })
	out := &Plan{Items: items, Hooks: s.hooks()}
	out.Counts = count(items)
	out.Hash = s.planHash(out)
	s.keepPublishedHash(out)

	return out, nil
}

func count(items []Item) Counts {
	var c Counts
	for _, i := range items {
		switch i.Action {
		case Create:
			c.Create++
		case Update:
			c.Update++
		case Replace:
			c.Replace++
		case Prune:
			c.Prune++
		case Unchanged:
			c.Unchanged++
		case Keep:
			c.Keep++
		}

		if i.Unverified != "" {
			c.Unverified++
		}

		if i.Blocked != "" {
			c.Blocked++
		}
	}

	return c
}
