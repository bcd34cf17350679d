package definition

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

const (
	maxValuesFiles = 32
	maxParameters  = 128
	maxItems       = 64
)

var variableForm = regexp.MustCompile(`^[_A-Za-z][_A-Za-z0-9]*$`)

// build checks the fields that control how a source is rendered.
func (p *problems) build(spec *addons.AddonSpec) {
	eachItem(p, "valuesFiles", spec.ValuesFiles, maxValuesFiles, func(field, file string) {
		if p.required(field, file, maxPath) {
			p.repositoryPath(field, strings.TrimPrefix(file, addons.ChartFilePrefix))
		}
	})
	eachItem(p, "parameters", spec.Parameters, maxParameters, func(field string, v addons.Parameter) {
		p.required(field+".name", v.Name, maxPath)
		p.atMost(field+".value", v.Value, maxText)
	})
	eachItem(p, "images", spec.Images, maxItems, p.image)
	eachItem(p, "omit", spec.Omit, maxItems, p.target)
	p.metadata("namespaceMetadata", spec.NamespaceMetadata)
	if d := spec.Directory; d != nil {
		eachItem(p, "directory.include", d.Include, maxItems, p.pathText)
		eachItem(p, "directory.exclude", d.Exclude, maxItems, p.pathText)
	}
	if spec.Kustomize != nil {
		p.kustomize(spec.Kustomize)
	}
	if spec.Substitute != nil {
		p.substitute(spec.Substitute)
	}
	switch d := spec.Decryption; {
	case d == nil:
	case d.SecretRef != addons.DataRef{}:
		p.dataRef("decryption.secretRef", d.SecretRef)
	case !d.KeyService:
		p.add("decryption", "decryption.secretRef.name is missing: set it, or set decryption.keyService")
	}
}

func (p *problems) kustomize(k *addons.Kustomize) {
	if k.Namespace != "" {
		p.label("kustomize.namespace", k.Namespace)
	}
	p.atMost("kustomize.namePrefix", k.NamePrefix, maxName)
	p.atMost("kustomize.nameSuffix", k.NameSuffix, maxName)
	p.patches("kustomize.patches", k.Patches)
	p.metadata("kustomize.commonMetadata", k.CommonMetadata)
	eachItem(p, "kustomize.components", k.Components, maxItems, p.pathText)
	eachItem(p, "kustomize.images", k.Images, maxItems, p.image)
	eachItem(p, "kustomize.replicas", k.Replicas, maxItems, func(field string, r addons.Replica) {
		p.required(field+".name", r.Name, maxName)
		if r.Count < 0 {
			p.add(field+".count", "%s.count must not be negative", field)
		}
	})
}

func (p *problems) substitute(s *addons.Substitute) {
	for _, name := range slices.Sorted(maps.Keys(s.Values)) {
		if !variableForm.MatchString(name) {
			p.add("substitute.values."+name, "%s is not a variable name: use letters, digits and underscores", quoted(name))
		}
	}
	eachItem(p, "substitute.from", s.From, maxValuesFrom, func(field string, from addons.VariablesSource) {
		switch {
		case (from.SecretRef == nil) == (from.ConfigMapRef == nil):
			p.add(field, "set exactly one of secretRef and configMapRef in each of substitute.from")
		case from.SecretRef != nil:
			p.dataRef(field+".secretRef", *from.SecretRef)
		default:
			p.dataRef(field+".configMapRef", *from.ConfigMapRef)
		}
	})
}

func (p *problems) image(field string, image addons.Image) {
	p.required(field+".name", image.Name, maxPath)
	p.atMost(field+".newName", image.NewName, maxPath)
	p.atMost(field+".newTag", image.NewTag, maxName)
	p.atMost(field+".digest", image.Digest, maxName)
}

func (p *problems) metadata(field string, m *addons.Metadata) {
	if m == nil {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(m.Labels)) {
		if found := append(validation.IsQualifiedName(key), validation.IsValidLabelValue(m.Labels[key])...); len(found) > 0 {
			p.add(field+".labels."+key, "%s.labels: %s: %s", field, quoted(key), found[0])
		}
	}
}

func (p *problems) dataRef(field string, ref addons.DataRef) {
	p.required(field+".name", ref.Name, maxName)
	if ref.Namespace != "" {
		p.label(field+".namespace", ref.Namespace)
	}
}

func (p *problems) pathText(field, value string) { p.required(field, value, maxPath) }

func inRepository(valuesFile string) bool {
	return !strings.HasPrefix(valuesFile, addons.ChartFilePrefix)
}
