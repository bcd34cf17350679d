// Command schemagen reads the Addon CRD and writes the JSON Schema of the files that define add-ons in git.
//
//	schemagen CRD SCHEMA RESOLVED
//
// SCHEMA is for editors. RESOLVED is for the parser, and describes a definition after it is resolved for a cluster.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"sigs.k8s.io/yaml"
)

// schema is the part of a CRD's schema that is also JSON Schema draft 7.
type schema struct {
	Dialect     string             `json:"$schema,omitempty"`
	Title       string             `json:"title,omitempty"`
	Description string             `json:"description,omitempty"`
	Type        types              `json:"type,omitempty"`
	Enum        []json.RawMessage  `json:"enum,omitempty"`
	Default     json.RawMessage    `json:"default,omitempty"`
	Pattern     string             `json:"pattern,omitempty"`
	MinLength   *int64             `json:"minLength,omitempty"`
	MaxLength   *int64             `json:"maxLength,omitempty"`
	Minimum     *int64             `json:"minimum,omitempty"`
	Maximum     *int64             `json:"maximum,omitempty"`
	MinItems    *int64             `json:"minItems,omitempty"`
	MaxItems    *int64             `json:"maxItems,omitempty"`
	Items       *schema            `json:"items,omitempty"`
	Required    []string           `json:"required,omitempty"`
	AnyOf       []*schema          `json:"anyOf,omitempty"`
	Properties  map[string]*schema `json:"properties,omitempty"`
	Additional  json.RawMessage    `json:"additionalProperties,omitempty"`

	Ref          string              `json:"$ref,omitempty"`
	If           *schema             `json:"if,omitempty"`
	Else         *schema             `json:"else,omitempty"`
	Dependencies map[string][]string `json:"dependencies,omitempty"`
}

// types lists the JSON types that a field accepts. A CRD names one type per field. The function adapt adds "null"
// for optional fields.
type types []string

func (t *types) UnmarshalJSON(text []byte) error {
	*t = make(types, 1)
	return json.Unmarshal(text, &(*t)[0])
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "schemagen:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 3 {
		return errors.New("usage: schemagen CRD SCHEMA RESOLVED")
	}
	crd, err := os.ReadFile(args[0]) // #nosec G304 G703 -- named on the command line
	if err != nil {
		return err
	}

	s, err := generate(crd)
	if err != nil {
		return fmt.Errorf("%s: %w", args[0], err)
	}

	if err := write(args[2], s); err != nil {
		return err
	}

	return write(args[1], withClusters(s))
}

func write(file string, s *schema) error {
	text, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return err
	}

	return os.WriteFile(file, append(text, '\n'), 0o644) // #nosec G306 G703 -- a generated source file, which is not secret
}

func generate(text []byte) (*schema, error) {
	var crd struct {
		Spec struct {
			Versions []struct {
				Schema struct{ OpenAPIV3Schema schema }
			}
		}
	}
	if err := yaml.Unmarshal(text, &crd); err != nil {
		return nil, err
	}
	if len(crd.Spec.Versions) != 1 {
		return nil, errors.New("the CRD must have exactly one version")
	}

	return definition(crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"]), nil
}

// definition converts the schema of an Addon's spec into the schema of a definition file, which declares an add-on
// in git. The result must match the format that the Go package named definition parses.
func definition(s *schema) *schema {
	s.Dialect, s.Title = "http://json-schema.org/draft-07/schema#", "Fairlead add-on definition"
	s.Description = "An add-on in a GitSync's folder."
	maps.Copy(s.Properties, s.Properties["source"].Properties)
	for _, field := range []string{"source", "approve", "syncRequest"} {
		delete(s.Properties, field)
	}
	name := *s.Properties["namespace"]
	name.Description = "name of the add-on."
	s.Properties["name"] = &name
	// maxLength remains for the parser, which applies it to the values as text. JSON Schema ignores it for an object.
	values := s.Properties["values"]
	values.Type, values.Description = types{"object"}, "values are chart values. Use valuesFrom for secrets."
	s.Required = []string{"name", "namespace"}
	s.AnyOf = []*schema{{Required: []string{"helm"}}, {Required: []string{"git"}}, {Required: []string{"oci"}}}
	adapt(s)
	return s
}

// adapt changes s and its nested schemas to reject unknown fields and to accept null for optional ones. It also
// makes repo optional in a git source, where it defaults to the definition's own repository. A git source is
// recognized by having the fields repo and revision.
func adapt(s *schema) {
	if s.Items != nil {
		adapt(s.Items)
	}
	if s.Properties == nil {
		return
	}
	s.Additional = json.RawMessage("false")
	if repo := s.Properties["repo"]; repo != nil && s.Properties["revision"] != nil {
		s.Required = slices.DeleteFunc(s.Required, func(field string) bool { return field == "repo" })
		repo.Description += "\nDefaults to the repository that holds the definition."
	}
	for name, field := range s.Properties {
		adapt(field)
		if !slices.Contains(s.Required, name) && field.Type != nil {
			field.Type = append(field.Type, "null")
			if field.Enum != nil {
				field.Enum = append(field.Enum, json.RawMessage("null"))
			}
		}
	}
}
