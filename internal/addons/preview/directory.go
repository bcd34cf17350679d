package preview

import (
	"context"
	"fmt"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
)

// This file, with directory_*.go, answers an add-on's questions about the other add-ons: which of them owns an object
// that moves between add-ons, and which of them wait for each other.

// Renderer renders add-ons.
type Renderer interface {
	RenderUnmarked(ctx context.Context, a *addons.Addon) (source.Rendered, error)
	OwnedIfUnchanged(ctx context.Context, a *addons.Addon) (owned map[manifest.ID]bool, ok bool)
}

// Directory answers questions about all add-ons in the cluster. It is safe for concurrent use.
type Directory struct {
	// Live reads Addons from the API server; Cache may be slightly stale.
	Live, Cache client.Reader
	Store       storage.Store
	// Sources is nil in an API without a worker. Only stored plans then show who takes over an object.
	Sources Renderer

	mu sync.Mutex
	// summaries caches a summary of the plan, render and inventory that were last read for each add-on.
	summaries map[setKey]cachedSummary
}

// setKey identifies an add-on and a kind of set. A set is a stored plan, render or inventory.
type setKey struct {
	addon string
	kind  storage.Kind
}

// cachedSummary is the summary of the set that digest identifies. Sets are immutable, so the summary is valid
// as long as the digest matches.
type cachedSummary struct {
	digest  storage.Digest
	summary setSummary
}

// setSummary holds the ownership information of a plan, a render or an inventory.
type setSummary struct {
	// owns holds the objects that the add-on owns once the set is applied.
	owns map[manifest.ID]bool
	// shares holds the objects that the add-on needs to exist but does not need to own, such as a chart's CRD. Any
	// add-on may own them.
	shares map[manifest.ID]bool
	// bundles holds the CRDs from a chart's crds folder.
	bundles map[manifest.ID]bool
	// uids are the UIDs in an inventory.
	uids map[manifest.ID]types.UID
	// prunes holds the objects that a plan deletes.
	prunes map[manifest.ID]bool
	// retired holds the objects in an inventory whose prune waits for a rollout.
	retired map[manifest.ID]bool
	// waited holds those whose prune waits for another add-on.
	waited map[manifest.ID]bool
	// owners are the tools and other add-ons that own a plan's blocked objects, in the format of plan.Item.Owner.
	owners map[string]bool
}

// maxSummaries is the size at which the cache is cleared. Entries for deleted add-ons are not removed
// otherwise.
const maxSummaries = 1 << 14

// Waiting returns the add-ons that are blocked because they render objects that the named add-on owns.
func (d *Directory) Waiting(ctx context.Context, addon string) ([]*addons.Addon, error) {
	all, err := d.all(ctx)
	if err != nil {
		return nil, err
	}
	var out []*addons.Addon
	for i := range all {
		b := &all[i]
		if b.Status.Phase != addons.PhaseBlocked || b.Name == addon {
			continue
		}
		planned, _, err := d.planned(ctx, b)
		if err != nil {
			return nil, err
		}
		if planned.owners[plan.OwnerOf(addon)] {
			out = append(out, b)
		}
	}
	return out, nil
}

// Waits reports whether the pending plan of a blocked add-on is waiting for objects that other add-ons own.
func (d *Directory) Waits(ctx context.Context, a *addons.Addon) (bool, error) {
	planned, _, err := d.planned(ctx, a)
	for owner := range planned.owners {
		if plan.IsAddon(owner) {
			return true, err
		}
	}
	return false, err
}

func (d *Directory) all(ctx context.Context) ([]addons.Addon, error) {
	var list addons.AddonList
	if err := d.Cache.List(ctx, &list, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list Addons: %w", err)
	}
	return list.Items, nil
}

// get reads an Addon from the API server. It returns nil if the Addon does not exist, or if it is being deleted
// and Fairlead has already removed its finalizer.
func (d *Directory) get(ctx context.Context, name string) (*addons.Addon, error) {
	a := &addons.Addon{}
	err := d.Live.Get(ctx, client.ObjectKey{Name: name}, a)
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil //nolint:nilnil // nil means not found
	case err != nil:
		return nil, fmt.Errorf("read Addon %s: %w", name, err)
	case a.Released():
		return nil, nil //nolint:nilnil // only the finalizers of other controllers remain
	}
	return a, nil
}

// planned summarizes the add-on's pending plan. ok is false if no plan is pending, or if the stored plan is
// missing or damaged.
func (d *Directory) planned(ctx context.Context, a *addons.Addon) (summary setSummary, ok bool, err error) {
	if !hasPendingPlan(a) {
		return setSummary{}, false, nil
	}
	return d.summarize(ctx, a.Name, storage.KindPlan, a.Status.Sets.Plan, d.summarizePlan)
}

// applied summarizes the add-on's last applied render.
func (d *Directory) applied(ctx context.Context, a *addons.Addon) (summary setSummary, ok bool, err error) {
	if !a.Status.Adopted || a.Status.Sets == nil || a.Status.Sets.Render == "" {
		return setSummary{}, false, nil
	}
	return d.summarize(ctx, a.Name, storage.KindRender, a.Status.Sets.Render, d.summarizeRender)
}

// inventory summarizes the stored inventory that the add-on's status refers to.
func (d *Directory) inventory(ctx context.Context, a *addons.Addon) (summary setSummary, ok bool, err error) {
	if a.Status.Sets == nil || a.Status.Sets.Inventory == "" {
		return setSummary{}, false, nil
	}
	return d.summarize(ctx, a.Name, storage.KindInventory, a.Status.Sets.Inventory, d.summarizeInventory)
}

func (d *Directory) summarize(ctx context.Context, addon string, kind storage.Kind, stored string, read summaryReader) (setSummary, bool, error) {
	key := setKey{addon, kind}
	digest := storage.Digest(stored)
	d.mu.Lock()
	last, known := d.summaries[key]
	d.mu.Unlock()
	if known && last.digest == digest {
		return last.summary, true, nil
	}
	summary, err := read(ctx, addon, digest)
	switch {
	case storage.IsLost(err):
		return setSummary{}, false, nil
	case err != nil:
		return setSummary{}, false, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.summaries == nil || len(d.summaries) >= maxSummaries {
		d.summaries = map[setKey]cachedSummary{}
	}
	d.summaries[key] = cachedSummary{digest, summary}
	return summary, true, nil
}

// summaryReader reads and summarizes one set of an add-on.
type summaryReader func(ctx context.Context, addon string, digest storage.Digest) (setSummary, error)

func (d *Directory) summarizePlan(ctx context.Context, addon string, digest storage.Digest) (setSummary, error) {
	p, err := d.Store.Plan(ctx, addon, digest)
	summary := setSummary{owns: map[manifest.ID]bool{}, shares: map[manifest.ID]bool{}, bundles: map[manifest.ID]bool{}, prunes: map[manifest.ID]bool{}, owners: map[string]bool{}}

	for _, item := range p.Items {
		if item.Bundled {
			summary.bundles[item.ID] = true
		}

		switch {
		case item.Shared:
			summary.shares[item.ID] = true
		case item.Action == plan.Prune:
			summary.prunes[item.ID] = !item.Undecided
		case item.Action != plan.Keep:
			summary.owns[item.ID] = true
		}
		if item.Blocked != "" && item.Owner != "" {
			summary.owners[item.Owner] = true
		}
	}
	return summary, err
}

func (d *Directory) summarizeRender(ctx context.Context, addon string, digest storage.Digest) (setSummary, error) {
	r, err := d.Store.Render(ctx, addon, digest)
	return summarizeSet(r.Set), err
}

func (d *Directory) summarizeInventory(ctx context.Context, addon string, digest storage.Digest) (setSummary, error) {
	i, err := d.Store.Inventory(ctx, addon, digest)

	summary := setSummary{uids: map[manifest.ID]types.UID{}, retired: map[manifest.ID]bool{}, waited: map[manifest.ID]bool{}}
	for _, o := range i {
		summary.uids[o.ID] = o.UID
		summary.retired[o.ID] = o.Retired && !o.Leftover
		summary.waited[o.ID] = o.Retired && o.Leftover
	}
	return summary, err
}

func summarizeSet(set manifest.Set) setSummary {
	summary := setSummary{owns: map[manifest.ID]bool{}, shares: map[manifest.ID]bool{}, bundles: map[manifest.ID]bool{}}

	for _, o := range set.Objects {
		if o.CRD && manifest.IsDefinition(o.ID().GroupKind) {
			summary.bundles[o.ID()] = true
		}

		if o.Shared {
			summary.shares[o.ID()] = true
		} else {
			summary.owns[o.ID()] = true
		}
	}
	return summary
}
