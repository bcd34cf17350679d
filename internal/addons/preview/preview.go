package preview

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"helm.sh/helm/v3/pkg/release"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/cluster"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/temporal/outcome"
)

// Sources renders add-ons.
type Sources interface {
	// Render renders the add-on's source. `known` holds earlier renders. If one of them has the same inputs, Render
	// reuses it.
	Render(ctx context.Context, a *addons.Addon, known ...storage.Render) (source.Rendered, error)
	// Secrets returns the add-on's secret values, for masking. Missing ones are skipped.
	Secrets(ctx context.Context, a *addons.Addon) ([][]byte, error)
	// Follow updates a render with values from the changed live objects, and reports whether any differed.
	Follow(ctx context.Context, a *addons.Addon, k storage.Render, changed []manifest.ID) (storage.Render, bool, error)
	// Export converts an applied render to a Helm release record.
	Export(ctx context.Context, a *addons.Addon, applied storage.Render) (*release.Release, error)
	// Tests returns the test hooks of an applied render.
	Tests(ctx context.Context, a *addons.Addon, applied storage.Render) ([]manifest.Hook, error)
	// DescribeCommit and Repository read the history of the add-on's repository.
	DescribeCommit(ctx context.Context, a *addons.Addon, commit string) (git.Summary, error)
	Repository(ctx context.Context, a *addons.Addon) (*git.Repo, error)
}

// Previewer renders and plans add-ons and checks their health. It is safe for concurrent use.
type Previewer struct {
	Sources   Sources
	Cluster   *cluster.Cluster
	Store     storage.Store
	Directory *Directory
	Now       func() time.Time
	// Self is the running Fairlead, which an add-on may contain.
	Self plan.Installation

	// refreshes holds a refresh for each add-on's name.
	refreshes sync.Map
}

// Preview is the observed state of an add-on. Render and Hooks hold unmasked manifests, and so may contain
// secrets.
type Preview struct {
	Render storage.Render
	// Commit is the commit of source.git that was read. It can be newer than that of a reused Render.
	Commit string
	// RenderDigest identifies Render in the set store, which holds renders, plans and inventories in Secrets. It is
	// empty if Render is not stored yet.
	RenderDigest storage.Digest

	Plan *plan.Plan
	// PlanDigest is the digest of the previously stored plan, if Plan is equal to that plan. Otherwise it is empty.
	PlanDigest storage.Digest
	// Made is when the plan was computed.
	Made time.Time

	// Previous is the digest of the inventory that the plan is based on. An inventory lists the objects that the
	// add-on owns.
	Previous storage.Digest
	// Inherited is set only while adopting a Helm release. It lists the release's live objects that the add-on
	// does not render, and serves as the previous inventory.
	// The caller must store it, because Previous already holds its digest.
	Inherited storage.Inventory
	// Inventory is the inventory to store. While the sync has objects to apply, it lists both the previous
	// objects and the planned ones. Otherwise it lists exactly the objects that the add-on owns.
	Inventory storage.Inventory
	// InventoryDigest identifies Inventory, and may equal Previous. It is empty if the add-on has no inventory.
	InventoryDigest storage.Digest

	// Lifecycle is the kind of sync that is needed, such as Install or Upgrade. Hooks are the Helm hooks that this
	// sync runs.
	Lifecycle string
	Hooks     []Step
	// Health covers the applied objects. It is zero if nothing has been applied.
	Health addons.Health

	// Rollback is set during a rollback. Render is then a stored revision instead of the source's output.
	Rollback addons.RollbackStatus
	// Held is true if the source still has the revision that a rollback undid. That revision must not be applied
	// again automatically.
	Held bool
	// Definition is source.Rendered.Definition. During a requested rollback, it identifies the source that the
	// rollback holds back, and during an automatic one it is empty.
	Definition string
	// Risk explains why the plan needs approval even if spec.manualSync is false. Harmful is true if Plan.Findings are
	// among the reasons.
	Risk    string
	Harmful bool

	Facts
}

// ToDo reports whether a sync has work to do or is blocked.
func (pv *Preview) ToDo() bool {
	return pv.Writes > 0 || len(pv.Hooks) > 0 || pv.Blocked != "" || pv.Rollback.Revision > 0 || pv.Held
}

// Preview renders an add-on and plans its sync. During a rollback, it uses the stored render of the target revision
// instead of rendering the source.
func (pv *Previewer) Preview(ctx context.Context, a *addons.Addon) (*Preview, error) {
	out, err := pv.preview(ctx, a, pv.desired)

	// A kind may have appeared between the render and the plan.
	if errors.Is(err, plan.ErrNoNamespace) || errors.Is(err, plan.ErrExtraNamespace) {
		return pv.preview(ctx, a, pv.desired)
	}

	return out, err
}

// chooser returns the render that the cluster should match.
type chooser func(ctx context.Context, a *addons.Addon, before *stored, out *Preview) (source.Rendered, error)

func (pv *Previewer) preview(ctx context.Context, a *addons.Addon, choose chooser) (*Preview, error) {
	ctx = account.With(ctx, a)

	before, err := pv.stored(ctx, a)
	if err != nil {
		return nil, err
	}
	out := &Preview{Previous: before.inventoryDigest, Made: pv.Now()}
	p := &planning{Previewer: pv, addon: a, before: before, out: out}

	p.rendered, err = choose(ctx, a, before, out)
	if err != nil {
		return nil, err
	}

	p.placeDeferred()

	out.Commit = p.rendered.Commit
	if len(p.rendered.Set.Objects) == 0 && len(before.inventory) > 0 {
		return nil, p.failed(plan.ErrEmpty)
	}

	for _, step := range []func(context.Context) error{
		p.inherit, p.plan, p.reconsider, p.protectClaims, p.retainClaims, p.protectGenerated, p.dropRetainedKeys, p.awaitRollout, p.protectOverdueHooks, p.summarize,
	} {
		if err := step(ctx); err != nil {
			return nil, p.failed(err)
		}
	}
	return out, nil
}

// failed attributes an error of the planning to the rendered content, unless that is applied already.
func (p *planning) failed(err error) error {
	if p.rendered.Content == p.addon.Status.AppliedHash {
		return err
	}

	return &outcome.UnplannedError{Hash: p.rendered.Content, Revision: p.rendered.Revision, Err: err}
}

// Inputs renders an add-on as Preview does, but reads none of its objects. It returns a text that changes with the render
// and the stored sets, and the objects that Preview would compare.
func (pv *Previewer) Inputs(ctx context.Context, a *addons.Addon) (inputs string, objects []manifest.ID, err error) {
	ctx = account.With(ctx, a)

	before, err := pv.stored(ctx, a)
	if err != nil {
		return "", nil, err
	}

	rendered, err := pv.desired(ctx, a, before, &Preview{})
	if err != nil {
		return "", nil, err
	}

	digest, err := pv.Store.RenderDigest(a.Name, rendered.Render)
	for _, o := range rendered.Set.Objects {
		objects = append(objects, o.ID())
	}
	for _, o := range before.inventory {
		objects = append(objects, o.ID)
	}
	return fmt.Sprintln(digest, before.digests, rendered.Definition, rendered.Warning, rendered.Partial, rendered.Unread), objects, err
}

// Planner returns a planner for the cluster.
func (pv *Previewer) Planner() plan.Planner {
	return plan.Planner{Client: pv.Cluster.Dynamic, Mapper: pv.Cluster.Mapper, Hash: pv.Store.Hash, Self: pv.Self}
}

// Request builds the plan.Request for an add-on. Planning and applying must both use it, so that the reviewed
// plan is the one that is applied.
func (pv *Previewer) Request(a *addons.Addon, render storage.Render, previous storage.Inventory, secrets [][]byte) plan.Request {
	r := plan.Request{
		Addon: a.Name, Set: render.Set, Previous: previous, Secrets: secrets, Others: pv.Directory.Of(a), Wants: pv.Directory.Wants,
		Adopt: a.Spec.Adopt, ProtectFrom: a.Spec.ProtectFrom, Prune: a.Spec.Prune, Ignore: a.Spec.IgnoreDifferences,
		ReplaceAllowed: a.Spec.ReplacePolicy == addons.ReplaceOnApproval, After: lastSync(a, a.Status.Rollback != nil), RemoveKubectlFields: a.Spec.RemoveKubectlFields,
		Chart: render.Release.Revision > 0, Applied: a.Status.Adopted && a.Status.AppliedHash == render.Content,
		ReplaceOffered: a.Spec.ReplacePolicy == addons.ReplaceOnApproval, Needed: render.Needed(),
	}

	if waiting := a.Status.Plan; waiting != nil {
		r.Published = append(r.Published, waiting.Hash)
	}

	if sync := a.Status.Sync; sync != nil {
		r.Published = append(r.Published, sync.PlanHash)
		r.Resumed = sync.Hash == render.Content
	}

	return r
}

// lastSync returns a string that distinguishes the last sync from earlier ones. The string is part of the plan's
// hash, so that every sync invalidates earlier approvals. The sync's time alone is not enough, because it has a
// resolution of one second.
func lastSync(a *addons.Addon, rolledBack bool) string {
	s := &a.Status
	if s.LastSynced == nil {
		return ""
	}
	last := s.LastSynced.UTC().Format(time.RFC3339) + " " + s.AppliedHash
	// After a rollback, add the revision number. A quick upgrade and rollback can leave both the time and the hash
	// as they were before the upgrade.
	if n := len(s.Releases); rolledBack && n > 0 {
		last += fmt.Sprintf(" %d", s.Releases[n-1].Number)
	}
	return last
}

// Mask returns a mask that hides the secret values found in the rendered manifests, and also those in `secrets`.
func Mask(set manifest.Set, secrets [][]byte) mask.Mask { return mask.ForSet(set, secrets) }
