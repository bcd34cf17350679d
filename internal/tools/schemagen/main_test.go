package main

import (
	"bytes"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"sigs.k8s.io/yaml"

	parser "example.com/fairlead/api/addons/definition"
)

func TestTheSchemaAgreesWithTheParser(t *testing.T) {
	published, err := jsonschema.NewCompiler().Compile("../../../deploy/schema/addon-definition.json")
	if err != nil {
		t.Fatal(err)
	}
	const start, chart = "name: a\nnamespace: a\n", "helm: {repo: 'https://charts.example', chart: a, version: '1.0'}\n"
	for text, valid := range map[string]bool{
		start + "git: {path: a}":                                              true,
		start + chart + "values: {a: [1]}\nvaluesFiles: [a.yaml]":             true,
		start + chart + "git: {path: a}\nvalues:\nremediation:\ncrds:":        true,
		start + "git: {path: a}\nkustomize: {}\nsubstitute: {values: {A: b}}": true,
		start:                                    false,
		"namespace: a\n" + chart:                 false,
		"name: A\nnamespace: a\n" + chart:        false,
		start + "helm: {chart: a, version: '1'}": false,
		start + "git: {path: a, branch: main}":   false,
		start + chart + "values: 'a: 1'":         false,
		start + chart + "crds: Never":            false,
		start + chart + "approve: a":             false,
		start + chart + "dependsOn: [a]":         false,
		start + "source: {git: {path: a}}":       false,
	} {
		asJSON, err := yaml.YAMLToJSON([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		value, err := jsonschema.UnmarshalJSON(bytes.NewReader(asJSON))
		if err != nil {
			t.Fatal(err)
		}
		_, parseErr := parser.Parse("a.yaml", []byte(text))
		if err := published.Validate(value); (err == nil) != valid || (parseErr == nil) != valid {
			t.Errorf("want valid=%t for\n%s\nschema: %v\nparser: %v", valid, text, err, parseErr)
		}
	}
}
