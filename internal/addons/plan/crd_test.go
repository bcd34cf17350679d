package plan

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	apiextensions "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"
)

func TestDroppedFields(t *testing.T) {
	const (
		ab   = "{type: object, properties: {a: {type: string}, b: {type: string}}}"
		a    = "{type: object, properties: {a: {type: string}}}"
		open = "{type: object, x-kubernetes-preserve-unknown-fields: true}"
	)
	for name, tt := range map[string]struct {
		before, after string
		want          []string
	}{
		"widened":     {a, ab, nil},
		"opened":      {ab, open, nil},
		"narrowed":    {ab, a, []string{"spec.b"}},
		"closed":      {open, ab, []string{"spec.*"}},
		"in a list":   {"{type: array, items: " + ab + "}", "{type: array, items: " + a + "}", []string{"spec[].b"}},
		"in a map":    {"{additionalProperties: " + ab + "}", "{additionalProperties: " + a + "}", []string{"spec[].b"}},
		"other type":  {a, "{type: string}", []string{"spec (was object)"}},
		"to a number": {"{type: integer}", "{type: number}", nil},
	} {
		t.Run(name, func(t *testing.T) {
			var before, after apiextensions.JSONSchemaProps
			for schema, text := range map[*apiextensions.JSONSchemaProps]string{&before: tt.before, &after: tt.after} {
				if err := yaml.Unmarshal([]byte(text), schema); err != nil {
					t.Fatal(err)
				}
			}
			if diff := cmp.Diff(tt.want, droppedFields("spec", &before, &after)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestAVersionThatIsNoLongerServedIsDropped(t *testing.T) {
	v1 := apiextensions.CustomResourceDefinitionVersion{Name: "v1", Served: true}
	if diff := cmp.Diff([]string{"version v1"}, droppedFrom(v1, []apiextensions.CustomResourceDefinitionVersion{{Name: "v1"}})); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestANarrowerStorageVersionDropsFieldsUnlessAWebhookConverts(t *testing.T) {
	crd := func(storage string, strategy apiextensions.ConversionStrategyType) apiextensions.CustomResourceDefinitionSpec {
		var spec apiextensions.CustomResourceDefinitionSpec
		if err := yaml.Unmarshal([]byte(`versions:
- {name: v1, schema: {openAPIV3Schema: {properties: {a: {type: string}, b: {type: string}}}}}
- {name: v2, schema: {openAPIV3Schema: {properties: {a: {type: string}}}}}`), &spec); err != nil {
			t.Fatal(err)
		}
		for i, v := range spec.Versions {
			spec.Versions[i].Storage = v.Name == storage
		}
		spec.Conversion = &apiextensions.CustomResourceConversion{Strategy: strategy}
		return spec
	}
	const none, webhook = apiextensions.NoneConverter, apiextensions.WebhookConverter
	got := [][]string{
		droppedByStorageChange(crd("v1", none), crd("v2", none)),
		droppedByStorageChange(crd("v1", none), crd("v2", webhook)),
		droppedByStorageChange(crd("v2", none), crd("v1", none)),
	}
	if diff := cmp.Diff([][]string{{"stored field .b"}, nil, nil}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
