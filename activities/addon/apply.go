package addon

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon/apply"
	"example.com/fairlead/activities/addon/health"
	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/look"
	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/mask"
	"example.com/fairlead/activities/addon/plan"
	"example.com/fairlead/activities/addon/setstore"
	"example.com/fairlead/activities/outcome"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// Apply applies one part of a plan: the early objects (CRDs and the Namespace), the remaining ones, or all of
// them. After the last part it prunes, stores the inventory and checks health. It is idempotent: objects that
// an earlier attempt wrote count as done.
func (a *Activities) Apply(ctx context.Context, in wire.AddonApplyInput) (wire.AddonApplied, error) {
	report, stop := startHeartbeat(ctx)
	defer stop()
	w, err := a.loadPlan(ctx, in)
	if err != nil {
		return wire.AddonApplied{}, err
	}
	objects, before := w.part(in.Part)
	applier := &apply.Applier{Planner: a.Look.Planner(), Progress: report}
	done, err := applier.Apply(ctx, w.request, &w.Plan.Plan, objects)
	out := wire.AddonApplied{Written: countWritten(done), Defined: w.changesCRDs(objects)}
	out.Replan = slices.ContainsFunc(done, func(d apply.Done) bool { return d.Warns })
	if out.Defined {
		a.Look.Cluster.Refresh()
	}
	if err == nil && in.Part != wire.PartEarly {
		err = a.prune(ctx, applier, w)
	}
	switch {
	case err != nil:
		e := failureOf(err, w.secrets, attempt(ctx))
		out.Moved, out.Failed = e.moved, e.failed
		return out, e.retry
	case in.Part == wire.PartEarly:
		return out, nil
	}
	out.Deleted = w.Counts.Prune
	return out, a.finishApply(ctx, w, done, before, &out)
}

// prune deletes the objects that the plan prunes. It postpones the deletion of ConfigMaps and Secrets that pods
// of the previous render may still use; see look.Retire.
func (a *Activities) prune(ctx context.Context, applier *apply.Applier, w *loadedPlan) error {
	if sets := w.addon.Status.Sets; w.Counts.Prune > 0 && sets != nil && w.addon.Status.Sync.Lifecycle != wire.LifecyclePrune {
		previous, err := a.Store.Render(ctx, w.addon.Name, setstore.Digest(sets.Render))
		if err != nil && !setstore.IsLost(err) {
			return err
		}
		look.Retire(&w.Plan.Plan, previous.Set)
	}
	return applier.Prune(ctx, w.request, &w.Plan.Plan)
}

// loadedPlan is a stored plan together with the inputs needed to apply it.
type loadedPlan struct {
	kept.Plan

	addon   *addons.Addon
	set     manifest.Set
	request plan.Request
	secrets mask.Mask
}

func (a *Activities) loadPlan(ctx context.Context, in wire.AddonApplyInput) (*loadedPlan, error) {
	o, err := a.getActive(ctx, in.Addon)
	if err != nil {
		return nil, err
	}
	w := &loadedPlan{addon: o}
	if w.Plan, err = a.Store.Plan(ctx, o.Name, setstore.Digest(in.Plan)); err != nil {
		return nil, classifyLost(err)
	}
	if err := checkCurrentPlan(o, w.Hash); err != nil {
		return nil, err
	}
	render, err := a.Store.Render(ctx, o.Name, w.Render)
	if err != nil {
		return nil, classifyLost(err)
	}
	previous, err := a.Look.Inventory(ctx, o.Name, w.Previous)
	if err != nil {
		return nil, classify(err)
	}
	secrets, err := a.Look.Sources.Secrets(ctx, o)
	if err != nil {
		return nil, err
	}
	w.set = render.Set
	w.secrets = look.Mask(w.set, secrets)
	w.request = a.Look.Request(o, render, previous, secrets)
	w.request.ReplaceAllowed = w.request.ReplaceAllowed && in.Approved
	return w, nil
}

// checkCurrentPlan returns an error unless hash equals status.sync.planHash, the plan of the sync in progress.
// The hashes differ if the status was edited, or if the workflow was reset to a step of an earlier sync, whose
// approval has already been used.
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
	if setstore.IsLost(err) {
		return fmt.Errorf("%w: %w", outcome.ErrLost, err)
	}
	return err
}

// part returns the objects to apply in the given part of a sync, and those that the preceding part has applied.
// The early part consists of the CRDs from the chart's crds folder and the add-on's Namespace.
func (w *loadedPlan) part(which string) (objects, before []manifest.Object) {
	if which == wire.PartAll {
		return w.set.Objects, nil
	}
	var early, rest []manifest.Object
	for _, o := range w.set.Objects {
		ownNamespace := o.GroupVersionKind().GroupKind() == (schema.GroupKind{Kind: "Namespace"}) && o.GetName() == w.addon.Spec.Namespace
		if o.CRD || ownNamespace {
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
func (w *loadedPlan) changesCRDs(objects []manifest.Object) bool {
	changes := map[manifest.ID]bool{}
	for _, item := range w.Items {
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
func (a *Activities) finishApply(ctx context.Context, w *loadedPlan, done []apply.Done, before []manifest.Object, out *wire.AddonApplied) error {
	uids := map[manifest.ID]types.UID{}
	for _, d := range done {
		uids[d.ID] = d.UID
	}
	for _, o := range before {
		uid, err := a.liveUID(ctx, o)
		if err != nil {
			return safeError(w.secrets, err)
		}
		uids[o.ID()] = uid
	}
	inventory := look.After(&w.Plan.Plan, uids)
	d, err := a.Store.PutInventory(ctx, w.addon.Name, inventory)
	if err != nil {
		return err
	}
	state, err := a.Look.Health(ctx, w.needingHealthCheck(inventory), w.secrets)
	if err != nil {
		return err
	}
	out.Inventory, out.Health, out.Retired = string(d), healthOf(state), look.HasRetired(inventory)
	return nil
}

// needingHealthCheck returns the inventory without the objects that are known to be healthy: those that the
// plan has just created and whose kind has no status.
func (w *loadedPlan) needingHealthCheck(inventory kept.Inventory) kept.Inventory {
	healthy := map[manifest.ID]bool{}
	for _, i := range w.Items {
		healthy[i.ID] = i.Action == plan.Create && health.Static(i.ID.GroupKind)
	}
	return slices.DeleteFunc(slices.Clone(inventory), func(o plan.Owned) bool { return healthy[o.ID] })
}

// liveUID returns the UID of an object that an earlier part applied, or "" if it no longer exists.
func (a *Activities) liveUID(ctx context.Context, o manifest.Object) (types.UID, error) {
	live := &metav1.PartialObjectMetadata{}
	live.SetGroupVersionKind(o.GroupVersionKind())
	err := a.Look.Cluster.Client.Get(ctx, client.ObjectKeyFromObject(o), live)
	if err != nil && !apierrors.IsNotFound(err) {
		return "", fmt.Errorf("read %s: %w", o.ID(), err)
	}
	return live.GetUID(), nil
}
