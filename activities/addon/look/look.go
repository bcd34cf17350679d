// Package look gathers the state of an add-on without writing: its render, the plan for it,
// and the health of its objects.
package look

import (
	"context"
	"fmt"
	"time"

	"example.com/fairlead/activities/addon/cluster"
	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/mask"
	"example.com/fairlead/activities/addon/neighbour"
	"example.com/fairlead/activities/addon/plan"
	"example.com/fairlead/activities/addon/setstore"
	"example.com/fairlead/activities/addon/source"
	addons "example.com/fairlead/api/addons/v1alpha1"
)

// Sources renders add-ons.
type Sources interface {
	// Render makes what the source of an add-on has. It takes one of known as it is, if that
	// is the same.
	Render(ctx context.Context, a *addons.Addon, known ...kept.Render) (source.Rendered, error)
	// Secrets are the secret values of an add-on, to be masked, as far as they are there.
	Secrets(ctx context.Context, a *addons.Addon) ([][]byte, error)
}

// Looker looks at add-ons. It may be used from several goroutines.
type Looker struct {
	Sources    Sources
	Cluster    *cluster.Cluster
	Store      kept.Store
	Neighbours *neighbour.Directory
	Now        func() time.Time
}

// Look is what was seen of an add-on. No secret is in it but for the render.
type Look struct {
	Render kept.Render
	// RenderDigest is that of the render in the set store; empty if it is not kept yet.
	RenderDigest setstore.Digest

	Plan *plan.Plan
	// PlanDigest is that of the same plan in the set store; empty if it is not kept yet.
	PlanDigest setstore.Digest
	// Made is when the plan was.
	Made time.Time

	// Previous is the inventory that the plan was made with.
	Previous setstore.Digest
	// Inherited, if set, is that inventory. It comes from Helm's records and is not stored yet.
	Inherited kept.Inventory
	// Inventory is what it has to be from now on. If a sync would do something, that is all
	// that was and all that may come. If not, it is exact.
	Inventory kept.Inventory
	// InventoryDigest may be that of Previous. It is empty for none.
	InventoryDigest setstore.Digest

	// Lifecycle of a sync now, and the hooks that it runs.
	Lifecycle string
	Hooks     []Step
	// Health of what was applied; its zero value if nothing ever was.
	Health addons.Health

	// Rollback is set if Render is a stored release that replaces the source.
	Rollback addons.RollbackStatus
	// Held is true if the source still has the content that was rolled back.
	Held bool
	// Risk explains why the plan needs approval even without manualSync.
	Risk string

	Facts
}

// ToDo says whether a sync would do something, or must not.
func (l *Look) ToDo() bool {
	return l.Writes > 0 || len(l.Hooks) > 0 || l.Blocked != "" || l.Rollback.Revision > 0
}

// Look renders an add-on, or reads the release that a rollback restores, and plans its sync.
func (l *Looker) Look(ctx context.Context, a *addons.Addon) (*Look, error) {
	before, err := l.stored(ctx, a)
	if err != nil {
		return nil, err
	}
	out := &Look{Previous: before.inventoryDigest, Made: l.Now()}
	p := &planning{Looker: l, addon: a, before: before, out: out}
	if p.made, err = l.desired(ctx, a, before, out); err != nil {
		return nil, err
	}
	if len(p.made.Set.Objects) == 0 && len(before.inventory) > 0 {
		return nil, plan.ErrEmpty
	}
	for _, step := range []func(context.Context) error{p.inherit, p.plan, p.reconsider, p.awaitRollout, p.summarize} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// Planner compares with the cluster.
func (l *Looker) Planner() plan.Planner {
	return plan.Planner{Client: l.Cluster.Dynamic, Mapper: l.Cluster.Mapper, Hash: l.Store.Hash}
}

// Request is what is planned of an add-on, and done: the same, or what was reviewed is not
// what is applied.
func (l *Looker) Request(a *addons.Addon, render kept.Render, previous kept.Inventory, secrets [][]byte) plan.Request {
	return plan.Request{
		Addon: a.Name, Set: render.Set, Previous: previous, Secrets: secrets, Others: l.Neighbours.Of(a),
		Adopt: a.Spec.Adopt, Prune: a.Spec.Prune, Ignore: a.Spec.IgnoreDifferences,
		ReplaceAllowed: a.Spec.ReplacePolicy == addons.ReplaceOnApproval, After: lastSync(a),
		Chart: render.Release.Revision > 0, Applied: a.Status.Adopted && a.Status.AppliedHash == render.Content,
	}
}

// lastSync tells the last sync from those before it. Its time is of whole seconds.
func lastSync(a *addons.Addon) string {
	s := &a.Status
	if s.LastSynced == nil {
		return ""
	}
	last := s.LastSynced.UTC().Format(time.RFC3339) + " " + s.AppliedHash
	// An upgrade and its rollback can finish within the second of the sync before them.
	if n := len(s.Releases); s.Rollback != nil && n > 0 {
		last += fmt.Sprintf(" %d", s.Releases[n-1].Number)
	}
	return last
}

// Mask hides the secrets of a set, and others.
func Mask(set manifest.Set, secrets [][]byte) mask.Mask { return mask.ForSet(set, secrets) }
