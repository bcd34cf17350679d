package render_test

import (
	"strings"
	"testing"

	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/render/rendertest"
)

// The expected values are those that `helm template` of Helm 4.2 and of Helm 3.22 print.
func TestDefaultsFollowTheHelmVersion(t *testing.T) {
	chart, err := render.Archive(rendertest.Pack(t, "top", map[string]string{
		"Chart.yaml":             "apiVersion: v2\nname: top\nversion: 1.0.0\ndependencies: [{name: sub, version: 1.0.0}, {name: sub, version: 1.0.0, alias: other}]\n",
		"values.yaml":            "alone: null\nboth: null\nm: {a: 1, b: null, c: null, deep: {d: null}}\nlist: [{a: null}]\nsub: {removed: null}\n---\nlater: 1\n",
		"templates/a.yaml":       "values: {{ toJson .Values }}",
		"charts/sub/Chart.yaml":  "apiVersion: v2\nname: sub\nversion: 1.0.0\n",
		"charts/sub/values.yaml": "removed: 1\nalone: null\nm: {a: null, b: 1}\n---\nlater: 2\n",
	}))
	if err != nil {
		t.Fatal(err)
	}
	values, err := render.Values([]byte("both: null\nown: null\nm: {a: 2, c: null}\nsub: {m: {b: null}}\n"))
	if err != nil {
		t.Fatal(err)
	}
	for version, want := range map[string]string{
		"":       `{"alone":null,"list":[{"a":null}],"m":{"a":2,"b":null,"c":null,"deep":{"d":null}},"other":{"global":{},"m":{"a":null,"b":1},"removed":1},"own":null,"sub":{"global":{},"m":{"a":null}}}`,
		"v4.2.0": `{"later":1,"list":[{"a":null}],"m":{"a":2,"c":null,"deep":{}},"other":{"global":{},"later":2,"m":{"b":1},"removed":1},"own":null,"sub":{"global":{},"later":2,"m":{"a":null}}}`,
	} {
		result, err := render.Chart(t.Context(), chart, render.Request{Release: "r", HelmVersion: version, Values: values, Capabilities: render.Capabilities{KubeVersion: "v1.37.0"}})
		if err != nil {
			t.Fatal(err)
		}
		if _, got, _ := strings.Cut(strings.TrimSpace(result.Text(false)), "values: "); got != want {
			t.Errorf("Helm %q:\n got %s\nwant %s", version, got, want)
		}
	}
}
