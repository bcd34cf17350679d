package source

import (
	"context"
	"errors"
	"reflect"
	"slices"

	"example.com/fairlead/activities/addon/hooks"
	"example.com/fairlead/activities/addon/internal/install"
	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/render"
)

// installToFix returns the render of the unfinished install of this release, if there is one.
func (r *rendering) installToFix(known []kept.Render) (_ kept.Render, ok bool) {
	pinned, ok := install.Unfinished(r.addon.Status.Sync, known)

	// An install also restores a lost namespace. That release has run before, and only an upgrade recalls its Secrets.
	restores := slices.ContainsFunc(known, func(k kept.Render) bool {
		return k.Content == r.addon.Status.AppliedHash && !r.appliedUnderOtherName(k)
	})

	return pinned, ok && !restores && pinned.Release == r.release(1, false)
}

// fixInstall renders a change to the unfinished install pinned. It preserves the random values of the templates that
// have a pre-install hook, so that a password remains, and a hook that the fix does not change is equal to the earlier one.
// It also preserves those of a template that shares such a value.
//
// It does so even before the install has written, because a fix that waits for approval is not rendered again.
func (r *rendering) fixInstall(ctx context.Context, pinned kept.Render) (kept.Render, error) {
	out, fresh, err := r.execute(ctx, pinned.Release, r.newView(kept.Render{}))
	if err != nil || !changesPreInstallHook(out, pinned) {
		return out, err
	}

	stored, _, err := r.outputOf(pinned)
	if err != nil {
		return out, err
	}

	c := carrier{rendering: r, out: &out, stored: withStringData(r.preservable(stored, fresh, pinned), fresh), samples: []manifest.Set{fresh}}

	output, err := c.carryByTemplate(ctx)
	if err != nil {
		return out, err
	}

	err = r.finish(ctx, &out, output)

	return out, err
}

// changesPreInstallHook reports whether next has a pre-install hook that pinned does not have.
func changesPreInstallHook(next, pinned kept.Render) bool {
	return slices.ContainsFunc(hooks.At(next.Set, manifest.PreInstall), func(h manifest.Hook) bool {
		return !slices.ContainsFunc(pinned.Set.Hooks, func(old manifest.Hook) bool { return reflect.DeepEqual(old.Object.Object, h.Object.Object) })
	})
}

// preservable removes from stored, the chart's output for pinned, the objects with a random name that a fix does not preserve.
func (r *rendering) preservable(stored, fresh manifest.Set, pinned kept.Render) manifest.Set {
	named := idsOf(fresh)
	withHook := preInstallTemplates(fresh)

	for _, o := range stored.Objects {
		named[o.ID()] = named[o.ID()] || withHook[o.Source]
	}

	// A Job with a random name keeps it only after a success. A failed Job may still exist, with no policy to replace it.
	succeeded := install.Succeeded(r.addon.Status.Sync, pinned, r.Hash)

	for _, h := range pinned.Set.Hooks {
		reusable := !hooks.Works(h) || succeeded[install.Key(h, r.Hash)] != ""
		named[h.ID()] = named[h.ID()] || (withHook[h.Source] && reusable)
	}

	return manifest.Set{
		Objects: slices.DeleteFunc(stored.Objects, func(o manifest.Object) bool { return !named[o.ID()] }),
		Hooks:   slices.DeleteFunc(stored.Hooks, func(h manifest.Hook) bool { return !named[h.ID()] }),
	}
}

// preInstallTemplates returns the templates that have a pre-install hook.
func preInstallTemplates(set manifest.Set) map[string]bool {
	templates := map[string]bool{}
	for _, h := range hooks.At(set, manifest.PreInstall) {
		templates[h.Source] = true
	}

	return templates
}

// carryByTemplate returns the new output with the random values of c.stored. The values of one template may depend on
// each other, so all of them are new if the fix changes one, such as the host in a URL with a password.
func (c *carrier) carryByTemplate(ctx context.Context) (manifest.Set, error) {
	if err := errors.Join(waitForNextSecond(ctx), c.sample(ctx)); err != nil { // so that timestamps count as random
		return manifest.Set{}, err
	}

	// A checksum or a random annotation is meant to restart the pods.
	fresh := c.samples[0]
	random := slices.DeleteFunc(differences(fresh, c.samples[1]), func(p render.Path) bool { return !p.Hook && isAnnotation(p) })

	template := map[manifest.ID]string{}
	for _, o := range objectsAndHooks(fresh) {
		template[o.ID()] = o.Source
	}

	// Any other template gets new values, as in an upgrade, because a certificate or a hash does not show its inputs.
	preserved := preInstallTemplates(fresh)
	isNew := func(p render.Path) bool { return !preserved[template[p.Object]] }
	ofHooks := slices.DeleteFunc(slices.Clone(random), isNew)
	sharing := render.Sharing(c.samples, withoutPaths(random, ofHooks), ofHooks)

	for _, p := range sharing {
		preserved[template[p.Object]] = true
	}

	random = slices.DeleteFunc(random, isNew)
	changed, err := c.uncertainPaths(ctx, random)

	// A shared value must be new in all of its templates, or in none.
	if len(changed) > 0 && len(sharing) > 0 {
		return fresh, err
	}

	for _, p := range changed {
		preserved[template[p.Object]] = false
	}

	return render.Keep(c.stored, fresh, slices.DeleteFunc(random, isNew)), err
}
