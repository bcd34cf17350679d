package source

import (
	"context"
	"regexp"
	"slices"
	"time"

	"example.com/fairlead/internal/addons/hooks"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/storage"
)

// otherTime is an offset that changes both the date and the time of day.
const otherTime = 25*time.Hour + time.Second

var timeFunction = regexp.MustCompile(`\bnow\b`)

// installToFix returns the render of the unfinished install of this release, if there is one.
func (r *rendering) installToFix(known []storage.Render) (_ storage.Render, ok bool) {
	pinned, ok := UnfinishedInstall(r.addon.Status.Sync, known)

	// An install also restores a lost namespace. That release has run before, and only an upgrade recalls its Secrets.
	restores := slices.ContainsFunc(known, func(k storage.Render) bool {
		return k.Content == r.addon.Status.AppliedHash && !r.appliedUnderOtherName(k)
	})

	return pinned, ok && !restores && pinned.Release == r.release(1, false)
}

// fixInstall renders a change to the unfinished install pinned. It retains the random values whose recipes are unchanged,
// so that a password remains, and a hook that the fix does not change is equal to the earlier one.
//
// It does so even before the install has written, because a fix that waits for approval is not rendered again.
func (r *rendering) fixInstall(ctx context.Context, pinned storage.Render) (storage.Render, error) {
	t := retainer{rendering: r, release: pinned.Release, earlier: []storage.Render{pinned}, fixes: true}

	out, output, err := t.run(ctx)
	if err != nil || !r.mayCall(timeFunction) {
		return out, err
	}

	stored, _, err := r.outputOf(pinned)
	if err != nil {
		return out, err
	}

	stored = withStringData(r.preservable(stored, out.Set, pinned), output)

	// A render at another time shows the timestamps. A new one alone is no reason to run a hook again.
	t.replay.Now = t.replay.Now.Add(-otherTime)

	_, earlier, err := t.executeWith(ctx, &t.replay)
	if err != nil {
		return out, err
	}

	alignNames(output, earlier, stored)

	times := slices.DeleteFunc(differences(output, earlier), func(p render.Path) bool {
		return !p.Hook && isAnnotation(p) || !render.SameButTime(stored, output, p)
	})

	marked := out.Set
	err = r.finish(ctx, &out, render.Keep(stored, output, times))
	copyGenerated(out.Set, marked)

	return out, err
}

// preservable returns stored, the objects of pinned, without the Jobs and Pods that must get a new random name. Only
// a hook that has succeeded keeps its name. Any other may still exist, and cannot be changed.
func (r *rendering) preservable(stored, fresh manifest.Set, pinned storage.Render) manifest.Set {
	succeeded := SucceededInstallHooks(r.addon.Status.Sync, pinned, r.Hash)
	named := idsOf(fresh)

	for _, h := range pinned.Set.Hooks {
		named[h.ID()] = named[h.ID()] || succeeded[HookKey(pinned.Set, h, r.Hash)] != ""
	}

	needsNewName := func(h manifest.Hook) bool { return hooks.Works(h) && !named[h.ID()] }

	return manifest.Set{
		Objects: slices.DeleteFunc(slices.Clone(stored.Objects), func(o manifest.Object) bool { return needsNewName(manifest.Hook{Object: o}) }),
		Hooks:   slices.DeleteFunc(slices.Clone(stored.Hooks), needsNewName),
	}
}
