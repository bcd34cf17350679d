package folder

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	_ "unsafe" // for go:linkname

	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/kustomize/api/resmap"
	"sigs.k8s.io/kustomize/api/resource"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/resid"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/manifest"
)

// This file observes what each patch in a kustomization matches.
//
// kustomize does not report that, and has no option for it. A marker patch would alter the objects, and would vanish
// with those that a patch deletes. So a build wraps kustomize's own transformers.

// transformerFactories is kustomize's table of built-in transformers. The compiler cannot check this declaration, so
// compare it with the original when upgrading kustomize.
//
//go:linkname transformerFactories sigs.k8s.io/kustomize/api/internal/plugins/builtinhelpers.TransformerFactories
var transformerFactories map[int]func() resmap.TransformerPlugin

// selection is one use of a patch, with the resources that it has matched.
type selection struct {
	harmgate.PatchUse

	resources []*resource.Resource
}

// observeTargets appends to selections until stop is called. The caller must hold kustomizeLock until then.
func observeTargets(selections *[]selection) (stop func()) {
	original := maps.Clone(transformerFactories)

	for kind, create := range original {
		transformerFactories[kind] = func() resmap.TransformerPlugin {
			return &observedTransformer{TransformerPlugin: create(), selections: selections}
		}
	}

	return func() { maps.Copy(transformerFactories, original) }
}

// patchUses returns the records of a finished build. kustomize applies prefixes, namespaces and hashes in place, so each
// resource now has its final name. One that a patch has deleted retains the name that it was matched under.
func patchUses(selections []selection) (uses []harmgate.PatchUse) {
	for _, s := range selections {
		for i, r := range s.resources {
			if !r.IsNilOrEmpty() {
				s.Matched[i] = idOf(r)
			}
		}

		uses = append(uses, s.PatchUse)
	}

	return uses
}

func idOf(r *resource.Resource) manifest.ID {
	id := r.CurId()

	return manifest.ID{GroupKind: schema.GroupKind{Group: id.Group, Kind: id.Kind}, Namespace: id.Namespace, Name: id.Name}
}

type observedTransformer struct {
	resmap.TransformerPlugin

	dir        string
	config     []byte
	selections *[]selection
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

// Select returns and records the objects that the target of a patch selects.
func (r observedResources) Select(target types.Selector) ([]*resource.Resource, error) {
	text, _ := json.Marshal(target) // a selector holds only strings, so encoding cannot fail

	selected, err := r.ResMap.Select(target)
	r.by.record(harmgate.PatchUse{Target: string(text), HasTarget: true}, selected...)

	return selected, err
}

// GetById returns and records the object that a patch without a target names. The build fails if there is none.
func (r observedResources) GetById(id resid.ResId) (*resource.Resource, error) { //nolint:revive,staticcheck // the name is kustomize's
	found, err := r.ResMap.GetById(id)
	if err == nil {
		r.by.record(harmgate.PatchUse{Target: id.String()}, found)
	}

	return found, err
}

func (t *observedTransformer) record(use harmgate.PatchUse, matched ...*resource.Resource) {
	var patch struct{ Path, Patch, JSONOp string }

	_ = yaml.Unmarshal(t.config, &patch) // the transformer has parsed it already

	use.List = t.dir
	use.Text = patch.Path + patch.Patch + patch.JSONOp

	for _, r := range matched {
		use.Matched = append(use.Matched, idOf(r))
	}

	if len(matched) == 0 {
		use.Warning = fmt.Sprintf("%skustomization: the patch with the target %s matches no object", t.dir, use.Target)
	}

	*t.selections = append(*t.selections, selection{PatchUse: use, resources: matched})
}
