// Command crdbounds rewrites generated CRDs, so that they refuse the values that their Go types cannot decode.
//
//	crdbounds CRD...
//
// Markers cannot do this for the fields of imported types, and would be forgotten on a new field. The bounds are not
// CEL rules, because older API servers evaluate the spec's rules on each status update, also for a stored object.
package main

import (
	"cmp"
	"fmt"
	"math"
	"os"

	apiextensions "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

const (
	// timePattern is what metav1.Time parses. The format date-time also admits lower-case letters, trailing text and
	// any offset.
	timePattern = `^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$`

	// quantityPattern allows only a short, whole exponent. Parsing 1e-999999999 computes a billion digits.
	quantityPattern   = `^[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?0*[0-9]{1,3})?$`
	maxQuantityLength = 128
)

// manifest is a CustomResourceDefinition without its status.
type manifest struct {
	metav1.TypeMeta `json:",inline"`

	Metadata metav1.ObjectMeta                          `json:"metadata"`
	Spec     apiextensions.CustomResourceDefinitionSpec `json:"spec"`
}

func main() {
	for _, path := range os.Args[1:] {
		if err := rewrite(path); err != nil {
			_, _ = fmt.Fprintf(os.Stderr, "crdbounds: %s: %v\n", path, err)

			os.Exit(1)
		}
	}
}

func rewrite(path string) error {
	var crd manifest

	text, err := os.ReadFile(path) // #nosec G304 G703 -- named on the command line
	if err = cmp.Or(err, yaml.UnmarshalStrict(text, &crd)); err != nil {
		return err
	}

	for _, version := range crd.Spec.Versions {
		addBounds(version.Schema.OpenAPIV3Schema)
	}

	if text, err = yaml.Marshal(crd); err != nil {
		return err
	}

	return os.WriteFile(path, append([]byte("---\n"), text...), 0o644) // #nosec G306 G703 -- a generated source file
}

// addBounds restricts s and its nested schemas to the range of their Go types.
func addBounds(s *apiextensions.JSONSchemaProps) {
	switch {
	case s.XIntOrString && s.Pattern != "": // a resource.Quantity
		s.Pattern = quantityPattern
		s.MaxLength = new(int64(maxQuantityLength))
	case s.XIntOrString, s.Format == "int32":
		s.Minimum = cmp.Or(s.Minimum, new(float64(math.MinInt32)))
		s.Maximum = cmp.Or(s.Maximum, new(float64(math.MaxInt32)))
	case s.Format == "date-time":
		s.Pattern = timePattern
	case s.Items != nil:
		addBounds(s.Items.Schema)
	case s.AdditionalProperties != nil:
		addBounds(s.AdditionalProperties.Schema)
	}

	for name, property := range s.Properties {
		addBounds(&property)
		s.Properties[name] = property
	}
}
