package addon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/apply"
	"example.com/fairlead/internal/addons/health"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/preview"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

// Apply applies one part of a plan: the early objects (CRDs and the Namespace), the remaining ones, or all of
// them. After the last part it prunes, stores the inventory and checks health. It is idempotent: objects that
// an earlier attempt wrote count as done.
func (a *Activities) Apply(ctx context.Context, in wire.AddonApplyInput) (wire.AddonApplied, error) {
	report, stop := startHeartbeat(ctx)
	defer stop()
	p, err := a.loadPlan(ctx, in)
	if err != nil {
		return wire.AddonApplied{}, err
	}

	ctx = account.With(ctx, p.addon)
	a.storeLogsBeforeApply(ctx, p.addon, in.Part)

	objects, before := p.part(in.Part)
	applier := &apply.Applier{Planner: a.Previewer.Planner(), Progress: report, Installs: p.addon.Status.Sync.Lifecycle == wire.LifecycleInstall}
	applier.Created = &manifest.CreatedObjects{}
	applier.RecordJob = a.jobRecorder(p.addon)

	// A failure rolls such an upgrade back, so a generated kind gets as much time as the upgrade's health does.
	if p.addon.Status.Sync.Lifecycle == wire.LifecycleUpgrade {
		applier.ServedWithin = p.addon.Spec.RollbackAfter()
	}

	// An object that the chart looks up may hold a rotated password by now, which only a new plan preserves.
	if in.OverwritesDrift {
		applier.OverwritesDrift = func(id manifest.ID) bool { return !source.LookedUp(p.render, id) }
	}

	out := wire.AddonApplied{Defined: p.changesCRDs(objects)}
	done, err := a.execute(ctx, applier, p, objects, in.Part)
	// On the way back to an earlier release, an object that fails must not keep the others at the bad one.
	for err != nil && goesBack(&p.addon.Status) {
		f := failureOf(err, p.secrets, attempt(ctx))
		if f.failed == "" || f.moved != "" || !p.skipFailed(err) {
			break
		}
		out.Refused = safeText(p.secrets, strings.TrimPrefix(out.Refused+"; "+f.failed, "; "))
		done, err = a.execute(ctx, applier, p, objects, in.Part)
	}
	out.Written, out.Unrestored = countWritten(done), p.Skipped()

	out.Replan = out.Refused != "" || slices.ContainsFunc(done, func(d apply.Done) bool { return d.Warns }) ||
		slices.ContainsFunc(p.Items, outdatesWarning)
	switch {
	case err != nil:
		f := failureOf(err, p.secrets, attempt(ctx))
		out.Moved, out.Failed = f.moved, f.failed
		out.Missing = missingOf(p.addon, err)

		return out, f.retry
	case in.Part == wire.PartEarly:
		return out, nil
	}

	// A hold does not stop a running sync. So a rollback whose post hook must wait is planned again, and is held then.
	out.Moved, err = a.Previewer.AwaitedHook(ctx, p.addon, true)
	if out.Moved != "" || err != nil {
		return out, err
	}

	out.Deleted = p.Counts.Prune

	return out, a.finishApply(ctx, p, done, before, applier.Created, &out)
}

// outdatesWarning reports whether a prune may add a warning that the preview lacks, or end one that it has.
func outdatesWarning(item plan.Item) bool {
	return item.Undecided || (item.Action == plan.Prune && item.Warning != "")
}

// execute writes the given objects of the plan, and prunes unless they are the early part.
func (a *Activities) execute(ctx context.Context, applier *apply.Applier, p *loadedPlan, objects []manifest.Object, part string) ([]apply.Done, error) {
	done, err := applier.Apply(ctx, p.request, &p.Plan.Plan, objects)
	if p.changesCRDs(objects) {
		a.Previewer.Cluster.Refresh()
	}
	if err == nil && part != wire.PartEarly {
		err = a.prune(ctx, applier, p)
	}
	return done, err
}

// prune deletes the objects that the plan prunes, except those that old pods or another add-on may need. Those are
// deleted later, by a separate sync with the lifecycle LifecyclePrune.
func (a *Activities) prune(ctx context.Context, applier *apply.Applier, p *loadedPlan) error {
	// Turning spec.prune off withdraws the approval, so the recheck retains the objects without retiring them.
	approved := plan.SelectObjects(&p.Plan.Plan, func(item plan.Item) bool { return item.Action == plan.Prune && p.request.Prune })

	if len(approved) > 0 && p.addon.Status.Sets != nil && p.addon.Status.Sync.Lifecycle != wire.LifecyclePrune {
		previous, err := a.Store.SetsOf(p.addon).Render(ctx)
		if err != nil && !storage.IsLost(err) {
			return err
		}
		preview.Retire(&p.Plan.Plan, previous.Set)
	}

	// Each further round has fewer prunes.
	for {
		if err := plan.PostponeNeededPrunes(ctx, a.Pods(), &p.Plan.Plan, approved); err != nil {
			return err
		}

		err := applier.Prune(ctx, p.request, &p.Plan.Plan)
		if moved, ok := errors.AsType[*apply.MovedError](err); !ok || !plan.RetainRechecked(&p.Plan.Plan, moved.Items) {
			return err
		}
	}
}

// Pods returns a reader of pods that acts as the add-on's service account.
func (a *Activities) Pods() plan.PodReader {
	return plan.PodReader{Client: a.Previewer.Cluster.Dynamic, Metadata: a.Previewer.Metadata}
}

// loadedPlan is a stored plan together with the inputs needed to apply it.
type loadedPlan struct {
	storage.Plan

	addon   *addons.Addon
	render  storage.Render
	request plan.Request
	secrets mask.Mask
	// refused lists the objects that skipFailed has taken out of the plan.
	refused []manifest.ID
}

func (a *Activities) loadPlan(ctx context.Context, in wire.AddonApplyInput) (*loadedPlan, error) {
	o, err := a.getActive(ctx, in.Addon)
	if err == nil {
		err = a.refuseIfFrozen(ctx, o)
	}
	if err != nil {
		return nil, err
	}
	p := &loadedPlan{addon: o}
	sets := a.Store.SetsOf(o).WithPlan(in.Plan)

	p.Plan, err = sets.Plan(ctx)
	if err != nil {
		return nil, classifyLost(err)
	}
	if err := checkCurrentPlan(o, p.Hash); err != nil {
		return nil, err
	}

	render, err := sets.InputsOf(p.Plan).Render(ctx)
	if err != nil {
		return nil, classifyLost(err)
	}

	previous, err := previousInventory(ctx, sets, p.Plan)
	if err != nil {
		return nil, classify(err)
	}

	secrets, err := a.Previewer.Sources.Secrets(ctx, o)
	if err != nil {
		return nil, err
	}
	p.render = render
	p.secrets = preview.Mask(render.Set, secrets)
	p.request = a.Previewer.Request(o, render, previous, secrets)
	p.request.ReplaceAllowed = p.request.ReplaceAllowed && in.Approved
	return p, nil
}

// checkCurrentPlan returns an error unless hash identifies the plan of the sync in progress. This keeps an earlier
// sync's plan, whose approval is already used, from being applied again. That could happen if someone edited the
// status or reset the Temporal workflow.
func checkCurrentPlan(o *addons.Addon, hash string) error {
	switch s := o.Status.Sync; {
	case s == nil:
		return fmt.Errorf("%w: no sync of Addon %s is in progress", outcome.ErrSuperseded, o.Name)
	case s.PlanHash != hash:
		return fmt.Errorf("%w: Addon %s is syncing plan %s, but status.sets has plan %s", outcome.ErrLost, o.Name, s.PlanHash, hash)
	}
	return nil
}

// classifyLost marks the error for a missing plan or render as outcome.ErrLost, so that the workflow plans
// again.
func classifyLost(err error) error {
	if storage.IsLost(err) {
		return fmt.Errorf("%w: %w", outcome.ErrLost, err)
	}
	return err
}

// part returns the objects to apply in the given part of a sync. A sync applies its objects either all at once or
// in two parts. The early part consists of the add-on's Namespace, the CRDs from the chart's crds folder, and the
// objects that accompany a PreSync Job. The second part is everything else. For the second part, the result `before`
// holds the early objects, which have already been applied.
func (p *loadedPlan) part(which string) (objects, before []manifest.Object) {
	if which == wire.PartAll {
		return p.render.Set.Objects, nil
	}
	var early, rest []manifest.Object
	for _, o := range p.render.Set.Objects {
		ownNamespace := o.GroupVersionKind().GroupKind() == (schema.GroupKind{Kind: "Namespace"}) && o.GetName() == p.addon.Spec.Namespace
		if o.CRD || ownNamespace || p.render.Set.PrecedesHooks(o) {
			early = append(early, o)
		} else {
			rest = append(rest, o)
		}
	}
	if which == wire.PartEarly {
		return early, nil
	}
	return rest, early
}

// changesCRDs reports whether the plan changes a CRD among objects. It consults the plan instead of this
// attempt's writes, because an earlier attempt may have written the CRD.
func (p *loadedPlan) changesCRDs(objects []manifest.Object) bool {
	changes := map[manifest.ID]bool{}
	for _, item := range p.Items {
		changes[item.ID] = item.Action != plan.Unchanged
	}
	for _, o := range objects {
		if manifest.IsDefinition(o.GroupVersionKind().GroupKind()) && changes[o.ID()] {
			return true
		}
	}
	return false
}

func countWritten(done []apply.Done) int {
	n := 0
	for _, d := range done {
		if d.Written {
			n++
		}
	}
	return n
}

// finishApply stores the inventory of a fully applied plan and checks the health of its objects.
func (a *Activities) finishApply(ctx context.Context, p *loadedPlan, done []apply.Done, before []manifest.Object, fresh *manifest.CreatedObjects, out *wire.AddonApplied) error {
	uids := map[manifest.ID]types.UID{}
	for _, d := range done {
		uids[d.ID] = d.UID
	}
	for _, o := range before {
		uid, err := a.liveUID(ctx, o)
		if err != nil {
			return safeError(p.secrets, err)
		}
		uids[o.ID()] = uid
	}
	inventory := health.RecordChanges(preview.InventoryAfter(&p.Plan.Plan, uids), p.request.Previous, &p.Plan.Plan, p.addon.Status.Sync.Hash, a.Now())
	a.recordSkipped(ctx, p, inventory)

	// Most upgrades change no object's identity, and so need no new inventory.
	d, err := a.Store.InventoryDigest(p.addon.Name, inventory)
	if err == nil && d != p.Previous {
		d, err = a.Store.PutInventory(ctx, p.addon.Name, inventory)
	}

	if err != nil {
		return err
	}

	state, err := a.Previewer.Health(ctx, p.needingHealthCheck(inventory), p.secrets, health.Options{Created: fresh})
	if err != nil {
		return err
	}

	a.rememberHealth(HealthKeyOf(p.addon, inventory, HealthOf(state), fresh.Version))
	out.Inventory = string(d)
	out.Health = HealthOf(state)
	out.Retired = preview.HasRetired(inventory)
	return nil
}

// needingHealthCheck returns the inventory without the objects that are known to be healthy: those that the
// plan has just created and whose kind has no status.
func (p *loadedPlan) needingHealthCheck(inventory storage.Inventory) storage.Inventory {
	healthy := map[manifest.ID]bool{}
	for _, i := range p.Items {
		healthy[i.ID] = i.Action == plan.Create && health.Static(i.ID.GroupKind) && len(p.addon.Spec.HealthChecks) == 0
	}
	return slices.DeleteFunc(slices.Clone(inventory), func(o plan.Owned) bool { return healthy[o.ID] })
}

// liveUID returns the UID of an object that an earlier part applied, or "" if it no longer exists.
func (a *Activities) liveUID(ctx context.Context, o manifest.Object) (types.UID, error) {
	live := &metav1.PartialObjectMetadata{}
	live.SetGroupVersionKind(o.GroupVersionKind())

	err := a.Previewer.Cluster.Client.Get(ctx, client.ObjectKeyFromObject(o), live)
	if err != nil && !apierrors.IsNotFound(err) {
		return "", fmt.Errorf("read %s: %w", o.ID(), err)
	}
	return live.GetUID(), nil
}
