package folder

import (
	"maps"
	"strings"
	_ "unsafe" // for go:linkname

	"sigs.k8s.io/kustomize/api/resmap"
	"sigs.k8s.io/kustomize/api/resource"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/yaml"
)

// This file observes what the target of each patch in a kustomization selects.
//
// kustomize does not report that, and has no option for it. A marker patch would alter the objects, and would vanish
// with those that a patch deletes. So a build wraps kustomize's own transformers.

// Selection is one use of a patch that has a target. A base or component has one for each time that it is included.
type Selection struct {
	// Dir is the folder of the kustomization.
	Dir    string
	Target types.Selector
	// Patch is the patch's file name or inline text.
	Patch   string
	Matched bool
}

// transformerFactories is kustomize's table of built-in transformers. The compiler cannot check this declaration, so
// compare it with the original when upgrading kustomize.
//
//go:linkname transformerFactories sigs.k8s.io/kustomize/api/internal/plugins/builtinhelpers.TransformerFactories
var transformerFactories map[int]func() resmap.TransformerPlugin

// observeTargets appends to selections until stop is called. The caller must hold kustomizeLock until then.
func observeTargets(selections *[]Selection) (stop func()) {
	original := maps.Clone(transformerFactories)

	for kind, create := range original {
		transformerFactories[kind] = func() resmap.TransformerPlugin {
			return &observedTransformer{TransformerPlugin: create(), selections: selections}
		}
	}

	return func() { maps.Copy(transformerFactories, original) }
}

type observedTransformer struct {
	resmap.TransformerPlugin

	dir        string
	config     []byte
	selections *[]Selection
}

// Config implements resmap.Configurable.
func (t *observedTransformer) Config(h *resmap.PluginHelpers, config []byte) error {
	t.dir = strings.TrimPrefix(h.Loader().Root()+"/", mount+"/")
	t.config = config

	return t.TransformerPlugin.Config(h, config)
}

// Transform implements resmap.Transformer.
func (t *observedTransformer) Transform(m resmap.ResMap) error {
	return t.TransformerPlugin.Transform(observedResources{ResMap: m, by: t})
}

type observedResources struct {
	resmap.ResMap

	by *observedTransformer
}

// Select returns the objects that target selects, and records whether there are any.
func (r observedResources) Select(target types.Selector) ([]*resource.Resource, error) {
	var patch struct{ Path, Patch, JSONOp string }

	_ = yaml.Unmarshal(r.by.config, &patch) // the transformer has parsed it already

	selected, err := r.ResMap.Select(target)
	*r.by.selections = append(*r.by.selections, Selection{
		Dir: r.by.dir, Target: target, Patch: patch.Path + patch.Patch + patch.JSONOp, Matched: len(selected) > 0,
	})

	return selected, err
}
