package addon

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/addons/workload"
)

// This file maintains status.unrun. A release can be healthy although no pod has its changes.

// recordUnrun sets next.Unrun. When a render first becomes healthy, it adds the changed inputs that no pod runs.
func (a *Activities) recordUnrun(ctx context.Context, o *addons.Addon, next *addons.AddonStatus) error {
	next.Unrun = slices.Clone(o.Status.Unrun)
	previous, _ := o.Status.FindRelease(o.Status.LastHealthy())

	current := next.CurrentRelease()
	if current == nil || !current.Healthy || current.Render == previous.Render {
		return nil
	}

	objects, err := a.objectsOf(ctx, o, current.Render)
	objectsBefore, beforeErr := a.objectsOf(ctx, o, previous.Render)

	if err := cmp.Or(err, beforeErr); err != nil {
		return fmt.Errorf("compare the workloads of Addon %s: %w", o.Name, err)
	}

	inputs := workload.Inputs(objects)
	before := workload.Inputs(objectsBefore)

	ctx = account.With(ctx, o)
	a.endUnrun(next.Unrun, func(in addons.WorkloadInput) bool {
		return in.Input != addons.AnyInput && (inputs[in] == nil || a.hasRun(ctx, in))
	})

	from := renderedAt(next)

	byName := func(x, y addons.WorkloadInput) int { return cmp.Compare(fmt.Sprint(x), fmt.Sprint(y)) }
	for _, in := range slices.SortedFunc(maps.Keys(inputs), byName) {
		// An adoption writes to each ConfigMap without changing it, so any pod of the template counts.
		evidence := in
		if len(before) == 0 {
			evidence.Input = in.Workload
		}

		listed := slices.ContainsFunc(next.Unrun, func(u addons.UnrunInput) bool {
			return u.WorkloadInput == in && u.Until == nil && !u.From.After(from.Time)
		})

		unchanged := reflect.DeepEqual(inputs[in], before[in])
		if listed || unchanged || a.hasRun(ctx, evidence) {
			continue
		}

		// The release changed this input, and no pod has run it.
		next.Unrun = append(next.Unrun, addons.UnrunInput{WorkloadInput: in, From: from})
	}

	next.Fit()

	return nil
}

// updateUnrun writes the status if a pod now runs an input in status.unrun. That need not change anything that the
// workflow publishes.
func (a *Activities) updateUnrun(ctx context.Context, o *addons.Addon) error {
	if !a.EndUnrunThatRan(ctx, o, o.Status.Unrun) {
		return nil
	}

	return a.write(ctx, o, Ref(o))
}

// EndUnrunThatRan ignores the pods of a rollout, which may have other inputs than the running release.
func (a *Activities) EndUnrunThatRan(ctx context.Context, o *addons.Addon, all []addons.UnrunInput) (changed bool) {
	return account.IsRolledOut(ctx) && a.endUnrun(all, func(in addons.WorkloadInput) bool {
		if in.Input == addons.AnyInput {
			return a.allHaveRun(ctx, o)
		}

		return a.hasRun(ctx, in)
	})
}

// allHaveRun reports whether pods run every input of the applied render. It returns false if a read fails.
func (a *Activities) allHaveRun(ctx context.Context, o *addons.Addon) bool {
	objects, err := a.objectsOf(ctx, o, o.Status.Sets.Render)

	for in := range workload.Inputs(objects) {
		if !a.hasRun(ctx, in) {
			return false
		}
	}

	return err == nil && objects != nil
}

func (a *Activities) endUnrun(all []addons.UnrunInput, ended func(addons.WorkloadInput) bool) (changed bool) {
	for i, u := range all {
		if u.Until == nil && ended(u.WorkloadInput) {
			all[i].Until = toTime(a.Now())
			changed = true
		}
	}

	return changed
}

func (a *Activities) hasRun(ctx context.Context, in addons.WorkloadInput) bool {
	return workload.HasRun(ctx, a.Previewer.Cluster.Client, in, a.Now())
}

// objectsOf returns the objects of a stored render. It returns none if digest is "" or the render is lost.
func (a *Activities) objectsOf(ctx context.Context, o *addons.Addon, digest string) ([]manifest.Object, error) {
	if digest == "" {
		return nil, nil
	}

	render, err := a.Store.SetsOf(o).WithRender(digest).Render(ctx)
	if storage.IsLost(err) {
		return nil, nil
	}

	return render.Set.Objects, err
}

// renderedAt returns the time of the running release's record in status.rendered, or zero.
func renderedAt(s *addons.AddonStatus) metav1.Time {
	for _, r := range slices.Backward(cmp.Or(s.Rendered, &addons.ContentHistory{}).Records) {
		if r.Hash == s.AppliedHash {
			return r.At
		}
	}

	return metav1.Time{}
}
