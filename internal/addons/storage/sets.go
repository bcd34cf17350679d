package storage

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/utils/ptr"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// ErrNoInventory is returned if the stored inventory is missing or corrupt.
var ErrNoInventory = errors.New("the inventory is lost, so nothing can be pruned or uninstalled: " +
	"restore its Secret; or remove any annotation " + addons.AnnotationUninstall +
	" and delete the Addon, which leaves its objects running, and recreate it to adopt them")

// Sets loads the render, the plan and the inventory of one add-on. It holds only their digests, so each call reads the
// store.
type Sets struct {
	store   Store
	addon   string
	digests addons.Sets
	// written amends the inventory. See RecordJob.
	written Inventory
}

// SetsOf returns the sets in an Addon's status: the applied render, the pending plan and the inventory.
func (s Store) SetsOf(a *addons.Addon) Sets {
	sets := s.SetsAt(a.Name, a.Status.Sets)
	sets.written = writtenJobsOf(a)

	return sets
}

// SetsAt returns the sets of the named add-on that have the given digests, which may be nil.
func (s Store) SetsAt(addon string, digests *addons.Sets) Sets {
	return Sets{store: s, addon: addon, digests: ptr.Deref(digests, addons.Sets{})}
}

// WithRender returns s with another render, such as that of an earlier release.
func (s Sets) WithRender(digest string) Sets {
	s.digests.Render = digest
	return s
}

// WithPlan returns s with another plan, such as the one that an unfinished sync has pinned.
func (s Sets) WithPlan(digest string) Sets {
	s.digests.Plan = digest
	return s
}

// WithInventory returns s with another inventory, such as one that the status does not name yet.
func (s Sets) WithInventory(digest string) Sets {
	s.digests.Inventory = digest
	s.written = nil

	return s
}

// InputsOf returns the render and the inventory that p was computed from.
func (s Sets) InputsOf(p Plan) Sets {
	return s.WithRender(string(p.Render)).WithInventory(string(p.Previous))
}

// Render reads the render.
func (s Sets) Render(ctx context.Context) (Render, error) {
	return s.store.Render(ctx, s.addon, Digest(s.digests.Render))
}

// Plan reads the plan.
func (s Sets) Plan(ctx context.Context) (Plan, error) {
	return s.store.Plan(ctx, s.addon, Digest(s.digests.Plan))
}

// Inventory reads the inventory. Without a digest, it is empty.
func (s Sets) Inventory(ctx context.Context) (Inventory, error) {
	stored, err := s.store.Inventory(ctx, s.addon, Digest(s.digests.Inventory))
	if err != nil {
		return nil, err
	}

	return stored.WithJobs(s.written), nil
}

// RequireInventory reads the inventory. If it is lost, the error is ErrNoInventory, which is permanent: nothing can be
// pruned or uninstalled without it.
func (s Sets) RequireInventory(ctx context.Context) (Inventory, error) {
	i, err := s.Inventory(ctx)
	if IsLost(err) {
		return nil, fmt.Errorf("add-on %s: %w (%w)", s.addon, ErrNoInventory, err)
	}

	return i, err
}
