package source

import (
	"context"
	"errors"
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

// fixInstall renders a change to the unfinished install pinned. It preserves the random values, so that a password
// remains, and a hook that the fix does not change is equal to the earlier one.
//
// It does so even before the install has written, because a fix that waits for approval is not rendered again.
func (r *rendering) fixInstall(ctx context.Context, pinned kept.Render) (kept.Render, error) {
	out, fresh, err := r.execute(ctx, pinned.Release, r.newView(kept.Render{}))
	if err != nil {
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

// preservable removes from stored, the chart's output for pinned, the Jobs and Pods that must get a new random name. Only
// a hook that has succeeded keeps its name. Any other may still exist, and cannot be changed.
func (r *rendering) preservable(stored, fresh manifest.Set, pinned kept.Render) manifest.Set {
	succeeded := install.Succeeded(r.addon.Status.Sync, pinned, r.Hash)
	named := idsOf(fresh)

	for _, h := range pinned.Set.Hooks {
		named[h.ID()] = named[h.ID()] || succeeded[install.Key(pinned.Set, h, r.Hash)] != ""
	}

	needsNewName := func(h manifest.Hook) bool { return hooks.Works(h) && !named[h.ID()] }

	return manifest.Set{
		Objects: slices.DeleteFunc(stored.Objects, func(o manifest.Object) bool { return needsNewName(manifest.Hook{Object: o}) }),
		Hooks:   slices.DeleteFunc(stored.Hooks, needsNewName),
	}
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

	changed, err := c.uncertainPaths(ctx, random)

	// A salted hash looks purely random, although the fix may have changed its password.
	for _, p := range random {
		if render.IsDigest(fresh, p) && !render.IsToken(c.stored, fresh, p) && !isAnnotation(p) {
			changed = append(changed, p)
		}
	}

	template := map[manifest.ID]string{}
	for _, o := range objectsAndHooks(fresh) {
		template[o.ID()] = o.Source
	}

	isPreserved := func(p render.Path) bool {
		return !slices.ContainsFunc(changed, func(q render.Path) bool { return template[q.Object] == template[p.Object] })
	}

	// A value must be new in every template that repeats it.
	changed = append(changed, render.Sharing(c.samples, random, slices.DeleteFunc(slices.Clone(random), isPreserved))...)

	return render.Keep(c.stored, fresh, slices.DeleteFunc(random, func(p render.Path) bool { return !isPreserved(p) })), err
}
