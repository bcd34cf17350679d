package source

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/storage"
)

// upgradeStored renders an upgrade of a running Helm release. If the chart looks up one of the release's Secrets
// or ConfigMaps and the cluster lacks it, the lookup returns a copy from the add-on's stored renders (`known`).
// Without this fallback, the chart would generate a new password for a Secret that was deleted and has not been
// restored yet.
func (r *rendering) upgradeStored(ctx context.Context, next storage.Release, known []storage.Render) (storage.Render, error) {
	r.stored = r.lastKnown(known)

	var previous manifest.Set
	if i := slices.IndexFunc(known, r.applied); i >= 0 {
		previous = known[i].Set
	}

	out, err := r.upgrade(ctx, next, known, previous)
	if err != nil {
		return out, err
	}
	// Some charts render an object only if a lookup does not find it. A stored copy would make such a chart skip
	// an object that is missing from the cluster. So drop each copy that was looked up but not rendered, and
	// render again. A stored copy is recognized by its empty UID.
	rendered, seen, count := idsOf(out.Set), lookedUpObjects(out), len(r.stored)
	r.stored = slices.DeleteFunc(r.stored, func(o manifest.Object) bool {
		return !rendered[o.ID()] && slices.ContainsFunc(seen, func(s manifest.Object) bool { return s.ID() == o.ID() && s.GetUID() == "" })
	})
	if len(r.stored) == count {
		return out, nil
	}

	return r.upgrade(ctx, next, known, previous)
}

// lastKnown returns the last known state of the release's Secrets and ConfigMaps. `known` is ordered newest first,
// and each object is taken from the first render that has it.
//
// A render that has not been applied does not show what was in the cluster, but its lookups do. For such a render,
// lastKnown uses the looked-up objects, plus the edits made in the cluster that Render.Followed records.
func (r *rendering) lastKnown(known []storage.Render) []manifest.Object {
	var out []manifest.Object
	found := map[manifest.ID]bool{}
	for _, k := range known {
		set := k.Set
		if !r.applied(k) {
			set = render.WithFields(manifest.Set{Objects: lookedUpObjects(k)}, k.Followed)
		}
		for _, o := range manifest.SecretData(set).Objects {
			if found[o.ID()] || !isSecret(o) && (o.GetAPIVersion() != "v1" || o.GetKind() != "ConfigMap") {
				continue
			}
			found[o.ID()] = true
			o = manifest.Object{Unstructured: o.DeepCopy()}.WithHelmMarks(r.req.Release, r.req.Namespace)
			o.SetUID("") // distinguishes it from a live object
			out = append(out, o)
		}
	}
	return out
}

func lookedUpObjects(k storage.Render) []manifest.Object {
	var out []manifest.Object
	for _, l := range k.Own.Lookups {
		for _, o := range l.Objects {
			out = append(out, manifest.Object{Unstructured: o})
		}
	}
	return out
}

// addStored fills gaps in the live result of the lookup q from r.stored. It appends the matching objects that the
// cluster lacks. To an object that does exist, it adds any missing data keys.
func (r *rendering) addStored(q render.Question, live []*unstructured.Unstructured) []*unstructured.Unstructured {
	for _, o := range r.stored {
		if !selects(q, o.ID()) {
			continue
		}
		i := slices.IndexFunc(live, func(l *unstructured.Unstructured) bool { return manifest.IDOf(l) == o.ID() })
		if i < 0 {
			live = append(live, o.Unstructured)
		} else if data, _ := o.Object["data"].(map[string]any); len(data) > 0 {
			live[i] = &unstructured.Unstructured{Object: render.Merge(map[string]any{"data": data}, live[i].Object)}
		}
	}
	return live
}
