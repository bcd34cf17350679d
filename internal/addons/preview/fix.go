package preview

import (
	"context"
	"maps"
	"slices"

	"example.com/fairlead/internal/addons/hooks"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/source"
)

// skipSucceededHooks sets Step.Done in an install that fixes an unfinished one.
func (p *planning) skipSucceededHooks(ctx context.Context) error {
	p.recordSucceededHooks()

	laterRuns := false

	for i, step := range slices.Backward(p.out.Hooks) {
		if step.Event != manifest.PreInstall {
			continue
		}

		done := p.rendered.SucceededHooks[source.HookKey(p.rendered.Set, step.Hook, p.Store.Hash)] != ""

		// Any other hook than a Job or Pod is applied again if its object is needed and gone. So is a leftover, for the
		// cleanup to delete it.
		if done && !hooks.Works(step.Hook) && step.GetName() != "" {
			live, err := p.Metadata(ctx, step.ID())
			if err != nil {
				return err
			}

			done = live.UID != ""
			if slices.Contains(step.DeletePolicies, manifest.HookSucceeded) && !hooks.IsRetained(step.Hook, &live) {
				done = live.UID == "" && !laterRuns
			}
		}

		p.out.Hooks[i].Done = done
		laterRuns = laterRuns || !done
	}

	return nil
}

// recordSucceededHooks sets the SucceededHooks of a render that is about to be installed. A stored value counts only
// while its own sync is unfinished, so a later install of that render runs every hook.
func (p *planning) recordSucceededHooks() {
	sync := p.addon.Status.Sync
	pinned, unfinished := source.UnfinishedInstall(sync, p.before.renders)

	succeeded := pinned.SucceededHooks
	if unfinished && pinned.Content != p.rendered.Content {
		succeeded = source.SucceededInstallHooks(sync, pinned, p.Store.Hash)
	}

	if p.hooksLost {
		succeeded = nil
	}

	if !maps.Equal(succeeded, p.rendered.SucceededHooks) {
		p.rendered.SucceededHooks = succeeded
		p.rendered.Known = -1
		p.out.Render = p.rendered.Render
	}
}

// runHooksAgainIfEmptied plans the fix of an install with every hook if the namespace has been emptied or deleted since.
// What the hooks created there is then gone too.
func (p *planning) runHooksAgainIfEmptied(ctx context.Context) error {
	namespace := manifest.ID{Name: p.addon.Spec.Namespace}
	namespace.Kind = "Namespace"

	p.hooksLost = len(p.rendered.SucceededHooks) > 0 && emptied(namespace, p.out.Plan, p.before.inventory)
	if !p.hooksLost {
		return nil
	}

	return p.planAs(ctx, Install)
}

// skips reports whether the sync runs h for none of its events.
func (pv *Preview) skips(h manifest.Hook) bool {
	return !slices.ContainsFunc(pv.Hooks, func(s Step) bool { return !s.Done && s.Unstructured == h.Unstructured })
}
