package source

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/storage"
)

// installOnly returns the value of InstallOnly for the new render k. A chart may render its password only if lookup finds
// none, or if .Release.IsInstall. An upgrade then lacks the Secret, although the release has not dropped it.
func (r *rendering) installOnly(ctx context.Context, k storage.Render, known []storage.Render) ([]manifest.ID, error) {
	if r.in.skipMarks { // nothing is pruned by such a render
		return nil, nil
	}

	dropped, err := r.droppedSecrets(ctx, k, known)
	if err != nil || len(dropped) == 0 {
		return nil, err
	}

	// The copies keep this execution from being traced in place of the real one.
	trial := *r
	trial.pipelineOutput = new(*r.pipelineOutput)

	// The view of an install hides the add-on's own objects. Those of an adopted release have no label yet.
	view := trial.newView(storage.Render{Release: r.release(1, false), Set: k.Set, Own: storage.Own{APIs: k.Own.APIs}})
	for _, id := range dropped {
		view.own[id] = true
	}

	// An install that does not render must not hold up the upgrade, and does not show that a Secret can be deleted.
	install, _, err := trial.execute(ctx, view.base.Release, view)
	if err != nil {
		return dropped, ctx.Err()
	}

	rendered := idsOf(install.Set)

	return slices.DeleteFunc(dropped, func(id manifest.ID) bool { return !rendered[id] }), nil
}

// droppedSecrets returns the add-on's Secrets that k lacks, except those that are known to have no generated value.
func (r *rendering) droppedSecrets(ctx context.Context, k storage.Render, known []storage.Render) ([]manifest.ID, error) {
	record, err := r.helmRecord(ctx)

	// Only the status has an object that an earlier release has left, or whose render is lost.
	generated := map[manifest.ID]bool{}
	for _, o := range r.addon.Status.Objects {
		generated[manifest.ID{GroupKind: schema.GroupKind{Group: o.Group, Kind: o.Kind}, Namespace: o.Namespace, Name: o.Name}] = true
	}

	// The applied render is last, so it takes precedence.
	for _, earlier := range slices.Concat([]storage.Render{{Set: record.set}}, known) {
		for _, id := range earlier.InstallOnly {
			generated[id] = true
		}

		for _, o := range earlier.Set.Objects {
			generated[o.ID()] = o.Generated != "" || earlier.Patterns == nil
		}
	}

	for _, o := range k.Set.Objects {
		delete(generated, o.ID())
	}

	maps.DeleteFunc(generated, func(id manifest.ID, maybe bool) bool {
		return !maybe || id.GroupKind != schema.GroupKind{Kind: kindSecret}
	})

	return slices.SortedFunc(maps.Keys(generated), func(a, b manifest.ID) int { return cmp.Compare(a.String(), b.String()) }), err
}
