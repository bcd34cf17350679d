package source

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/activities/addon/internal/annotations"
	"example.com/fairlead/activities/addon/internal/standin"
	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/render"
	addons "example.com/fairlead/api/addons/v1alpha1"
)

// This file applies the options of the spec to a chart's output, and recovers that output from a
// stored render, so that changing an option needs no new render.

const createdNamespace = "spec.createNamespace"

// WithCRDs returns set with policy applied to all of its CRDs, including those from templates.
func WithCRDs(set manifest.Set, policy addons.CRDPolicy) manifest.Set {
	return withCRDs(set, policy, func(o manifest.Object) bool { return manifest.IsDefinition(o.ID().GroupKind) })
}

func withCRDs(set manifest.Set, policy addons.CRDPolicy, selected func(manifest.Object) bool) manifest.Set {
	all := set.Objects
	set.Objects, set.Skipped = nil, slices.Clone(set.Skipped)
	for _, o := range all {
		if selected(o) && policy == addons.CRDsSkip {
			set.Skipped = append(set.Skipped, o.ID())
			continue
		}
		o.Shared = o.Shared || selected(o) && policy == addons.CRDsCreate
		set.Objects = append(set.Objects, o)
	}
	return set
}

// content identifies the desired state, independent of the cluster. A change runs upgrade
// hooks, so the formula must stay stable for existing add-ons.
func (r *rendering) content() string { return r.contentWith(&r.spec, r.additions) }

func (r *rendering) contentWith(spec *addons.AddonSpec, additions string) string {
	id := fmt.Appendf(nil, "chart %s createNamespace=%t skipHooks=%t", r.input, spec.CreateNamespace, spec.SkipHooks)
	if len(spec.Patches) > 0 {
		patches, _ := json.Marshal(spec.Patches) // strings cannot fail
		id = append(id, patches...)
	}
	if spec.CRDs != "" && spec.CRDs != addons.CRDsApply {
		id = fmt.Appendf(id, " crds=%s", spec.CRDs)
	}
	return r.Hash(append(id, additions...))
}

// unmodified reports whether no option changed or removed an object of k.
func (r *rendering) unmodified(k kept.Render) bool {
	return k.Content == r.contentWith(&addons.AddonSpec{}, "") || k.Content == r.contentWith(&addons.AddonSpec{CreateNamespace: true}, "")
}

// finish fills out with the chart's output after the options of the spec.
func (r *rendering) finish(ctx context.Context, out *kept.Render, output manifest.Set) (err error) {
	out.Content, out.Unpatched = r.content(), nil
	// Patches may address stringData, which Set has folded into data.
	if !r.unmodified(*out) || slices.ContainsFunc(objectsAndHooks(output), func(o manifest.Object) bool { return o.Object["stringData"] != nil }) {
		if out.Unpatched, err = manifest.Encode(output); err != nil {
			return err
		}
	}
	if out.Set, out.Warnings, err = r.prepare(ctx, r.addon, r.product, output); err != nil {
		return err
	}
	r.assign(out)
	out.Set = withCRDs(out.Set, r.addon.Spec.CRDs, func(o manifest.Object) bool { return o.CRD })
	if err := r.checkStandIns(out.Set); err != nil {
		return err
	}
	return manifest.Check(out.Set)
}

// assign gives the chart's objects Helm's marks, and interprets the annotations of the folder's.
func (r *rendering) assign(out *kept.Render) {
	var chart, beside []manifest.Object
	for _, o := range out.Set.Objects {
		switch {
		case o.Folder:
			beside = append(beside, o)
		case o.CRD, o.Shared, o.Source == createdNamespace: // Helm marks neither the crds folder nor --create-namespace
			chart = append(chart, o)
		default:
			chart = append(chart, o.WithHelmMarks(out.Release.Name, out.Release.Namespace))
		}
	}
	split := annotations.Split(beside)
	out.Set = r.annotate(manifest.Set{
		Objects: append(chart, split.Objects...), Hooks: append(out.Set.Hooks, split.Hooks...), Skipped: slices.Concat(out.Set.Skipped, split.Skipped),
	})
	out.Warnings = append(out.Warnings, annotations.Unsupported(beside)...)
}

// checkStandIns rejects SOPS ciphertext and Git LFS pointers that reached an object.
func (r *rendering) checkStandIns(set manifest.Set) error {
	o, kind, found := standin.Find(set)
	if !found {
		return nil
	}
	origin := "a value in spec.values, valuesFrom or patches"
	if files, _ := render.FilesMatching(r.chart.Archive, kind.Pattern); len(files) > 0 { // the chart has just been rendered
		origin = strings.Join(files[:min(len(files), 5)], " or ")
	}
	return fmt.Errorf("%s in %s: %w", o.ID(), o.Source, kind.Err(origin))
}

// outputOf returns the chart's output that k was built from. exact is false if an earlier version
// of Fairlead stored only its patched form.
func (r *rendering) outputOf(k kept.Render) (_ manifest.Set, exact bool, err error) {
	if k.Unpatched != nil {
		set, err := manifest.Decode(k.Unpatched)
		return set, true, err
	}
	unmarked := func(o manifest.Object) manifest.Object {
		o.Unstructured = o.DeepCopy()
		removeMetadata(o, "labels", addons.LabelAddon)
		removeMetadata(o, "annotations", manifest.HelmReleaseName, manifest.HelmReleaseNamespace)
		return o
	}
	var set manifest.Set
	for _, o := range k.Set.Objects {
		if o.Source != createdNamespace {
			set.Objects = append(set.Objects, unmarked(o))
		}
	}
	for _, h := range k.Set.Hooks {
		h.Object = unmarked(h.Object)
		set.Hooks = append(set.Hooks, h)
	}
	return set, r.unmodified(k), nil
}

func removeMetadata(o manifest.Object, field string, keys ...string) {
	metadata, _ := o.Object["metadata"].(map[string]any)
	entries, _ := metadata[field].(map[string]any)
	before := len(entries)
	for _, key := range keys {
		delete(entries, key)
	}
	if before > 0 && len(entries) == 0 {
		delete(metadata, field)
	}
}

// withStringData returns stored with Secret keys moved back to stringData where shape has them
// there, so that paths in the two sets correspond.
func withStringData(stored, shape manifest.Set) manifest.Set {
	plain := map[manifest.ID]map[string]any{}
	for _, o := range objectsAndHooks(shape) {
		if isSecret(o) {
			plain[o.ID()], _ = o.Object["stringData"].(map[string]any)
		}
	}
	stored.Objects, stored.Hooks = slices.Clone(stored.Objects), slices.Clone(stored.Hooks)
	unfold := func(o *manifest.Object) {
		for key := range plain[o.ID()] {
			encoded, found, _ := unstructured.NestedString(o.Object, "data", key)
			if value, err := base64.StdEncoding.DecodeString(encoded); found && err == nil {
				o.Unstructured = o.DeepCopy()
				_ = unstructured.SetNestedField(o.Object, string(value), "stringData", key) // stringData is a map or absent
			}
		}
	}
	for i := range stored.Objects {
		unfold(&stored.Objects[i])
	}
	for i := range stored.Hooks {
		unfold(&stored.Hooks[i].Object)
	}
	return stored
}

// repatch applies the current options to the stored output of base. It returns false if that
// output is lost or the options fail on it; a new render then reports any error.
func (r *rendering) repatch(ctx context.Context, base kept.Render) (kept.Render, bool, error) {
	out := base
	if len(r.folder.Objects) > 0 { // the folder is that of the current commit
		out.Revision, out.Version, out.Digest = r.chart.revision, r.chart.version, r.chart.digest
	}
	output, exact, err := r.outputOf(base)
	if err != nil || !exact || r.finish(ctx, &out, output) != nil {
		return out, false, err
	}
	for i, o := range out.Set.Objects {
		if j := slices.IndexFunc(base.Set.Objects, func(b manifest.Object) bool { return isSecret(b) && b.ID() == o.ID() }); j >= 0 {
			out.Set.Objects[i].Generated = base.Set.Objects[j].Generated
		}
	}
	out, err = r.reapplyFollowed(ctx, out, base.Followed)
	return out, true, err
}
