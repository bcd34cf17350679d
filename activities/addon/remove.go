package addon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	applycorev1 "k8s.io/client-go/applyconfigurations/core/v1"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/apply"
	"example.com/fairlead/internal/addons/hooks"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

// maxRetainedBytes bounds the list of retained objects, in bytes.
const maxRetainedBytes = 1 << 10

// RemoveObjects deletes the objects of an add-on and waits for their deletion. Custom resources are deleted
// first, and then the rest in reverse install order. Before any deletion, it stops the unfinished hooks of
// earlier syncs. It is idempotent.
func (a *Activities) RemoveObjects(ctx context.Context, in wire.AddonRemoveInput) (wire.AddonRemoved, error) {
	report, stop := startHeartbeat(ctx)
	defer stop()
	o, err := a.getUninstalling(ctx, in.Addon)
	if err == nil {
		err = a.refuseIfWaiting(ctx, o)
	}
	if err != nil {
		return wire.AddonRemoved{}, err
	}
	ctx = account.With(ctx, o)

	inventory, err := a.Store.SetsOf(o).WithInventory(in.Inventory).RequireInventory(ctx)
	if err != nil {
		return wire.AddonRemoved{}, classify(err)
	}
	secrets, err := a.secretsOf(ctx, o)
	// ErrLost means that the stored render is missing or damaged, which must not block the uninstall. The mask then
	// covers only the secrets in the add-on's values.
	if err != nil && !errors.Is(err, outcome.ErrLost) {
		return wire.AddonRemoved{}, err
	}

	removal, err := a.Previewer.Removal(ctx, o, inventory)
	if err != nil {
		return removalFailure(ctx, wire.AddonRemoved{}, err, secrets)
	}
	out := wire.AddonRemoved{Retained: describeRetained(removal.Plan)}

	for _, id := range removal.Generated {
		err := retry.RetryOnConflict(retry.DefaultRetry, func() error { return a.markRetained(ctx, id, o.Name) })
		if err != nil {
			return removalFailure(ctx, out, fmt.Errorf("retain %s: %w", id, err), secrets)
		}
	}

	if err := a.stopHooks(ctx, o, secrets); err != nil {
		return removalFailure(ctx, out, err, secrets)
	}

	applier := &apply.Applier{Planner: a.Previewer.Planner(), Progress: func(s string) { report(secrets.Text(s)) }}
	if err := applier.Prune(ctx, removal.Request, removal.Plan); err != nil {
		return removalFailure(ctx, out, err, secrets)
	}
	out.Deleted = removal.Plan.Counts.Prune
	return out, nil
}

// markRetained annotates a Secret that the uninstall retains. It applies the annotation as one of the add-on's fields, so
// that the next apply of the Secret removes it.
func (a *Activities) markRetained(ctx context.Context, id manifest.ID, addon string) error {
	var live corev1.Secret
	if err := a.Previewer.Cluster.Client.Get(ctx, client.ObjectKey{Namespace: id.Namespace, Name: id.Name}, &live); err != nil {
		return client.IgnoreNotFound(err)
	}

	fields, err := applycorev1.ExtractSecret(&live, addons.FieldManager)
	if err != nil {
		return err
	}

	fields.WithResourceVersion(live.ResourceVersion).WithAnnotations(map[string]string{addons.AnnotationRetainedBy: addon})

	return a.Previewer.Cluster.Client.Apply(ctx, fields, client.FieldOwner(addons.FieldManager), client.ForceOwnership)
}

// refuseIfWaiting stops a step that was scheduled before a freeze began, or before the uninstall of a dependent did.
func (a *Activities) refuseIfWaiting(ctx context.Context, o *addons.Addon) error {
	waits, err := a.deletionWaits(ctx, o)
	if err != nil {
		return err
	}
	if waits != "" {
		return fmt.Errorf("%w: Addon %s %s", outcome.ErrSuperseded, o.Name, waits)
	}
	return a.refuseIfFrozen(ctx, o)
}

// deletionWaits names the uninstalls that must end before the deletion of o proceeds, or returns "".
func (a *Activities) deletionWaits(ctx context.Context, o *addons.Addon) (string, error) {
	if o.DeletionTimestamp.IsZero() {
		return "", nil
	}
	// The cache receives changes in order. Once it has this Addon, it has all that were deleted before.
	reader := a.Previewer.Directory.Cache
	if cached := a.cached(ctx, Ref(o)); cached == nil || cached.ResourceVersion != o.ResourceVersion {
		reader = a.Client
	}
	var all addons.AddonList
	if err := reader.List(ctx, &all, client.UnsafeDisableDeepCopy); err != nil {
		return "", fmt.Errorf("list Addons: %w", err)
	}
	waits, err := a.Previewer.Directory.DeletionWaits(ctx, all.Items, a.Now())
	return waits[o.Name], err
}

// stopHooks deletes the unfinished hooks of abandoned syncs, which would otherwise run after the add-on is
// removed. It spares the hooks of the uninstall itself. Their run IDs start with the uninstall's ID, which is
// o.Status.Sync.ID.
func (a *Activities) stopHooks(ctx context.Context, o *addons.Addon, secrets mask.Mask) error {
	started, err := a.startedHooks(ctx, o)
	if err != nil {
		return err
	}
	runner := &hooks.Runner{Client: a.Previewer.Cluster.Client, Mask: secrets.Text, Addon: o.Name}
	ofUninstall := func(run string) bool {
		sync, _, _ := strings.Cut(run, "/")
		return o.Status.Sync != nil && o.Status.Sync.ID == sync
	}
	for _, h := range started {
		if err := runner.Stop(ctx, h, ofUninstall); err != nil {
			return err
		}
	}
	return nil
}

// startedHooks returns the hooks that syncs of o may have started: those in the applied render, and those in the
// stored plan's render. It skips a render that is missing or damaged.
func (a *Activities) startedHooks(ctx context.Context, o *addons.Addon) ([]manifest.Hook, error) {
	if o.Status.Sets == nil {
		return nil, nil
	}

	applied := a.Store.SetsOf(o)

	p, err := applied.Plan(ctx)
	if err != nil && !storage.IsLost(err) {
		return nil, err
	}
	var all []manifest.Hook
	for _, sets := range []storage.Sets{applied, applied.InputsOf(p)} {
		r, err := sets.Render(ctx)
		if err != nil && !storage.IsLost(err) {
			return nil, err
		}
		all = append(all, r.Set.Hooks...)
	}
	return all, nil
}

// removalFailure converts the error of a removal into the activity's result. If an object changed since the
// removal was planned (f.moved), it returns an error, so that Temporal retries the activity with a new plan. That
// is safe because a removal's plan needs no approval.
func removalFailure(ctx context.Context, out wire.AddonRemoved, err error, secrets mask.Mask) (wire.AddonRemoved, error) {
	f := failureOf(err, secrets, attempt(ctx))
	if out.Failed = f.failed; out.Failed == "" && f.moved != "" {
		return out, errors.New(f.moved)
	}
	return out, f.retry
}

// describeRetained lists the objects that p retains, with the reasons, and then the claims that it does not.
func describeRetained(p *plan.Plan) string {
	list := func(action plan.Action, limit int) string {
		var all []string

		for _, item := range p.Items {
			if item.Action == action {
				all = append(all, item.ID.String()+" ("+item.Note+")")
			}
		}

		return text.Head(strings.Join(all, ", "), limit, "…")
	}

	claims := list(plan.Cascade, maxRetainedBytes/2)
	if claims == "" {
		return list(plan.Keep, maxRetainedBytes)
	}

	claims = "; not retained: " + claims

	return cmp.Or(list(plan.Keep, maxRetainedBytes-len(claims+"…")), "nothing") + claims
}
