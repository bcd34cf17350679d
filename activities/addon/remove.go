package addon

import (
	"context"
	"errors"
	"strings"

	"example.com/fairlead/activities/addon/apply"
	"example.com/fairlead/activities/addon/hooks"
	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/mask"
	"example.com/fairlead/activities/addon/plan"
	"example.com/fairlead/activities/addon/setstore"
	"example.com/fairlead/activities/outcome"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/temporal/wire"
)

// maxKept is how many bytes are told of what is kept.
const maxKept = 1 << 10

// RemoveObjects deletes the objects of an add-on, in Helm's order but custom resources first,
// and waits until they are gone. Before them go the hooks of its syncs that have not ended. It
// may be repeated.
func (a *Activities) RemoveObjects(ctx context.Context, in wire.AddonRemoveInput) (wire.AddonRemoved, error) {
	tell, stop := pulse(ctx)
	defer stop()
	o, err := a.leaving(ctx, in.Addon)
	if err != nil {
		return wire.AddonRemoved{}, err
	}
	inventory, err := a.Look.Inventory(ctx, o.Name, setstore.Digest(in.Inventory))
	if err != nil {
		return wire.AddonRemoved{}, judged(err)
	}
	secrets, err := a.secretsOf(ctx, o)
	if err != nil && !errors.Is(err, outcome.ErrLost) { // what is lost for good must hold up nothing
		return wire.AddonRemoved{}, err
	}
	r := plan.Request{Addon: o.Name, Previous: inventory, Prune: true, Others: a.Look.Neighbours.Of(o)}
	applier := &apply.Applier{Planner: a.Look.Planner(), Progress: func(s string) { tell(secrets.Text(s)) }}
	p, err := applier.Removal(ctx, r)
	if err != nil {
		return removed(ctx, wire.AddonRemoved{}, err, secrets)
	}
	out := wire.AddonRemoved{Kept: left(p)}
	if err := a.stopHooks(ctx, o, secrets); err != nil {
		return removed(ctx, out, err, secrets)
	}
	if err := applier.Prune(ctx, r, p); err != nil {
		return removed(ctx, out, err, secrets)
	}
	out.Deleted = p.Counts.Prune
	return out, nil
}

// stopHooks deletes what hooks of syncs that were given up have left and has not ended: it
// would do its work when the add-on is gone.
func (a *Activities) stopHooks(ctx context.Context, o *addons.Addon, secrets mask.Mask) error {
	begun, err := a.begunHooks(ctx, o)
	if err != nil {
		return err
	}
	runner := &hooks.Runner{Client: a.Look.Cluster.Client, Mask: secrets.Text, Addon: o.Name}
	ofUninstall := func(run string) bool {
		sync, _, _ := strings.Cut(run, "/")
		return o.Status.Sync != nil && o.Status.Sync.ID == sync
	}
	for _, h := range begun {
		if err := runner.Stop(ctx, h, ofUninstall); err != nil {
			return err
		}
	}
	return nil
}

// begunHooks are those that syncs of o may have begun: of the render that was applied, and of
// that which was about to be. Of a render that is lost nobody knows them.
func (a *Activities) begunHooks(ctx context.Context, o *addons.Addon) ([]manifest.Hook, error) {
	if o.Status.Sets == nil {
		return nil, nil
	}
	p, err := a.Store.Plan(ctx, o.Name, setstore.Digest(o.Status.Sets.Plan))
	if err != nil && !setstore.IsLost(err) {
		return nil, err
	}
	var all []manifest.Hook
	for _, d := range []setstore.Digest{setstore.Digest(o.Status.Sets.Render), p.Render} {
		r, err := a.Store.Render(ctx, o.Name, d)
		if err != nil && !setstore.IsLost(err) {
			return nil, err
		}
		all = append(all, r.Set.Hooks...)
	}
	return all, nil
}

// removed is the end of a removal that did not go well. What moved under it is looked at
// again: nobody reviewed it.
func removed(ctx context.Context, out wire.AddonRemoved, err error, secrets mask.Mask) (wire.AddonRemoved, error) {
	e := endOf(err, secrets, attempt(ctx))
	if out.Failed = e.failed; out.Failed == "" && e.moved != "" {
		return out, errors.New(e.moved)
	}
	return out, e.again
}

// left names what stays in the cluster on purpose.
func left(p *plan.Plan) string {
	var all []string
	for _, item := range p.Items {
		if item.Action == plan.Keep {
			all = append(all, item.ID.String()+" ("+item.Note+")")
		}
	}
	return text.Head(strings.Join(all, ", "), maxKept, "…")
}
