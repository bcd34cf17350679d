package checker

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/source"
)

// This file avoids renders, of which many clusters would need too many.

// renders is what the trees of all clusters share.
type renders struct {
	byInputs map[digest]rendered
	// samples has one render of each add-on, from the first cluster that has it.
	samples map[string]source.Output
	// deterministic names the add-ons for which two renders were equal.
	deterministic map[string]bool
}

type digest = [sha256.Size]byte

type rendered struct {
	output source.Output
	err    error
}

func newRenders() *renders {
	return &renders{byInputs: map[digest]rendered{}, samples: map[string]source.Output{}, deterministic: map[string]bool{}}
}

// renderShared renders an add-on, unless a render had the same inputs.
func (t *tree) renderShared(ctx context.Context, a *addon) (source.Output, error) {
	if t.renders == nil {
		return t.renderOne(ctx, a)
	}

	inputs := t.inputsOf(ctx, a)

	r, found := t.renders.byInputs[inputs]
	if !found {
		r.output, r.err = t.renderOne(ctx, a)
		r.output.Warnings = slices.Clip(r.output.Warnings) // each tree appends its own
		t.renders.byInputs[inputs] = r
	}

	if _, sampled := t.renders.samples[a.Name]; !sampled && r.err == nil {
		t.renders.samples[a.Name] = source.Output{Set: r.output.Set}
	}

	return r.output, r.err
}

// skipUnchanged marks the add-ons that need no render in this cluster, because nothing about them has changed, and another
// cluster has shown that they render. That cluster's objects stand in for theirs.
func (t *tree) skipUnchanged(ctx context.Context, previous *tree) {
	if !reflect.DeepEqual(previous.capabilities, t.capabilities) {
		return
	}

	for _, a := range t.addons {
		old := previous.find(a.Name)
		sample, sampled := t.renders.samples[a.Name]

		if !sampled || a.Err != nil || old == nil || old.Err != nil || t.readsAny(sample) || previous.readsAny(sample) {
			continue
		}

		if reflect.DeepEqual(old.Definition, a.Definition) && previous.contentOf(ctx, &old.Definition.Spec) == t.contentOf(ctx, &a.Definition.Spec) {
			a.skip(sample)
			old.skip(sample)
		}
	}
}

func (a *addon) skip(sample source.Output) {
	a.skipped = true
	a.output = sample
}

// unskipSuppliers takes the mark back from the add-ons that render ConfigMaps, if one of the given add-ons reads a
// ConfigMap that was not found. It may have another name in the cluster of the sample. It reports whether it did so.
func (t *tree) unskipSuppliers(previous *tree, readers []*addon) (unskipped bool) {
	lacksOne := func(a *addon) bool { return !a.skipped && len(t.readBy(a)) < len(a.configMaps()) }
	if !slices.ContainsFunc(readers, lacksOne) {
		return false
	}

	for _, a := range t.addons {
		if a.skipped && slices.ContainsFunc(a.output.Set.Objects, isConfigMap) {
			a.skipped = false
			previous.find(a.Name).skipped = false
			unskipped = true
		}
	}

	return unskipped
}

func isConfigMap(o manifest.Object) bool { return o.GetKind() == "ConfigMap" }

// unskipReaders takes the mark back from the add-ons that read a ConfigMap which has changed.
func (t *tree) unskipReaders(previous *tree) {
	for _, a := range t.addons {
		if a.skipped && !reflect.DeepEqual(t.readBy(a), previous.readBy(a)) {
			a.skipped = false
			previous.find(a.Name).skipped = false
		}
	}
}

// readsAny reports whether an add-on of the tree reads a ConfigMap of a render.
func (t *tree) readsAny(output source.Output) bool {
	return slices.ContainsFunc(output.Set.Objects, func(o manifest.Object) bool { return isConfigMap(o) && t.read.Has(o.GetName()) })
}

// inputsOf identifies everything that a render depends on.
func (t *tree) inputsOf(ctx context.Context, a *addon) digest {
	text, _ := json.Marshal(struct { // all of it was decoded from YAML
		Addon, Capabilities any
		Content             string
		ConfigMaps          []manifest.Object
	}{a.Definition, t.capabilities, t.contentOf(ctx, &a.Definition.Spec), t.readBy(a)})

	return sha256.Sum256(text)
}

// contentOf identifies the files that a spec reads from this version, as a GitSync does for its pin. It is empty for a
// source elsewhere, which both versions share.
func (v *version) contentOf(ctx context.Context, spec *addons.AddonSpec) string {
	from := spec.Source.Git
	if from == nil || from.Repo != "" || from.Revision != "" || v.files == nil {
		return ""
	}

	// Clusters often share a folder, and differ only in their values files.
	shared := addons.AddonSpec{Source: addons.AddonSource{Git: from}, Directory: spec.Directory, Kustomize: spec.Kustomize, Decryption: spec.Decryption}
	if spec.Source.Helm != nil {
		shared.Source.Helm = &addons.HelmSource{}
	}

	key, _ := json.Marshal(shared) // the spec was decoded from JSON
	id := v.identify(string(key), func() ([]byte, error) { return source.Content(ctx, &shared, v.files) })

	for _, name := range spec.ValuesFiles {
		id += v.identify(name, func() ([]byte, error) {
			text, err := folder.ReadFile(ctx, v.files, name) // the render reports an error, unless the file may be missing
			return fmt.Append(text, err == nil), nil
		})
	}

	return id
}

// identify hashes content once. Content that cannot be read equals none of the other version.
func (v *version) identify(key string, read func() ([]byte, error)) string {
	if v.contents[key] == "" {
		content, err := read()
		if err != nil {
			content = fmt.Appendf(nil, "%p", v)
		}

		v.contents[key] = fmt.Sprintf("%x", sha256.Sum256(content))
	}

	return v.contents[key]
}
