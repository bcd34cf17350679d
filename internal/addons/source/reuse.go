package source

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/text"
)

// reuse returns one of the stored renders in `known` if it is still current. Otherwise it takes the first of these
// steps that is enough:
//   - Apply the Addon's changed options, such as patches, to a stored render.
//   - Render the same Helm revision again.
//   - Render the next Helm revision.
func (r *rendering) reuse(ctx context.Context, known []storage.Render) (Rendered, error) {
	record, err := r.helmRecord(ctx)
	if err != nil {
		return Rendered{}, err
	}
	if i := r.legacyIndex(known); i >= 0 {
		return Rendered{Render: known[i], Known: i}, nil
	}
	out, err := r.choose(ctx, known, record)
	out.Losses = r.losses(out, known)

	return out, err
}

// losses returns the generated values that applying out would replace.
func (r *rendering) losses(out Rendered, known []storage.Render) (losses []harmgate.Finding) {
	// The same revision was rendered again after a change in the cluster. The applied render is last in known.
	// A copy of it that only has a newer artifact's revision replaces nothing.
	for i, k := range known {
		if i > out.Known && r.applied(k) && k.Input.Content == r.inputDigest && !sameObjects(out.Set, k.Set) {
			losses = lossOf(out.Uncertain, "the cluster changed, and the random value of "+out.Uncertain+
				" cannot be carried over; approving regenerates the chart's random values, as helm upgrade would")
		}
	}

	if r.applied(out.Render) {
		return losses
	}

	pinned, fixes := r.installToFix(known)

	switch {
	case !fixes:
		for _, place := range out.Lost {
			losses = append(losses, lossOf(place, "the running value of "+place+" cannot be retained, and the chart would generate another; "+
				"set the running value in the values, or check that nothing depends on it and approve")...)
		}
	case InstallHasWritten(r.addon.Status.Sync, pinned): // pods may have started with the first values
		places := cmp.Or(text.Head(strings.Join(out.Lost, ", "), maxWarning/2, "…"), out.Uncertain)
		losses = lossOf(places, "this fix generates a new random value for "+places+
			", and the unfinished install has already written its objects; before you approve, check that nothing has stored the first value, such as a database that has it as its password")
	}

	return losses
}

// lossOf returns the finding for the generated values at place, which may be empty.
func lossOf(place, message string) []harmgate.Finding {
	if place == "" {
		return nil
	}

	return []harmgate.Finding{{Kind: harmgate.LostGeneratedValue, Place: place, Message: message}}
}

func (r *rendering) choose(ctx context.Context, known []storage.Render, record helmRecord) (out Rendered, err error) {
	var base *storage.Render
	var unchanged bool
	for i, k := range known {
		if !r.sameRelease(k, record) {
			continue
		}
		current, err := r.isCurrent(ctx, k)
		if current && k.Content == r.contentHash() || err != nil {
			return Rendered{Render: k, Known: i}, err
		}
		// Choose the render to build on. Prefer one whose Uncertain field is empty. If that field is set, the
		// render has new random values, such as passwords, that the user may not have approved yet.
		if base == nil || base.Uncertain != "" {
			base, unchanged = &known[i], current
		}
	}
	out.Known = -1
	if base != nil {
		out.Render, err = r.update(ctx, *base, unchanged)
	}

	// A release that is still pending can start again from the running values, instead of regenerating them.
	isPending := !slices.ContainsFunc(known, func(k storage.Render) bool { return r.applied(k) && k.Input.Content == r.inputDigest })
	if base == nil || err == nil && out.Uncertain != "" && isPending {
		out.Render, err = r.firstRender(ctx, known, record)
	}

	return out, err
}

// update brings an earlier render of the wanted release (see sameRelease) up to date.
func (r *rendering) update(ctx context.Context, base storage.Render, clusterUnchanged bool) (storage.Render, error) {
	// The new values of a render that still waits remain to be approved.
	if r.applied(base) {
		base.Uncertain = ""
		base.Lost = nil
	}

	if clusterUnchanged {
		if out, ok, err := r.repatch(ctx, base); ok || err != nil {
			return out, err
		}
	}

	out, err := r.rerender(ctx, base)
	out.Uncertain = cmp.Or(out.Uncertain, base.Uncertain)

	return out, err
}

// legacyIndex returns the index in `known` of a render that Fairlead 0.1.0 applied and that still matches the spec,
// or -1. Such a render has a Release.Revision of 0. It did not record the chart's lookups of the add-on's own
// objects, so it cannot be checked for staleness. It remains the desired state until the spec or chart changes.
func (r *rendering) legacyIndex(known []storage.Render) int {
	for i, k := range slices.Backward(known) { // the applied render is last
		if k.Release.Revision == 0 && k.Content == r.contentHash() && r.applied(k) {
			return i
		}
	}
	return -1
}

// applied reports whether k has reached the cluster, fully or in part.
func (r *rendering) applied(k storage.Render) bool {
	s := &r.addon.Status
	return k.Content != "" && (s.AppliedHash == k.Content || s.Sync != nil && s.Sync.Hash == k.Content)
}

// sameRelease reports whether k is a render of the wanted release, meaning that it has the same chart, values and
// other inputs.
//
// Until the add-on's first sync completes (status.adopted), someone may still upgrade the release with Helm. If
// that happens, a render that was not yet applied no longer matches.
func (r *rendering) sameRelease(k storage.Render, record helmRecord) bool {
	return k.Input.Content == r.inputDigest && (r.applied(k) || k.Release.Revision > 0 && (r.addon.Status.Adopted || k.Release.Adopts == record.revision))
}

// isCurrent reports whether the cluster's version, its APIs and the looked-up objects are the same as when k
// was rendered. The add-on's own objects and APIs are ignored.
func (r *rendering) isCurrent(ctx context.Context, k storage.Render) (bool, error) {
	input, err := r.digest(k.Own)
	if err != nil || k.Input != input {
		return false, err
	}
	return r.newView(k).unchanged(ctx)
}

func objectsAndHooks(set manifest.Set) []manifest.Object {
	all := slices.Clone(set.Objects)
	for _, h := range set.Hooks {
		all = append(all, h.Object)
	}
	return all
}

// markGenerated records on each Secret which of its keys are random.
func markGenerated(set manifest.Set, random []render.Path) {
	keys := map[manifest.ID][]string{}
	for _, p := range random {
		if len(p.Fields) == 2 && (p.Fields[0] == "data" || p.Fields[0] == "stringData") {
			keys[p.Object] = append(keys[p.Object], p.Fields[1])
		}
	}
	for i, o := range set.Objects {
		if isSecret(o) {
			set.Objects[i].Generated = strings.Join(keys[o.ID()], ",")
		}
	}
}

func isSecret(o manifest.Object) bool { return o.GetAPIVersion() == "v1" && o.GetKind() == "Secret" }
