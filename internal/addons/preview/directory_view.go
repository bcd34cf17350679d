package preview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/pkg/kube/unreadable"
	"example.com/fairlead/internal/pkg/text"
)

const (
	// maxDirectoryReason bounds an error quoted in a note, in bytes.
	maxDirectoryReason = 256
	// renderBudget is the total time that one plan or sync may spend rendering other add-ons.
	renderBudget = 10 * time.Second
	// parallelRenders is the number of concurrent renders.
	parallelRenders = 16
	// maxPostponement is how long deletions wait for an add-on that cannot be rendered. See
	// view.worthWaitingFor.
	maxPostponement = time.Hour
)

// Of returns the plan.Others for planning a. It caches what it reads, so use it for one plan or sync only.
func (d *Directory) Of(a *addons.Addon) plan.Others {
	return &view{d: d, a: a, rendered: map[renderKey]desiredObjects{}, budgetLeft: renderBudget}
}

// view implements plan.Others for one plan or sync of the add-on a. In this file, b is one of the other
// add-ons.
type view struct {
	d *Directory
	a *addons.Addon

	mu       sync.Mutex
	rendered map[renderKey]desiredObjects
	liveList *addons.AddonList
	// users are the add-ons whose uninstall needs a. It is nil until they are known.
	users []*addons.Addon
	// budgetLeft is the remaining render budget.
	budgetLeft time.Duration
}

// renderKey identifies one generation of an add-on.
type renderKey struct {
	name       string
	generation int64
}

func renderKeyOf(b *addons.Addon) renderKey { return renderKey{b.Name, b.Generation} }

// desiredObjects holds the objects that an add-on renders. renderErr is set if the render failed and deletions
// should wait for that add-on (see view.worthWaitingFor). The objects may then be incomplete.
type desiredObjects struct {
	has       map[manifest.ID]bool
	renderErr error
	// overdue is true if the render failed, and that wait is over.
	overdue bool
}

// Holds implements plan.Others. It reports whether the add-on named in an object's label still owns the object.
// It looks for the object in that add-on's last applied render and in its pending plan.
//
// If the add-on has no applied render, Holds assumes that it still owns the object. The stored render may have
// been lost, or the Addon may have been recreated and not synced yet.
func (v *view) Holds(ctx context.Context, addon string, id manifest.ID, uid types.UID) (plan.Hold, error) {
	other, err := v.d.get(ctx, addon)
	if err != nil {
		return plan.Held, err
	}
	if other == nil {
		return plan.Left, nil
	}
	planned, pending, err := v.d.planned(ctx, other)
	if err != nil {
		return plan.Held, err
	}
	applied, ok, err := v.d.applied(ctx, other)
	switch {
	case err != nil:
		return plan.Held, err
	case planned.shares[id], applied.shares[id]:
		return plan.HandedOver, nil
	case planned.bundles[id], applied.bundles[id]:
		return plan.Bundled, nil
	case !ok, unreadable.Is(other), planned.owns[id], applied.owns[id] && (!pending || !releasesObjects(other)):
		return plan.Held, nil
	}
	inventory, _, err := v.d.inventory(ctx, other)
	switch {
	case err != nil:
		return plan.Held, err
	case inventory.uids[id] == uid:
		return plan.HandedOver, nil
	}
	return plan.Left, nil
}

// releasesObjects reports whether the add-on's pending plan will be applied without approval. Other add-ons may
// take over the objects that such a plan drops, even before it is applied. This prevents a deadlock when two
// add-ons swap objects: each would wait for the other to apply its plan first.
func releasesObjects(a *addons.Addon) bool {
	if a.Spec.ManualSync || a.Suspended() || !a.DeletionTimestamp.IsZero() || a.Status.ObservedGeneration != a.Generation {
		return false
	}
	switch a.Status.Phase {
	case addons.PhaseBlocked, addons.PhaseSyncing, addons.PhaseError:
		return true
	}
	return false
}

// Takes implements plan.Others. It reports whether another add-on takes over an object that this add-on would
// delete. It looks for the object in the other add-ons' pending plans. If an add-on's source may have changed
// since its last reconcile, Takes renders that add-on instead. An object that moves between two add-ons is
// therefore not pruned, whichever add-on syncs first. A prune also waits for the uninstalls that may need the object.
func (v *view) Takes(ctx context.Context, id manifest.ID) (plan.Taking, error) {
	taking, err := v.taker(ctx, id)
	if err != nil || taking.Note != "" || v.a.DeletionTimestamp != nil {
		return taking, err
	}

	needed, err := v.neededByUninstall(ctx, id)

	return cmp.Or(needed, taking), err
}

func (v *view) taker(ctx context.Context, id manifest.ID) (plan.Taking, error) {
	all, err := v.all(ctx)
	if err != nil {
		return plan.Taking{}, err
	}
	var toRender []*addons.Addon
	for i := range all {
		b := &all[i]
		if b.Name == v.a.Name || !b.DeletionTimestamp.IsZero() {
			continue
		}
		readPlan := v.trustedPlan
		mayClaim := v.mayClaim(b, id)
		if !mayClaim {
			readPlan = v.d.planned
		}
		planned, trusted, err := readPlan(ctx, b)
		switch {
		case err != nil:
			return plan.Taking{}, err
		case !trusted && mayClaim:
			toRender = append(toRender, b)
		case planned.owns[id]:
			return takenBy(b), nil
		}
	}
	return v.findTaker(ctx, toRender, id)
}

// mayClaim reports whether b's source alone can stop the deletion of an object. A confined add-on must not hold up
// the pruning of others by naming their objects, or by failing to render. Outside the namespace of its
// ServiceAccount it therefore needs a plan, whose dry run has proved that it may write the object.
func (v *view) mayClaim(b *addons.Addon, id manifest.ID) bool {
	ref := b.Spec.ServiceAccountRef
	return account.Covers(ref, v.a.Spec.ServiceAccountRef) || id.Namespace == ref.Namespace
}

func takenBy(b *addons.Addon) plan.Taking {
	return plan.Taking{Note: fmt.Sprintf("the add-on %s takes it over", b.Name)}
}

// findTaker renders the given add-ons and reports which of them renders the object. If none does but a render
// failed for an add-on that changed together with v.a, the result has Doubt set.
func (v *view) findTaker(ctx context.Context, all []*addons.Addon, id manifest.ID) (plan.Taking, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if err := v.render(ctx, all); err != nil {
		return plan.Taking{}, err
	}
	postponed, err := v.postponed(ctx, id)
	if err != nil {
		return plan.Taking{}, err
	}

	doubt, a := unappliedDefinitions(v.a), v.withEditTimes()

	waited, err := v.hasWaited(ctx, a, id, postponed)
	if err != nil {
		return plan.Taking{}, err
	}

	for _, b := range all {
		objects := v.rendered[renderKeyOf(b)]
		if objects.has[id] {
			return takenBy(b), nil
		}
		if !postponed && !changedTogether(a, b) {
			continue
		}

		if objects.overdue && waited {
			doubt.Overdue = fmt.Sprintf("the add-on %s may take it over, and still cannot be rendered: fix, suspend or delete that add-on, or approve", b.Name)
		}

		if errors.Is(objects.renderErr, context.DeadlineExceeded) {
			note := fmt.Sprintf("waiting for add-on %s to render, in case it takes over the object", b.Name)
			if !doubt.Doubt {
				doubt = plan.Taking{Doubt: true, Slow: true, Note: note}
			}
		} else if objects.renderErr != nil {
			doubt.Doubt, doubt.Slow = true, false
			doubt.Note = fmt.Sprintf("the add-on %s may take it over, and cannot be rendered (fix, suspend or delete that add-on): %s",
				b.Name, text.Head(objects.renderErr.Error(), maxDirectoryReason, "…"))
		}
	}
	return doubt, nil
}

// withEditTimes returns v.a with its managedFields, which it lacks if it comes from the cache. The caller must have
// called v.all.
func (v *view) withEditTimes() *addons.Addon {
	a := *v.a
	if i := slices.IndexFunc(v.liveList.Items, func(b addons.Addon) bool { return b.UID == a.UID && renderKeyOf(&b) == renderKeyOf(&a) }); i >= 0 {
		a.ManagedFields = v.liveList.Items[i].ManagedFields
	}
	return &a
}

// all returns the Addons from two sources, so an Addon usually appears twice:
//   - First from the API server, because a stale cache could cause a wrong deletion. This list is slow to read,
//     so it is read only once per view.
//   - Then from the cache, which may show later changes.
func (v *view) all(ctx context.Context) ([]addons.Addon, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.liveList == nil {
		list := &addons.AddonList{}
		if err := v.d.Live.List(ctx, list); err != nil {
			return nil, fmt.Errorf("list Addons: %w", err)
		}
		v.liveList = list
	}
	cached, err := v.d.all(ctx)
	return slices.Concat(v.liveList.Items, cached), err
}

// trustedPlan summarizes b's pending plan. The summary is empty if b has no pending plan.
//
// If ok is false, the caller must render b instead. That happens if the stored plan is lost, or if b's status is
// out of date. It also happens if both add-ons follow one git branch, because b may not have seen the latest
// commit yet.
func (v *view) trustedPlan(ctx context.Context, b *addons.Addon) (planned setSummary, ok bool, err error) {
	if !statusCurrent(b) || sameBranch(v.a, b) {
		return setSummary{}, false, nil
	}
	planned, ok, err = v.d.planned(ctx, b)
	return planned, ok || !hasPendingPlan(b), err
}

// render renders the given add-ons into v.rendered, except those that are there already. Each gets a share of
// the time budget, so that one unresponsive repository cannot use it up. The caller must hold v.mu.
func (v *view) render(ctx context.Context, all []*addons.Addon) error {
	missing := map[renderKey]*addons.Addon{}
	for _, b := range all {
		key := renderKeyOf(b)
		// An Addon may be listed twice (see view.all). Use the first copy, which was read from the API server and
		// has the latest edits.
		if _, known := v.rendered[key]; !known && missing[key] == nil {
			missing[key] = b
		}
	}
	share := v.budgetLeft / time.Duration(1+len(missing)/parallelRenders)
	began := time.Now()
	results := map[renderKey]*desiredObjects{}
	var group errgroup.Group
	group.SetLimit(parallelRenders)
	for key, b := range missing {
		objects := &desiredObjects{}
		results[key] = objects
		group.Go(func() (err error) {
			*objects, err = v.desired(ctx, b, share)
			return err
		})
	}
	err := group.Wait()
	v.budgetLeft -= time.Since(began)
	if err != nil {
		return err
	}
	for key, objects := range results {
		v.rendered[key] = *objects
	}
	return nil
}

// desired renders b, unless it is unchanged since its last render. If that fails or times out, it falls back to b's
// pending plan, if there is one.
func (v *view) desired(ctx context.Context, b *addons.Addon, within time.Duration) (desiredObjects, error) {
	if v.d.Sources == nil {
		planned, _, err := v.d.planned(ctx, b)
		return desiredObjects{has: planned.owns}, err
	}
	bounded, cancel := context.WithTimeout(ctx, within)
	defer cancel()

	var r source.Rendered

	renderErr := unreadable.Err(b)
	if renderErr == nil {
		if owned, ok := v.d.Sources.OwnedIfUnchanged(bounded, b.DeepCopy()); ok {
			return desiredObjects{has: owned}, nil
		}

		r, renderErr = v.d.Sources.RenderUnmarked(account.With(bounded, b), b.DeepCopy()) // b may belong to the cache
	}

	overdue := false

	switch {
	case ctx.Err() != nil:
		return desiredObjects{}, ctx.Err()
	case renderErr == nil:
		return desiredObjects{has: summarizeSet(r.Set).owns}, nil
	case b.Suspended():
		renderErr = nil
	case !v.worthWaitingFor(b):
		renderErr = nil
		overdue = v.a.DeletionTimestamp == nil
	case bounded.Err() != nil:
		renderErr = bounded.Err()
	}
	planned, _, err := v.d.planned(ctx, b)

	return desiredObjects{has: planned.owns, renderErr: renderErr, overdue: overdue}, err
}

// worthWaitingFor reports whether v.a should postpone its deletions while b cannot be rendered. The risk is that
// a recent change moved one of v.a's objects to b. If they changed together, a prune waits while any of these is true:
//   - b's last edit has not been reconciled yet.
//   - b was edited less than maxPostponement ago.
//   - b follows the same git branch as v.a, and is ready or has been unready for less than maxPostponement.
//
// If v.a is being uninstalled, it waits only until b has been reconciled, and for at most maxPostponement.
func (v *view) worthWaitingFor(b *addons.Addon) bool {
	deleted := v.a.DeletionTimestamp
	switch {
	case deleted != nil:
		reconciled := b.Status.Phase != "" && b.Status.ObservedGeneration == b.Generation
		return !reconciled && time.Since(deleted.Time) < maxPostponement
	case !observed(b), time.Since(lastChange(b)) < maxPostponement:
		return true
	}
	return sameBranch(v.a, b) && time.Since(notReadySince(b)) < maxPostponement
}

// lastEdit returns the time of the last edit of b.
func lastEdit(b *addons.Addon) time.Time {
	at := b.CreationTimestamp.Time
	for _, e := range b.ManagedFields {
		if e.Subresource == "" && e.Time != nil && e.Time.After(at) {
			at = e.Time.Time
		}
	}
	return at
}

// notReadySince returns when b stopped being ready, or now if it is ready.
func notReadySince(b *addons.Addon) time.Time {
	ready := meta.FindStatusCondition(b.Status.Conditions, addons.ConditionReady)
	if ready == nil || ready.Status == metav1.ConditionTrue {
		return time.Now()
	}
	return ready.LastTransitionTime.Time
}

// observed reports whether b was reconciled since its last edit, successfully or not.
func observed(b *addons.Addon) bool {
	s := b.Status
	return s.Phase != "" && s.ObservedGeneration == b.Generation && (s.Phase != addons.PhasePending || s.Adopted)
}

// statusCurrent reports whether b's status reflects its source. The plan of a failed or suspended
// add-on may be outdated.
func statusCurrent(b *addons.Addon) bool {
	return observed(b) && b.Status.Phase != addons.PhaseError && b.Status.Phase != addons.PhaseSuspended && !b.Suspended()
}

func hasPendingPlan(b *addons.Addon) bool { return b.Status.Sets != nil && b.Status.Sets.Plan != "" }
