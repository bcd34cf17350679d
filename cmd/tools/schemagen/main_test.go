package main

import (
	"bytes"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"sigs.k8s.io/yaml"

	parser "example.com/fairlead/internal/addons/definition"
)

func TestTheSchemaAgreesWithTheParser(t *testing.T) {
	published, err := jsonschema.NewCompiler().Compile("../../../deploy/schema/addon-definition.json")
	if err != nil {
		t.Fatal(err)
	}
	const start, chart = "name: a\nnamespace: a\n", "helm: {repo: 'https://charts.example', chart: a, version: '1.0'}\n"
	const everywhere = start + chart + "clusters: all\n"

	clusters := parser.ParseClusters("clusters.yaml", []byte("clusters: [{name: one, variables: {env: prod, crds: Skip}}, {name: two}]"))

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

		start + chart + "clusters: [one, {env: prod}]\nexceptClusters: [two]":                           true,
		everywhere + "releaseName: a-${{ cluster.env }}\ncrds: ${{ cluster.crds }}":                     true,
		everywhere + "overrides: [{clusters: [one], helm: {version: '2'}, values: {a: null}, prune: }]": true,
		everywhere + "overrides: [{clusters: [one], lists: append, dependsOn: [{name: b}]}]":            true,
		everywhere + "overrides: [{clusters: [one], helm: null, git: {path: a}}]":                       true,
		"name: a\nclusters: all\noverrides: [{clusters: all, namespace: a, git: {path: a}}]":            true,
		start + chart + "clusters: one":                         false,
		start + chart + "clusters:":                             false,
		start + chart + "exceptClusters: [one]":                 false,
		start + chart + "overrides: []":                         false,
		everywhere + "releaseName: A":                           false,
		everywhere + "overrides: [{clusters: all, lists: add}]": false,
		everywhere + "lists: append":                            false,
		everywhere + "overrides: [{prune: true}]":               false,
		everywhere + "overrides: [{clusters: all, name: b}]":    false,
		everywhere + "overrides: [{clusters: all, prun: true}]": false,
		everywhere + "overrides: [{clusters: [{env: [prod]}]}]": false,
	} {
		template, parseErr := parser.ParseTemplate("a.yaml", []byte(text))
		if parseErr == nil {
			_, parseErr = template.Resolve(clusters, "one", nil)
		}

		if err := validate(t, published, text); (err == nil) != valid || (parseErr == nil) != valid {
			t.Errorf("want valid=%t for\n%s\nschema: %v\nparser: %v", valid, text, err, parseErr)
		}
	}
}

func TestTheClustersSchemaAgreesWithTheParser(t *testing.T) {
	published, err := jsonschema.NewCompiler().Compile("../../../deploy/schema/clusters.json")
	if err != nil {
		t.Fatal(err)
	}

	for text, valid := range map[string]bool{
		"clusters: [{name: a}]": true,
		"defaults: {a: 1}\nclusters: [{name: a, variables: {b-c: [1], d: {e: f}}, kubeVersion: '1.34', apiVersions: [a/v1]}]": true,
		"defaults:\nclusters: [{name: a, variables: }]":                                                                       true,
		"clusters: []":                                false,
		"clusters: [{}]":                              false,
		"clusters: [a]":                               false,
		"clusters: [{name: a b}]":                     false,
		"clusters: [{name: a, labels: {}}]":           false,
		"clusters: [{name: a, kubeVersion: 1.34}]":    false,
		"clusters: [{name: a, variables: {name: b}}]": false,
		"clusters: [{name: a, variables: {a.b: c}}]":  false,
		"clusters: [{name: a, variables: {a: }}]":     false,
		"default: {}\nclusters: [{name: a}]":          false,
	} {
		parsed := parser.ParseClusters("clusters.yaml", []byte(text))

		parseErr := parsed.Err
		if parseErr == nil {
			parseErr = parsed.All[0].Err
		}

		if err := validate(t, published, text); (err == nil) != valid || (parseErr == nil) != valid {
			t.Errorf("want valid=%t for\n%s\nschema: %v\nparser: %v", valid, text, err, parseErr)
		}
	}
}

func validate(t *testing.T, s *jsonschema.Schema, text string) error {
	t.Helper()

	asJSON, err := yaml.YAMLToJSON([]byte(text))
	if err != nil {
		t.Fatal(err)
	}

	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(asJSON))
	if err != nil {
		t.Fatal(err)
	}

	return s.Validate(value)
}
