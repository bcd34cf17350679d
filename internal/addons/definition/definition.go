// Package definition parses and validates add-on definition files, and resolves them for one cluster of a clusters
// file. The catalog (catalog*.go) lists the add-ons offered for installation, and builds their definitions.
package definition

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	yaml3 "go.yaml.in/yaml/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// Definition is a parsed add-on definition file.
type Definition struct {
	// Name is the name of the add-on.
	Name string
	// Spec is the spec of the Addon. Source.Git.Repo is empty if the source is in the same repository as the
	// definition; the caller must then set it, because an Addon requires it.
	Spec addons.AddonSpec
}

// Addon returns the Addon object that d defines. It shares no memory with d.
func (d *Definition) Addon() *addons.Addon {
	return &addons.Addon{
		TypeMeta:   metav1.TypeMeta{APIVersion: addons.GroupVersion.String(), Kind: "Addon"},
		ObjectMeta: metav1.ObjectMeta{Name: d.Name},
		Spec:       *d.Spec.DeepCopy(),
	}
}

// SetDefaults applies the CRD's defaults, so that an unchanged definition equals the stored spec.
func SetDefaults(spec *addons.AddonSpec) {
	spec.ReplacePolicy = cmp.Or(spec.ReplacePolicy, addons.ReplaceNever)
	for _, from := range spec.ValuesFrom {
		ref := cmp.Or(from.SecretRef, from.ConfigMapRef)
		ref.Key = cmp.Or(ref.Key, "values.yaml")
	}
}

// content is the schema of a definition file. It has the fields of AddonSpec, with three differences: helm, git
// and oci are at the top level instead of under source; values is a map instead of YAML text; and the fields in
// unsupportedFields are rejected.
type content struct {
	Name   string             `json:"name"`
	Helm   *addons.HelmSource `json:"helm"`
	Git    *addons.GitSource  `json:"git"`
	OCI    *addons.OCISource  `json:"oci"`
	Values json.RawMessage    `json:"values"`

	addons.AddonSpec `json:",inline"`
}

// unsupportedFields lists the fields that a definition must not have, each with the advice to show the user.
var unsupportedFields = map[string]string{
	"apiVersion":        "the file is not a Kubernetes manifest; write name and the fields of the Addon's spec at the top level",
	"source":            "put helm, git or oci at the top level",
	"plugin":            "config management plugins are not supported; commit the plugin's output",
	"directory.jsonnet": "Jsonnet is not supported; commit its output",
	"lists":             "put it in an override, where it says whether that override's lists append or replace",
	"approve":           "a plan is approved on the Addon object, not in git",
	"syncRequest":       "a sync is requested on the Addon object, not in git",
}

// Parse parses and validates a definition. The error lists the problems found, normally as file:line: cause.
// Syntax is checked first, then field names and types, then values. Parse stops at the first stage that fails.
//
// It refuses a definition that has the field clusters. ParseTemplate reads those too.
func Parse(file string, data []byte) (*Definition, error) {
	t, err := ParseTemplate(file, data)
	if err != nil {
		return nil, err
	}

	return t.Resolve(nil, "", nil)
}

// build validates an ordinary definition, and converts it. found may already hold problems.
func build(doc *document, found *problems) (d *Definition, err error) {
	found.checkShape(doc)
	if err := found.err(); err != nil {
		return nil, err
	}

	file := found.file

	var c content
	if err := json.Unmarshal(doc.json, &c); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	if c.Helm != nil && c.Git == nil && slices.ContainsFunc(c.ValuesFiles, inRepository) {
		// The values files need a git source. An empty one means the repository that holds the definition.
		c.Git = &addons.GitSource{}
	}
	c.Source = addons.AddonSource{Helm: c.Helm, Git: c.Git, OCI: c.OCI}
	// Quotes matter only if variables are substituted.
	written := &yaml3.Node{}
	if c.Substitute != nil {
		written = cmp.Or(entriesOf(doc.node)["values"], written)
	}
	if c.AddonSpec.Values, err = yamlOf(c.Values, written); err != nil {
		return nil, fmt.Errorf("%s: values: %w", file, err)
	}

	d = &Definition{Name: c.Name, Spec: c.AddonSpec}
	if err := found.checkLimits(d); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	found.checkRules(d)
	return d, found.err()
}
