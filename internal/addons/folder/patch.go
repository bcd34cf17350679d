package folder

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/kustomize/api/filters/imagetag"
	"sigs.k8s.io/kustomize/api/filters/patchjson6902"
	"sigs.k8s.io/kustomize/api/provider"
	"sigs.k8s.io/kustomize/api/resource"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/resid"
	kyaml "sigs.k8s.io/kustomize/kyaml/yaml"
	"sigs.k8s.io/yaml"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/pkg/fetch"
)

// placeholder is a temporary annotation. It ensures that an object has an annotations map while a JSON patch is
// applied.
const placeholder = "rendimiento.ai/patching"

// SpecPatches is the harmgate.PatchUse.List of spec.patches.
const SpecPatches = "spec.patches"

// Patch applies kustomize patches to the rendered objects and Helm hooks in `set`, and returns a patched copy. It also
// returns what each document of each patch has matched.
func Patch(ctx context.Context, set manifest.Set, patches []addons.Patch) (_ manifest.Set, uses []harmgate.PatchUse, err error) {
	if len(patches) == 0 {
		return set, nil, nil
	}
	set, err = editAll(ctx, set, func(all []*manifest.Object) error {
		for i, p := range patches {
			more, err := applyPatch(all, p, Unmatched(i))
			if err != nil {
				return fetch.Permanent("spec.patches[%d]: %w", i, err)
			}

			uses = append(uses, more...)
		}
		return nil
	})

	return set, uses, err
}

// Unmatched returns the warning of Patch for the patch with index i. Stored renders have this text, so do not reword it.
func Unmatched(i int) string { return fmt.Sprintf("spec.patches[%d] matches no object", i) }

// Images replaces container images in the rendered objects and Helm hooks in `set`, as kustomize does.
func Images(ctx context.Context, set manifest.Set, images []addons.Image) (manifest.Set, error) {
	if len(images) == 0 {
		return set, nil
	}
	replace := func(target *resource.Resource) (err error) {
		for _, image := range images {
			err = errors.Join(err, target.ApplyFilter(imagetag.LegacyFilter{ImageTag: imageOf(image)}))
		}
		return err
	}
	return editAll(ctx, set, func(all []*manifest.Object) error {
		for _, o := range all {
			result, err := editObject(*o, replace)
			if err != nil {
				return fetch.Permanent("spec.images: %s: %w", o.ID(), err)
			}
			o.Unstructured = result
		}
		return nil
	})
}

// Omit returns the objects that match none of targets.
func Omit(objects []manifest.Object, targets []addons.PatchTarget) ([]manifest.Object, error) {
	for i := range targets {
		matches, err := matcher(&targets[i], nil)
		if err != nil {
			return nil, fetch.Permanent("spec.omit[%d]: %w", i, err)
		}
		objects = slices.DeleteFunc(slices.Clone(objects), func(o manifest.Object) bool { return matches(&o) })
	}
	return objects, nil
}

// editAll returns an edited copy of `set`. It calls `edit` with pointers to the copy's objects and hooks, while
// holding kustomizeLock. To delete an object or hook, `edit` sets its Unstructured field to nil.
func editAll(ctx context.Context, set manifest.Set, edit func([]*manifest.Object) error) (manifest.Set, error) {
	select {
	case kustomizeLock <- struct{}{}:
		defer func() { <-kustomizeLock }()
	case <-ctx.Done():
		return set, ctx.Err()
	}
	set.Objects, set.Hooks = slices.Clone(set.Objects), slices.Clone(set.Hooks)
	var all []*manifest.Object
	for i := range set.Objects {
		all = append(all, &set.Objects[i])
	}
	for i := range set.Hooks {
		all = append(all, &set.Hooks[i].Object)
	}
	if err := edit(all); err != nil {
		return set, err
	}
	set.Objects = slices.DeleteFunc(set.Objects, func(o manifest.Object) bool { return o.Unstructured == nil })
	set.Hooks = slices.DeleteFunc(set.Hooks, func(h manifest.Hook) bool { return h.Unstructured == nil })
	return set, nil
}

// applyPatch patches objects in place. A deleted object is left with a nil Unstructured. It returns a use for each of the
// patch's documents, which has the given warning if it matched nothing.
func applyPatch(objects []*manifest.Object, p addons.Patch, warning string) (uses []harmgate.PatchUse, err error) {
	documents, err := manifest.Values("patch", []byte(p.Patch))
	if err != nil {
		return nil, err
	}

	if len(documents) == 0 {
		return []harmgate.PatchUse{unmatchedUse(p.Target, nil, warning)}, nil
	}

	for _, document := range documents {
		matches, err := matcher(p.Target, document)
		if err != nil {
			return nil, err
		}

		use := unmatchedUse(p.Target, document, warning)

		for _, o := range objects {
			if o.Unstructured == nil || !matches(o) {
				continue
			}
			result, err := editObject(*o, func(target *resource.Resource) error { return patchResource(target, *o, document) })
			if err != nil {
				return nil, fmt.Errorf("%s: %s", o.ID(), mask.New(mask.SecretsOf(o.Unstructured)).Text(err.Error()))
			}

			use.Matched = append(use.Matched, manifest.IDOf(cmp.Or(result, o.Unstructured)))
			use.Warning = ""
			o.Unstructured = result
		}

		uses = append(uses, use)
	}

	return uses, nil
}

// unmatchedUse returns the record of one document of a patch, before it has matched an object.
func unmatchedUse(target *addons.PatchTarget, document any, warning string) harmgate.PatchUse {
	described := namedBy(document).String()
	if target != nil {
		described = fmt.Sprintf("%+v", *target)
	}

	return harmgate.PatchUse{List: SpecPatches, Text: fmt.Sprint(document), Target: described, HasTarget: target != nil, Warning: warning}
}

// namedBy returns the object that a strategic merge patch names.
func namedBy(document any) manifest.ID {
	fields, _ := document.(map[string]any)

	return manifest.IDOf(&unstructured.Unstructured{Object: fields})
}

func matcher(t *addons.PatchTarget, document any) (func(*manifest.Object) bool, error) {
	if t == nil {
		id := namedBy(document)
		if id.Kind == "" || id.Name == "" {
			return nil, errors.New("set target, or give the patch a kind and metadata.name")
		}
		t = &addons.PatchTarget{Group: id.Group, Kind: id.Kind, Namespace: id.Namespace, Name: regexp.QuoteMeta(id.Name)}
	}
	names, err := types.NewSelectorRegex(selectorOf(t))
	byLabel, labelErr := labels.Parse(t.LabelSelector)
	byAnnotation, annotationErr := labels.Parse(t.AnnotationSelector)
	if err := errors.Join(err, labelErr, annotationErr); err != nil {
		return nil, fmt.Errorf("target: %w", err)
	}
	return func(o *manifest.Object) bool {
		k := o.GroupVersionKind()
		return names.MatchGvk(resid.Gvk{Group: k.Group, Version: k.Version, Kind: k.Kind}) &&
			names.MatchNamespace(o.GetNamespace()) && names.MatchName(o.GetName()) &&
			byLabel.Matches(labels.Set(o.GetLabels())) && byAnnotation.Matches(labels.Set(o.GetAnnotations()))
	}, nil
}

// editObject returns the edited copy of o, or nil if edit deletes it.
func editObject(o manifest.Object, edit func(*resource.Resource) error) (_ *unstructured.Unstructured, err error) {
	defer func() {
		if panicked := recover(); panicked != nil {
			err = fmt.Errorf("kustomize panicked: %v", panicked)
		}
	}()
	target, err := asResource(o.Object, o)
	if err != nil {
		return nil, err
	}
	if err := edit(target); err != nil || target.IsNilOrEmpty() {
		return nil, err
	}
	data, err := target.MarshalJSON()
	if err != nil {
		return nil, err
	}
	parsed, err := manifest.Parse(o.Source, data)
	if err != nil || len(parsed) == 0 {
		return nil, err
	}
	if o.GetName() == "" {
		parsed[0].SetName("")
	}
	return parsed[0].Unstructured, nil
}

func patchResource(target *resource.Resource, o manifest.Object, document any) error {
	switch patch := document.(type) {
	case map[string]any:
		merge, err := asResource(patch, o)
		if err != nil {
			return err
		}
		return target.ApplySmPatch(merge)
	case []any:
		operations, err := json.Marshal(patch)
		if err != nil {
			return err
		}
		// In a kustomize build, every object has an annotations map. A JSON patch that was written for kustomize
		// may therefore add an annotation without creating the map first. Set a temporary annotation, so that the
		// map exists here too.
		if err := target.PipeE(kyaml.SetAnnotation(placeholder, "")); err != nil {
			return err
		}
		if err := target.ApplyFilter(patchjson6902.Filter{Patch: string(operations)}); err != nil {
			return err
		}
		return errors.Join(target.PipeE(kyaml.ClearAnnotation(placeholder)), kyaml.ClearEmptyAnnotations(&target.RNode))
	}
	return errors.New("the patch is neither a strategic merge patch nor a list of JSON 6902 operations")
}

// asResource converts fields to a kustomize resource with the kind and name of o.
func asResource(fields map[string]any, o manifest.Object) (*resource.Resource, error) {
	u := (&unstructured.Unstructured{Object: fields}).DeepCopy()
	u.SetGroupVersionKind(o.GroupVersionKind())
	u.SetName(cmp.Or(o.GetName(), o.GetGenerateName())) // kustomize requires a name
	data, err := yaml.Marshal(u.Object)
	if err != nil {
		return nil, err
	}
	return provider.NewDefaultDepProvider().GetResourceFactory().FromBytes(data)
}
