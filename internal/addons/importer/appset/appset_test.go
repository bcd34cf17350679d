package appset_test

import (
	"fmt"
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/internal/addons/importer/appset"
)

func TestGenerators(t *testing.T) {
	inputs := appset.Inputs{
		Clusters: func() []appset.Cluster {
			return []appset.Cluster{{Name: "Edge_1", Server: "https://edge.example", Labels: map[string]string{"env": "prod"}}}
		},
		Repository: func(string) (fs.FS, error) {
			return fstest.MapFS{
				"apps/a/config.json":       {Data: []byte(`{"app": {"port": 80}}`)},
				"apps/B_b/sub/config.json": {Data: []byte(`[{"app": {"port": 1}}, {"app": {"port": 2}}]`)},
				"apps/old/file":            {}, "apps/.hidden/file": {},
			}, nil
		},
	}
	const directories = "{git: {directories: [{path: apps/*}, {path: apps/old, exclude: true}]}}"
	for _, c := range []struct{ generator, name, more, want string }{
		{"{list: {elements: [{a: x, values: {b: z}}]}}", "{{ a }}-{{values.b}}-{{other}}", "", "x-z-{{other}}"},
		{directories, "{{path[0]}}-{{path.basenameNormalized}}", "", "apps-b-b apps-a"},
		{directories, "{{index .path.segments 1 | upper}}", "goTemplate: true", "B_B A"},
		{"{git: {files: [{path: apps/*/config.json}]}}", "{{path.basename}}-{{app.port}}", "", "sub-1 sub-2 a-80"},
		{"{git: {files: [{path: apps/a/*}], pathParamPrefix: p, values: {v: '{{.p.path.filename}}'}}}", "{{.values.v}}", "goTemplate: true", "config.json"},
		{"{clusters: {}}", "{{nameNormalized}}", "", "edge-1 in-cluster"},
		{"{clusters: {selector: {matchLabels: {env: prod}}}}", "{{metadata.labels.env}}", "", "prod"},
		{"{list: {elements: [{a: x}, {a: z}]}, selector: {matchExpressions: [{key: a, operator: NotIn, values: [x]}]}}", "{{a}}", "", "z"},
		{
			"{matrix: {generators: [{list: {elements: [{app: a}, {app: old}]}}, {git: {directories: [{path: 'apps/{{.app}}'}], values: {v: '{{.path.path}}'}}}]}}",
			"{{.app}}:{{.values.v}}", "goTemplate: true", "a:apps/a old:apps/old",
		},
		{
			"{merge: {mergeKeys: [a], generators: [{list: {elements: [{a: x, b: '1'}, {a: z, b: '1'}]}}, {list: {elements: [{a: z, b: '2'}, {a: w}]}}]}}",
			"{{a}}{{b}}", "", "x1 z2",
		},
		{"{list: {elements: [{a: x}], template: {metadata: {name: 'own-{{a}}'}}}}", "{{a}}", "", "own-x"},
		{"{list: {elements: [{a: x}]}}", "a", `goTemplate: true, templatePatch: "metadata: {name: patched-{{.a}} }"`, "patched-x"},
		{"{list: {elements: [{a: x}]}}", "{{.b}}", "goTemplate: true, goTemplateOptions: [missingkey=error]", `no entry for key "b"`},
		{"{list: {elements: [{a: x}]}}", "{{env `HOME`}}", "goTemplate: true", `function "env" not defined`},
		{"{pullRequest: {}}", "a", "", "pullRequest cannot be expanded"},
	} {
		var set unstructured.Unstructured
		if err := yaml.Unmarshal(fmt.Appendf(nil, "spec: {generators: [%s], template: {metadata: {name: %q}}, %s}", c.generator, c.name, c.more), &set.Object); err != nil {
			t.Fatal(err)
		}
		apps, err := appset.Expand(t.Context(), &set, inputs)
		var names []string
		for _, app := range apps {
			names = append(names, app.GetName())
		}
		if got := strings.Join(names, " "); got != c.want && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s with the name %s: got %q, %v, want %q", c.generator, c.name, got, err, c.want)
		}
	}
}
