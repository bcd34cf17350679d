package source

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/storage"
)

// This file applies the options of the spec to a chart's output, and recovers that output from a
// stored render, so that changing an option needs no new render.

const createdNamespace = "spec.createNamespace"

// withCRDs applies policy to the CRDs from crds folders. Like Helm, it leaves those from templates alone.
func withCRDs(set manifest.Set, policy addons.CRDPolicy) manifest.Set {
	all := set.Objects
	set.Objects, set.Skipped = nil, slices.Clone(set.Skipped)
	for _, o := range all {
		if o.CRD && policy == addons.CRDsSkip {
			set.Skipped = append(set.Skipped, o.ID())
			continue
		}
		o.Shared = o.Shared || o.CRD && policy == addons.CRDsCreate
		set.Objects = append(set.Objects, o)
	}
	return set
}

// contentHash returns the hash that identifies the desired state, independent of the cluster. A change in the
// hash runs upgrade hooks, so the formula must stay stable for existing add-ons.
func (r *rendering) contentHash() string { return r.contentHashWith(&r.spec, r.additionsHash) }

func (r *rendering) contentHashWith(spec *addons.AddonSpec, additions string) string {
	id := fmt.Appendf(nil, "chart %s createNamespace=%t skipHooks=%t", r.inputDigest, spec.CreateNamespace, spec.SkipHooks)
	if len(spec.Patches) > 0 {
		patches, _ := json.Marshal(spec.Patches) // patches hold only strings, so encoding cannot fail
		id = append(id, patches...)
	}
	if spec.CRDs != "" && spec.CRDs != addons.CRDsApply {
		id = fmt.Appendf(id, " crds=%s", spec.CRDs)
	}
	return r.Hash(append(id, additions...))
}

// unmodified reports whether k was rendered without any option that changes or removes the chart's objects. In that
// case, k's content hash equals the hash for a spec with no options, or with only createNamespace.
func (r *rendering) unmodified(k storage.Render) bool {
	return k.Content == r.contentHashWith(&addons.AddonSpec{}, "") || k.Content == r.contentHashWith(&addons.AddonSpec{CreateNamespace: true}, "")
}

// finish applies the spec's options to the chart's output, and stores the result in out.
func (r *rendering) finish(ctx context.Context, out *storage.Render, output manifest.Set) (err error) {
	out.Content, out.Unpatched = r.contentHash(), nil
	// Store the raw output if it cannot be recovered from out.Set. That is the case if an option changed it, or
	// if it has stringData: out.Set folds stringData into data, but a later patch may address the original
	// field. An Argo CD hook is an object in the output, but not in out.Set.
	isTransformed := func(o manifest.Object) bool { return o.Object["stringData"] != nil || manifest.IsArgoHook(o) }
	if !r.unmodified(*out) || slices.ContainsFunc(objectsAndHooks(output), isTransformed) {
		if out.Unpatched, err = manifest.Encode(output); err != nil {
			return err
		}
	}

	out.Set, out.PatchUses, err = r.prepare(ctx, r.addon, r.pipelineOutput, output)
	if err != nil {
		return err
	}

	out.Warnings = unmatchedWarnings(out.PatchUses)
	r.markOwnership(out)

	out.Set = withCRDs(out.Set, r.addon.Spec.CRDs)
	if err := r.checkStandIns(out.Set); err != nil {
		return err
	}
	return manifest.Check(out.Set)
}

// markOwnership adds Helm's ownership label and annotations to the chart's objects. An add-on may have a folder of
// manifests in addition to its chart. The folder's objects are not part of the Helm release, so they are not
// marked. Their hook and skip annotations are interpreted here, and so are those of a chart's Argo CD hooks.
func (r *rendering) markOwnership(out *storage.Render) {
	var chart, fromFolder, argoHooks []manifest.Object
	for _, o := range out.Set.Objects {
		switch {
		case o.Folder, manifest.IsDeleteHook(o):
			fromFolder = append(fromFolder, o)
		case o.CRD, o.Shared, o.Source == createdNamespace: // Helm does not mark objects from the crds folder or --create-namespace
			chart = append(chart, o)
		case manifest.IsArgoHook(o) && !r.in.ignoresArgoHooks:
			// After an eject, Helm renders it as a regular object, and takes the live one over only if that has the marks.
			argoHooks = append(argoHooks, manifest.WarnOfHookInChart(o).WithHelmMarks(out.Release.Name, out.Release.Namespace))
		default:
			chart = append(chart, o.WithHelmMarks(out.Release.Name, out.Release.Namespace))
		}
	}

	// A wave orders an Argo CD hook among the chart's Helm hooks too, as it does in a folder.
	argo := manifest.SplitHooks(argoHooks)
	chartHooks := slices.Concat(out.Set.Hooks, argo.Hooks)

	if len(argo.Hooks) > 0 {
		manifest.SortHooks(chartHooks)
	}

	split := manifest.SplitHooks(fromFolder)
	out.Set = r.withStoredFields(manifest.Set{
		Objects: append(chart, split.Objects...), Hooks: append(chartHooks, split.Hooks...), Skipped: slices.Concat(out.Set.Skipped, argo.Skipped, split.Skipped),
	})
	out.Warnings = append(out.Warnings, manifest.UnsupportedAnnotations(slices.Concat(fromFolder, argoHooks))...)
}

// ignoredArgoHooks reports whether k has the wanted content, and lists a Job or Pod with Argo CD's hook annotation as a
// regular object, as releases up to 0.13.0 do. Another render of that content must have the same objects.
func (r *rendering) ignoredArgoHooks(k storage.Render) bool {
	isIgnored := func(o manifest.Object) bool { return manifest.IsArgoHook(o) && !manifest.IsDeleteHook(o) }

	return k.Content == r.contentHash() && slices.ContainsFunc(k.Set.Objects, isIgnored)
}

// checkStandIns returns an error if an object contains a stand-in instead of real content: SOPS ciphertext or a Git
// LFS pointer.
func (r *rendering) checkStandIns(set manifest.Set) error {
	o, kind, found := folder.FindStandIn(set)
	if !found {
		return nil
	}
	origin := "a value in spec.values, valuesFrom or patches"
	if files, _ := render.FilesMatching(r.chart.Archive, kind.Pattern); len(files) > 0 { // cannot fail: the chart has just been rendered
		origin = strings.Join(files[:min(len(files), 5)], " or ")
	}
	return fmt.Errorf("%s in %s: %w", o.ID(), o.Source, kind.Err(origin))
}

// outputOf returns the chart's raw output that k was built from. It returns exact=false if the raw output cannot
// be recovered, because an earlier version of Fairlead stored only the patched form.
func (r *rendering) outputOf(k storage.Render) (_ manifest.Set, exact bool, err error) {
	if k.Unpatched != nil {
		set, err := manifest.Decode(k.Unpatched)
		return set, true, err
	}
	bare := func(o manifest.Object) manifest.Object {
		o.Unstructured, o.Derived = o.DeepCopy(), ""
		o.GeneratedMarks = ""
		removeMetadata(o, "labels", addons.LabelAddon)
		removeMetadata(o, "annotations", manifest.HelmReleaseName, manifest.HelmReleaseNamespace)
		return o
	}
	var set manifest.Set
	for _, o := range k.Set.Objects {
		if o.Source != createdNamespace {
			set.Objects = append(set.Objects, bare(o))
		}
	}
	for _, h := range k.Set.Hooks {
		h.Object = bare(h.Object)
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

// withStringData restores stringData in the Secrets of a stored render, so that they can be compared field by
// field with `shape`, the chart's new output. The stored render may have stringData folded into data. For each
// stringData key in the new output, withStringData copies the stored value from data back to stringData. It does
// not modify its arguments.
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

// repatch applies the spec's current options to the chart output stored in base, without running the templates.
// It returns false if that output was not stored or the options fail on it. The caller then renders again,
// which reports any error.
func (r *rendering) repatch(ctx context.Context, base storage.Render) (storage.Render, bool, error) {
	out := base
	// Report the current revision instead of the stored one if the add-on also has a folder of manifests. The
	// folder's objects come from the current commit, not from base.
	if len(r.folder.Objects) > 0 {
		out.Revision, out.Version, out.Digest = r.chart.revision, r.chart.version, r.chart.digest
	}
	output, exact, err := r.outputOf(base)
	if err != nil || !exact || r.finish(ctx, &out, output) != nil {
		return out, false, err
	}

	copyGenerated(out.Set, base.Set)

	out, err = r.reapplyFollowed(ctx, out, base.Followed)
	if err == nil && r.addon.Status.Adopted && !reflect.DeepEqual(secretData(base.Set), secretData(out.Set)) {
		err = r.notePatchedSecrets(ctx, &out, base)
	}

	return out, true, err
}

// notePatchedSecrets describes out, in which an option has changed the Secrets of base. If a patch used to set a password,
// the chart's own random value now replaces it.
func (r *rendering) notePatchedSecrets(ctx context.Context, out *storage.Render, base storage.Render) error {
	t := retainer{rendering: r, release: out.Release, view: r.newView(base)}
	fields, _, err := t.survey(ctx, out)

	for _, f := range fields {
		before := counterparts(objectsAndHooks(out.Set), base.Set)[f.object]
		after := objectsAndHooks(out.Set)[f.object].Object

		if old := render.TextAt(before, f.path); f.Retain && old != "" && old != render.TextAt(after, f.path) {
			out.Lost = append(slices.Clone(out.Lost), placeOf(after, f.path))
		}
	}

	return err
}

func secretData(set manifest.Set) map[manifest.ID]any {
	data := configData(set)
	maps.DeleteFunc(data, func(id manifest.ID, _ any) bool { return id.Kind != kindSecret })

	return data
}
