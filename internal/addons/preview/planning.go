package preview

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/health"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/addons/window"
)

// planning holds the state of one call of Previewer.Preview, which compares an add-on with the cluster and plans a sync.
// That call runs these methods in order: `inherit`, `plan`, `reconsider`, `awaitRollout` and `summarize`.
type planning struct {
	*Previewer
	addon    *addons.Addon
	before   *stored
	rendered source.Rendered
	helm     helmRelease
	out      *Preview
	// hooksLost is true if the hooks that an unfinished install has run must run again.
	hooksLost bool
	// droppedValues is a message if the plan drops a generated value that may still be needed.
	droppedValues string
	// killedHooks has a finding for each running Job or Pod that a hook of the plan would replace.
	killedHooks []harmgate.Finding
	// live has the objects that the last plan has read.
	live map[manifest.ID]*unstructured.Unstructured
}

// placeDeferred resolves the namespaces of objects that were rendered and stored before their kind was served.
func (p *planning) placeDeferred() {
	set := p.rendered.Set
	if !slices.ContainsFunc(set.Objects, func(o manifest.Object) bool { return manifest.SkipsDryRun(o) }) {
		return
	}

	placed := manifest.Place(set, manifest.Placement{Namespace: p.addon.Spec.Namespace, Scope: p.Cluster.Scope()}).Set
	if !slices.EqualFunc(set.Objects, placed.Objects, func(a, b manifest.Object) bool { return a.ID() == b.ID() }) {
		p.rendered.Set = placed
		p.rendered.Known = -1
	}
}

// inherit prepares the adoption of a release that Helm itself installed. The release may have objects that the
// add-on does not render (p.helm.extra). These become the previous inventory, the list of objects that the add-on
// already owns, so that the plan can prune them.
func (p *planning) inherit(ctx context.Context) (err error) {
	if p.helm, err = p.helmRelease(ctx, p.addon, p.rendered.Render); err != nil || p.helm.extra == nil {
		return err
	}
	p.before.inventory, p.out.Inherited = p.helm.extra, p.helm.extra
	p.out.Previous, err = p.Store.InventoryDigest(p.addon.Name, p.helm.extra)
	return err
}

// plan plans the sync with the lifecycle that the Addon's status implies. A lifecycle is the kind of sync, such as
// Install, Upgrade or Rollback, and determines which Helm hooks run.
func (p *planning) plan(ctx context.Context) error {
	lifecycle := p.before.lifecycleFor(p.addon, p.rendered.Render)
	switch {
	case p.out.Rollback.Revision > 0:
		lifecycle = Rollback
	case p.helm.unfinished != "":
		lifecycle = Upgrade
	}
	if err := p.planAs(ctx, lifecycle); err != nil {
		return err
	}
	if again, err := p.follow(ctx, p.addon, &p.rendered, p.out.Plan); !again || err != nil {
		return err
	}
	return p.planAs(ctx, lifecycle)
}

// reconsider plans again if the live objects contradict the lifecycle that the status implies. For example, an
// install finds the add-on already running, an adoption finds nothing to adopt, or the namespace was deleted.
func (p *planning) reconsider(ctx context.Context) error {
	a, out := p.addon, p.out
	switch {
	case runsWithoutHistory(a, out):
		if out.Lifecycle == Install {
			if err := p.planAs(ctx, None); err != nil {
				return err
			}
		}
		adoptLabelled(out.Plan)
		return nil
	case adoptsNothing(a, out):
		return p.planAs(ctx, Install)
	case out.Lifecycle == Install:
		return p.runHooksAgainIfEmptied(ctx)
	case out.Lifecycle == Rollback:
		return nil
	}
	if lost, err := p.NamespaceLost(ctx, a, out.Plan, p.before.inventory); !lost || err != nil {
		return err
	}
	return p.planAs(ctx, Install)
}

// awaitRollout handles retired objects, whose prune an earlier sync postponed (see plan.PostponePrunes). If the plan has no
// other changes, it leaves the deletions that are due in the plan, and sets the lifecycle to Prune.
func (p *planning) awaitRollout(ctx context.Context) error {
	showUndecided(p.out.Plan)

	// The result of an apply may not have reached the inventory, so a resumed sync postpones the same prunes again. A plan
	// that skips an object retains them, because it would fail without any write.
	if p.resumesStoredPlan() && p.out.Plan.Err() == nil {
		if err := p.retireAgain(ctx); err != nil {
			return err
		}
	}

	ids := retired(p.before.inventory)
	if p.out.Lifecycle == None && prunesOnly(p.out.Plan, ids) {
		return p.pruneDue(ctx)
	}

	postpone(p.out.Plan, ids)
	markWaited(p.out.Plan, waited(p.before.inventory))

	return nil
}

// resumesStoredPlan reports whether a sync of the rendered content has begun to apply the stored plan. The sync that
// performs postponed prunes does not count.
func (p *planning) resumesStoredPlan() bool {
	s := p.addon.Status.Sync

	return s != nil && s.Hash == p.out.Render.Content && s.PlanHash == p.before.plan.Hash && s.Lifecycle != Prune
}

// summarize completes the result from the plan: the reasons to block it or require approval, the warnings, the
// inventory and the health.
func (p *planning) summarize(ctx context.Context) (err error) {
	p.recordUnaccepted()

	a, before, out := p.addon, p.before, p.out
	if out.RenderDigest, err = p.knownDigest(a, before, p.rendered); err != nil {
		return err
	}

	p.limitForcedJobs()

	secrets := Mask(p.rendered.Set, p.rendered.Secrets)
	out.Facts = factsOf(out.Plan, before.inventory, p.rendered, secrets)

	// The render of an unfinished install is not a running release.
	if a.Status.Adopted {
		out.ChangedValues = changedValues(before.applied, out.Render)
	}

	p.helm.report(out)
	out.describeRollback()
	missing, err := p.missingDependencies(ctx, a)
	if err != nil {
		return err
	}

	out.Warning = join(missing, out.Warning, health.UnmatchedChecks(a.Spec.HealthChecks, p.rendered.Set.Objects), window.Warning(a.Spec.Windows))
	if out.ToDo() {
		p.gate(secrets)
	} else if err := out.Plan.Err(); err != nil && (a.Status.Sync == nil || !a.Status.Sync.Applied) { // let an applied sync finish
		return err
	}
	out.PlanDigest = before.samePlan(out)

	return p.setInventory(ctx, secrets)
}

// describeRollback names the objects that a rollback skips, and describes a rejected revision that writes nothing.
func (pv *Preview) describeRollback() {
	if pv.Rollback.Revision > 0 {
		pv.Rollback.Unrestored = pv.Plan.Skipped()
	}

	if pv.Held {
		pv.Summary = cmp.Or(pv.Summary, "no object changes")
	}
}

// planAs plans the sync with the given lifecycle, and sets the render, lifecycle, hooks and plan in p.out.
func (p *planning) planAs(ctx context.Context, lifecycle string) (err error) {
	a, out := p.addon, p.out
	out.Render, out.Lifecycle = p.rendered.Render, lifecycle
	if out.Hooks, err = steps(a, p.rendered.Set, lifecycle); err != nil {
		return err
	}

	if lifecycle == Install {
		if err := p.skipSucceededHooks(ctx); err != nil {
			return err
		}
	}

	r := p.Request(a, p.rendered.Render, p.before.inventory, p.rendered.Secrets)

	// Publishing the plan of a new source clears status.rollback, which must not change the hash that the user then approves.
	if !out.Held && out.Rollback.Revision == 0 {
		r.After = lastSync(a, false)
	}

	planned := slices.Index(p.before.digests, p.before.plan.Render)
	r.Replans = planned >= 0 && p.before.renders[planned].Content == p.rendered.Content
	r.Before = p.before.applied.Set
	r.Interrupted = p.interruptedRenders(ctx)
	r.Applied = r.Applied && lifecycle != Upgrade && lifecycle != Rollback
	r.Set.Hooks = hooksFor(r.Set.Hooks, lifecycle, a.Spec.SkipHooks)
	// A chart may turn an ordinary object into a hook of the same name. List the hooks as skipped, so that the
	// plan does not prune such an object after the hook has replaced it.
	r.Set.Skipped = slices.Clone(r.Set.Skipped)
	for _, h := range r.Set.Hooks {
		r.Set.Skipped = append(r.Set.Skipped, h.ID())
	}

	r.Set.Hooks = slices.DeleteFunc(r.Set.Hooks, out.skips)

	switch lifecycle {
	case Rollback:
		r.Rollback = true
		r.RollbackRequested = !out.Rollback.Automatic
		r.After += rollbackSalt(&a.Status, out.Rollback)
	case Upgrade:
		r.Reverts = p.reverts(ctx)
	}

	p.live = map[manifest.ID]*unstructured.Unstructured{}
	r.Live = p.live

	out.Plan, err = p.Planner().Plan(ctx, r)
	if err != nil {
		return err
	}

	// The plan has one entry for each hook of the request.
	for i, h := range out.Plan.Hooks {
		out.Plan.Hooks[i].PostSync = slices.ContainsFunc(h.Events, func(e manifest.Event) bool { return p.rendered.Set.IsPostSync(r.Set.Hooks[i], e) })
	}

	return nil
}

// interruptedRenders returns plan.Request.Interrupted. An unreadable render has no objects.
func (p *planning) interruptedRenders(ctx context.Context) (sets []manifest.Set) {
	s := &p.addon.Status

	for _, render := range p.before.renders {
		if s.Sync != nil && (s.Sync.Writing || s.Sync.Applied) && s.Sync.Hash == render.Content {
			sets = append(sets, render.Set)
		}
	}

	for _, r := range slices.Backward(s.Releases) {
		if r.Outcome == addons.OutcomeSucceeded {
			break
		}

		if r.Render != "" {
			render, _ := p.Store.Render(ctx, p.addon.Name, storage.Digest(r.Render))
			sets = append(sets, render.Set)
		}
	}

	return sets
}

// rollbackSalt returns text to add to a rollback's plan hash. It keeps the approval of a normal sync, or of an
// earlier request that failed, from also approving this rollback.
func rollbackSalt(s *addons.AddonStatus, to addons.RollbackStatus) string {
	salt := fmt.Sprintf(" rollback to %d", to.Revision)

	// The sync that the request has stopped is recorded together with the plan, and must not change its hash.
	releases := slices.DeleteFunc(slices.Clone(s.Releases), func(r addons.ReleaseRecord) bool { return r.Outcome == addons.OutcomeStopped })
	if n := len(releases); n > 0 && !to.Automatic && releases[n-1].Outcome == addons.OutcomeFailed {
		salt += fmt.Sprintf(" after a failure at %d", cmp.Or(releases[n-1].At, &metav1.Time{}).Unix())
	}
	return salt
}
