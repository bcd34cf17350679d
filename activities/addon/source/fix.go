package source

import (
	"context"
	"errors"
	"fmt"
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

// fixInstall renders a change to the unfinished install pinned. It preserves the random values that the change
// does not touch, so that a password remains, and a hook that the fix does not change is equal to the earlier one.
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

	output, err := c.carryByTemplate(ctx, pinned.Recipes)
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

// carryByTemplate returns the new output with the random values of c.stored, whose recipes are given. The values of one
// template may depend on each other, so all of them are new if the fix changes one, such as the host in a URL with a
// password. It names the stored values that are lost in c.out.Uncertain.
func (c *carrier) carryByTemplate(ctx context.Context, recipes map[string]string) (_ manifest.Set, err error) {
	if err := errors.Join(waitForNextSecond(ctx), c.sample(ctx)); err != nil { // so that timestamps count as random
		return manifest.Set{}, err
	}

	// A checksum or a random annotation is meant to restart the pods.
	fresh := c.samples[0]
	random := slices.DeleteFunc(differences(fresh, c.samples[1]), func(p render.Path) bool { return !p.Hook && isAnnotation(p) })

	c.out.Recipes, err = c.recipesOf(ctx, c.out.Release, fresh)
	if err != nil {
		return manifest.Set{}, err
	}

	// Without a random function, only times differ.
	if !c.generatesValues() {
		return render.Keep(c.stored, fresh, withoutPaths(random, render.Uncertain(c.stored, c.samples, random))), nil
	}

	changed, err := c.changedBy(ctx, recipes, random)

	template := map[manifest.ID]string{}
	for _, o := range objectsAndHooks(fresh) {
		template[o.ID()] = o.Source
	}

	isPreserved := func(p render.Path) bool {
		return !slices.ContainsFunc(changed, func(q render.Path) bool { return template[q.Object] == template[p.Object] })
	}

	// A value must be new in every template that repeats it.
	changed = append(changed, render.Sharing(c.samples, random, slices.DeleteFunc(slices.Clone(random), isPreserved))...)

	c.out.Uncertain = describePaths(slices.DeleteFunc(slices.Clone(random), func(p render.Path) bool {
		return isPreserved(p) || isAnnotation(p) || !render.Has(c.stored, p)
	}))

	return render.Keep(c.stored, fresh, slices.DeleteFunc(random, func(p render.Path) bool { return !isPreserved(p) })), err
}

// changedBy returns the random values that the fix makes in another way than the given recipes, or may.
func (c *carrier) changedBy(ctx context.Context, recipes map[string]string, random []render.Path) (changed []render.Path, _ error) {
	fresh := c.samples[0]
	uncertain := render.Uncertain(c.stored, c.samples, random)

	// A recipe is itself random if its function has no stand-in, as when tpl finds it in the chart's values.
	again, err := c.recipesOf(ctx, c.out.Release, fresh)
	if err != nil {
		return nil, err
	}

	var withoutRecipe []render.Path

	for _, p := range random {
		key := render.RecipeKey(p)
		wasConstant := recipes != nil && recipes[key] == ""

		switch {
		case !render.Has(c.stored, p):
			// A value that the fix adds is no change, unless it may be derived from a stored one.
			if len(withoutPaths([]render.Path{p}, uncertain)) == 0 {
				changed = append(changed, p)
			}
		case wasConstant:
			changed = append(changed, p)
		case recipes == nil, again == nil, again[key] != c.out.Recipes[key]:
			withoutRecipe = append(withoutRecipe, p)
		case recipes[key] != c.out.Recipes[key]:
			changed = append(changed, p)
		}
	}

	// Those are judged by their appearance, for which a few samples may be too few.
	for len(c.samples) < render.MaxSamples && len(render.Unlike(c.stored, c.samples, withoutRecipe)) > 0 {
		if err := c.sample(ctx); err != nil {
			return nil, err
		}
	}

	changed = append(changed, render.Unlike(c.stored, c.samples, withoutRecipe)...)

	// A salted hash may be that of a password which is new because of another value in its template.
	for _, p := range random {
		if len(changed) > 0 && render.IsDigest(fresh, p) && !render.IsToken(c.stored, fresh, p) && !isAnnotation(p) {
			changed = append(changed, p)
		}
	}

	return changed, nil
}

// generatesValues reports whether the chart or its values may call a random function.
func (r *rendering) generatesValues() bool {
	files, _ := render.FilesMatching(r.chart.Archive, render.RandomFunction) // the chart has been rendered, so it can be read
	return len(files) > 0 || render.RandomFunction.MatchString(fmt.Sprint(r.req.Values))
}

// recipesOf returns the recipes of the random values in a chart's output. The result is nil if the chart cannot be
// rendered with the stand-ins.
func (r *rendering) recipesOf(ctx context.Context, release kept.Release, output manifest.Set) (map[string]string, error) {
	if !r.generatesValues() {
		return map[string]string{}, nil
	}

	req := r.req
	req.Revision = release.Revision
	req.Lookup = r.watch(r.newView(kept.Render{}).lookup)
	req.Recipes = true

	shown, _, _, err := r.Renderer.Chart(ctx, r.chart.Archive, req)
	if err != nil {
		return nil, ctx.Err()
	}

	// The objects with random names get those of the output.
	shown = r.place(r.addon, shown)
	alignNames(output, shown, manifest.Set{})

	return render.Recipes(shown, differences(output, shown), r.Hash), nil
}
