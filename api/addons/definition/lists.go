package definition

import (
	"fmt"
	"regexp"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

const (
	maxValuesFrom   = 16
	maxDifferences  = 64
	maxPointers     = 32
	maxDependencies = 32
	maxPatches      = 64
)

var pointerForm = regexp.MustCompile(`^(/([^/~]|~[01])*)+$`)

func (p *problems) valuesFrom(sources []addons.ValuesSource) {
	p.atMostItems("valuesFrom", len(sources), maxValuesFrom)
	for i, s := range sources {
		field := fmt.Sprintf("valuesFrom[%d]", i)
		if (s.SecretRef == nil) == (s.ConfigMapRef == nil) {
			p.add(field, "set exactly one of secretRef and configMapRef in each of valuesFrom")
			continue
		}
		ref, name := s.SecretRef, ".secretRef"
		if ref == nil {
			ref, name = s.ConfigMapRef, ".configMapRef"
		}
		p.dataRef(field+name, addons.DataRef{Name: ref.Name, Namespace: ref.Namespace})
		p.atMost(field+".targetPath", s.TargetPath, maxName)
		p.atMost(field+name+".key", ref.Key, maxName)
	}
}

func (p *problems) ignoreDifferences(all []addons.IgnoredDifference) {
	p.atMostItems("ignoreDifferences", len(all), maxDifferences)
	for i, d := range all {
		field := fmt.Sprintf("ignoreDifferences[%d]", i)
		p.atMost(field+".group", d.Group, maxName)
		p.required(field+".kind", d.Kind, maxLabel)
		p.atMost(field+".namespace", d.Namespace, maxLabel)
		p.atMost(field+".name", d.Name, maxName)
		if len(d.JSONPointers) == 0 {
			p.add(field+".jsonPointers", "%s.jsonPointers is missing", field)
		}
		p.atMostItems(field+".jsonPointers", len(d.JSONPointers), maxPointers)
		for j, pointer := range d.JSONPointers {
			p.matches(fmt.Sprintf("%s.jsonPointers[%d]", field, j), pointer, maxPath, pointerForm, "write a JSON pointer such as /spec/replicas")
		}
	}
}

func (p *problems) patches(list string, all []addons.Patch) {
	eachItem(p, list, all, maxPatches, func(field string, patch addons.Patch) {
		p.required(field+".patch", patch.Patch, maxText)
		if patch.Target != nil {
			p.target(field+".target", *patch.Target)
		}
	})
}

func (p *problems) target(field string, t addons.PatchTarget) {
	p.atMost(field+".group", t.Group, maxName)
	p.atMost(field+".version", t.Version, maxName)
	p.atMost(field+".kind", t.Kind, maxName)
	p.atMost(field+".namespace", t.Namespace, maxName)
	p.atMost(field+".name", t.Name, maxName)
	p.atMost(field+".labelSelector", t.LabelSelector, maxPath)
	p.atMost(field+".annotationSelector", t.AnnotationSelector, maxPath)
}

// eachItem checks the length of a list, and each of its items.
func eachItem[T any](p *problems, list string, items []T, limit int, check func(field string, item T)) {
	p.atMostItems(list, len(items), limit)
	for i, item := range items {
		check(fmt.Sprintf("%s[%d]", list, i), item)
	}
}

func (p *problems) dependsOn(name string, all []addons.Dependency) {
	p.atMostItems("dependsOn", len(all), maxDependencies)
	seen := map[string]bool{}
	for i, d := range all {
		field := fmt.Sprintf("dependsOn[%d].name", i)
		switch {
		case !p.required(field, d.Name, maxLabel):
		case d.Name == name:
			p.add(field, "an add-on cannot depend on itself: remove its own name from dependsOn")
		case seen[d.Name]:
			p.add(field, "dependsOn lists %s twice", quoted(d.Name))
		}
		seen[d.Name] = true
	}
}

func (p *problems) atMostItems(field string, n, limit int) {
	if n > limit {
		p.add(field, "%s has %d items; the limit is %d", field, n, limit)
	}
}
