package addon

import (
	"context"
	"fmt"

	"example.com/fairlead/activities/addon/hooks"
	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/look"
	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/plan"
	"example.com/fairlead/activities/outcome"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/temporal/wire"
)

// maxHookName bounds a hook's name in a workflow history, in bytes.
const maxHookName = 63

// Preview renders an add-on's source, plans its sync, and stores the sets that the sync needs. It writes
// nothing if the sets are unchanged and there is nothing to do.
func (a *Activities) Preview(ctx context.Context, in wire.AddonPreviewInput) (wire.AddonPreview, error) {
	_, stop := pulse(ctx)
	defer stop()
	o, err := a.present(ctx, in.Addon)
	if err != nil {
		return wire.AddonPreview{}, err
	}
	if o.Generation != in.Generation {
		return wire.AddonPreview{}, fmt.Errorf("%w: Addon %s has generation %d, not %d", outcome.ErrSuperseded, in.Addon, o.Generation, in.Generation)
	}
	seen, err := a.Look.Look(ctx, o)
	if err != nil {
		return wire.AddonPreview{}, judged(err)
	}
	out := previewOf(seen)
	if seen.ToDo() && seen.Lifecycle != look.None && seen.Rollback.Revision == 0 {
		if out.Waits, err = a.awaitDependencies(ctx, o); err != nil {
			return wire.AddonPreview{}, judged(err)
		}
	}
	err = judged(a.store(ctx, o.Name, seen, &out))
	return out, err
}

// awaitDependencies wakes and names the dependencies that must apply the same commit first.
func (a *Activities) awaitDependencies(ctx context.Context, o *addons.Addon) (string, error) {
	behind, err := a.Look.Neighbours.Behind(ctx, o)
	if len(behind) == 0 {
		return "", err
	}
	for _, d := range behind {
		if err := a.Workflows.AddonChanged(ctx, addonRef(d)); err != nil {
			return "", err
		}
	}
	return "waits for " + behind[0].Name + ", which has not applied this commit yet", nil
}

func previewOf(seen *look.Look) wire.AddonPreview {
	out := wire.AddonPreview{
		Revision: seen.Render.Revision, Version: seen.Render.Version, Digest: seen.Render.Digest, Hash: seen.Render.Content,
		Render: string(seen.RenderDigest), Counts: countsOf(seen.Plan.Counts), Writes: seen.Writes, Summary: seen.Summary,
		Blocked: seen.Blocked, Adopts: seen.Adopts, Mass: seen.Mass, Warning: seen.Warning,
		Risk: seen.Risk, Rollback: wire.AddonRollback(seen.Rollback), Held: seen.Held, Retired: look.HasRetired(seen.Inventory),
		Lifecycle: seen.Lifecycle, Health: healthOf(seen.Health), ReleaseRevision: toInt32(seen.Render.Release.Revision),
	}
	for _, s := range seen.Hooks {
		out.Hooks = append(out.Hooks, wireHook(s.Event, s.Hook))
	}
	if seen.ToDo() {
		out.PlanHash = seen.Plan.Hash
	}
	return out
}

func countsOf(c plan.Counts) wire.AddonCounts {
	return wire.AddonCounts{
		Create: int32(c.Create), Update: int32(c.Update), Replace: int32(c.Replace), Prune: int32(c.Prune), //nolint:gosec // a set has far fewer than 2^31 objects
		Unchanged: int32(c.Unchanged), Unverified: int32(c.Unverified), //nolint:gosec // as above
	}
}

func healthOf(h addons.Health) wire.AddonHealth {
	return wire.AddonHealth{Status: string(h.Status), Message: h.Message}
}

func wireHook(event manifest.Event, h manifest.Hook) wire.AddonHook {
	name := h.GetName()
	if name == "" {
		name = h.GetGenerateName()
	}
	return wire.AddonHook{Event: string(event), Kind: h.GetKind(), Name: text.Head(name, maxHookName, ""), Works: hooks.Works(h)}
}

// storeSets stores the render, inventory and plan that are not stored yet, and records their digests in out. A
// plan is stored only if it has work to do.
func (a *Activities) store(ctx context.Context, name string, seen *look.Look, out *wire.AddonPreview) error {
	if seen.RenderDigest == "" {
		d, err := a.Store.PutRender(ctx, name, seen.Render)
		if err != nil {
			return err
		}
		seen.RenderDigest, out.Render = d, string(d)
	}
	if seen.Inherited != nil {
		if _, err := a.Store.PutInventory(ctx, name, seen.Inherited); err != nil {
			return err
		}
	}
	if seen.InventoryDigest != seen.Previous {
		if _, err := a.Store.PutInventory(ctx, name, seen.Inventory); err != nil {
			return err
		}
	}
	if !seen.ToDo() {
		if seen.InventoryDigest != seen.Previous {
			out.Inventory = string(seen.InventoryDigest)
		}
		return nil
	}
	out.Inventory, out.Plan = string(seen.InventoryDigest), string(seen.PlanDigest)
	if out.Plan != "" {
		return nil
	}
	d, err := a.Store.PutPlan(ctx, name, kept.Plan{Plan: *seen.Plan, Render: seen.RenderDigest, Previous: seen.Previous, Made: seen.Made})
	out.Plan = string(d)
	return err
}
