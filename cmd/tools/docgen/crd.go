package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	apiextensions "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"
)

type schema = apiextensions.JSONSchemaProps

// crdPage takes the YAML of a CRD, and returns its kind and its reference page. The page has one table per object
// in the schema.
func crdPage(text []byte) (kind, page string, err error) {
	var crd apiextensions.CustomResourceDefinition
	if err := yaml.Unmarshal(text, &crd); err != nil {
		return "", "", err
	}
	if len(crd.Spec.Versions) != 1 || crd.Spec.Versions[0].Schema == nil {
		return "", "", errors.New("the CRD must have exactly one version, with a schema")
	}
	names, version := crd.Spec.Names, crd.Spec.Versions[0]
	root := version.Schema.OpenAPIV3Schema
	for _, standard := range []string{"apiVersion", "kind", "metadata"} {
		delete(root.Properties, standard)
	}
	page = "# " + names.Kind + " reference\n\n" + prose(root.Description) + "\n" + table("API version", "Scope", "Resource names") +
		row(code(crd.Spec.Group+"/"+version.Name), string(crd.Spec.Scope), code(strings.Join(append([]string{names.Plural}, names.ShortNames...), "`, `")))
	return names.Kind, page + objectSection("", root), nil
}

// objectSection lists the fields of s, followed by a section for each field that has fields of its own. prefix
// is the path of s with a trailing dot, or "" for the root.
func objectSection(prefix string, s *schema) string {
	page := table("Field", "Type", "Description", "Default and validation")
	var sections string
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		field := s.Properties[name]
		title, limits := code(name), constraints(&field)
		if slices.Contains(s.Required, name) {
			limits = append([]string{"**required**"}, limits...)
		}
		if object := element(&field); len(object.Properties) > 0 {
			title = "[" + title + "](#" + strings.ToLower(strings.ReplaceAll(prefix, ".", "")+name) + ")"
			sections += "\n## " + prefix + name + "\n" + objectSection(prefix+name+".", object)
		}
		page += row(title, code(typeName(&field)), prose(field.Description), strings.Join(limits, "; "))
	}
	if rules := ruleMessages(s); len(rules) > 0 {
		page += "\nValidation:\n\n- " + strings.Join(rules, "\n- ") + "\n"
	}
	return page + sections
}

// element returns the schema of the items of a list or the values of a map, and otherwise s.
func element(s *schema) *schema {
	switch {
	case s.Items != nil:
		return s.Items.Schema
	case s.AdditionalProperties != nil && s.AdditionalProperties.Schema != nil:
		return s.AdditionalProperties.Schema
	}
	return s
}

func typeName(s *schema) string {
	switch inner := element(s); {
	case s.Items != nil:
		return "[]" + typeName(inner)
	case inner != s:
		return "map[string]" + typeName(inner)
	case s.XIntOrString:
		return "integer or string"
	case s.Format == "date-time":
		return "timestamp"
	}
	return cmp.Or(s.Type, "any")
}

// constraints describes the default and the validation of a field. It omits the limits on string
// lengths, most of which only bound the cost of CEL rules.
func constraints(s *schema) []string {
	var list []string
	if s.Default != nil {
		list = append(list, "default "+literal(*s.Default))
	}
	if s.MinItems != nil {
		list = append(list, fmt.Sprintf("%d or more items", *s.MinItems))
	}
	if s.MaxItems != nil {
		list = append(list, fmt.Sprintf("at most %d items", *s.MaxItems))
	}
	if len(s.Properties) > 0 {
		return list // objectSection lists an object's validation rules in the object's own section
	}
	list = append(list, valueConstraints(element(s))...)
	if inner := element(s); inner != s && len(inner.Properties) == 0 {
		list = append(list, ruleMessages(inner)...)
	}
	return append(list, ruleMessages(s)...)
}

func valueConstraints(s *schema) []string {
	var list, values []string
	for _, value := range s.Enum {
		values = append(values, literal(value))
	}
	if len(values) > 0 {
		list = append(list, "one of "+strings.Join(values, ", "))
	}
	if s.Minimum != nil {
		list = append(list, fmt.Sprintf("minimum %.0f", *s.Minimum))
	}
	if s.Maximum != nil {
		list = append(list, fmt.Sprintf("maximum %.0f", *s.Maximum))
	}
	if s.Pattern != "" && !s.XIntOrString { // skip an int-or-string: the pattern of a resource.Quantity is unreadable
		list = append(list, "matches "+code(s.Pattern))
	}
	return list
}

func ruleMessages(s *schema) []string {
	var list []string
	for _, rule := range s.XValidations {
		list = append(list, cmp.Or(prose(rule.Message), code(rule.Rule)))
	}
	return list
}

// literal formats a JSON value as it is written in YAML.
func literal(value apiextensions.JSON) string {
	var text string
	if json.Unmarshal(value.Raw, &text) != nil || text == "" {
		text = string(value.Raw)
	}
	return code(text)
}
