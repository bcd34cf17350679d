package source_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/source"
)

func TestWarningsNameThePlaceOfAnAlteredValue(t *testing.T) {
	const secret = "apiVersion: v1\nkind: Secret\nmetadata: {name: out}\n"
	const vars = `substitute: {values: {ID: "012", quote: '"', LIST: "{a,b}", FIELD: "b: c"}}` + "\n"
	for name, tt := range map[string]struct{ spec, file, want, warning string }{
		"an unquoted variable": {spec: vars + "values:\n  v: ${ID}", want: "10", warning: "spec.values, v: the value of ${ID} does not arrive unchanged"},
		"a function":           {spec: vars + "values:\n  v: ${ID:0:2}", want: "1", warning: "spec.values, v: the value of ${ID}"},
		"a default":            {spec: vars + "values:\n  v: ${UNSET:=010}", want: "8"},
		"a quoted default":     {spec: vars + `values: {v: "${UNSET:=a\\b}${UNSET:=${ID}}"}`, want: `a\b012`},
		"a mixed default":      {spec: vars + `values: {v: "${UNSET:=a\\b${ID}}"}`, want: `a\b012`, warning: "the value of ${UNSET}"},
		"an escaped variable":  {spec: vars + "values:\n  v: $${ID}", want: "${ID}"},
		"two dollar signs":     {spec: vars + "values:\n  v: pa$$w", want: "pa$w", warning: "spec.values, v: $$ becomes $"},
		"Flux's quotes":        {spec: vars + "values:\n  v: ${quote}${ID}${quote}", want: "012"},
		"a merged anchor":      {spec: vars + `values: {a: &a {v: "${ID}"}, <<: *a}`, want: "012"},
		"a comment":            {spec: vars, file: "v: 1 # ${ID} $$", want: "1"},
		"a variable as YAML":   {spec: vars, file: "v: 1\n${FIELD}\nw: 2", want: "1", warning: "values.yaml is not valid YAML without its variables"},
		"a control character":  {spec: `substitute: {values: {V: "a\x85"}}`, file: `v: "${V}"`, want: "a\u0085", warning: "variable V is not UTF-8 text or has U+0085"},
		"a list parameter":     {spec: `parameters: [{name: v, value: '{a\,b,c}'}]`, want: "[a,b c]"},
		"a backslash":          {spec: `parameters: [{name: v, value: 'pa\ss'}]`, want: "pass", warning: "spec.parameters[0]: the value does not arrive unchanged at v"},
		"a targetPath": {
			spec: "valuesFrom: [{secretRef: {name: in, key: text}, targetPath: v}]", want: "pass", warning: "spec.valuesFrom[0]: Secret in, key text does not arrive unchanged at v",
		},
		"binary data":         {spec: "valuesFrom: [{secretRef: {name: in, key: binary}, targetPath: v, literal: true}]", want: "(missing)", warning: "key binary is not UTF-8"},
		"documents in Helm 3": {file: "v: first\n---\nv: second", want: "first", warning: "values.yaml has several YAML documents"},
		"documents in Helm 4": {spec: "helmVersion: v4.2.0", file: "---\nv: first\n---\n# nothing\n---\nv: second", want: "second"},
		"an empty document":   {file: "---\nv: first\n---\n", want: "first"},
		"a manifest":          {spec: vars, file: secret + "stringData: {v: pa$$w}", want: "pa$w", warning: "object Secret out, stringData.v: $$ becomes $"},
		"quotes in manifests": {spec: vars, file: secret + "stringData:\n  v: ${quote}${ID}${quote}", want: "012"},
	} {
		text := "git: {path: chart}\nvaluesFiles: [values.yaml]\n"
		if strings.HasPrefix(tt.file, secret) {
			text = "git: {path: .}\ndirectory: {include: [values.yaml]}\n"
		}
		o := source.Offline{ShowSecrets: true, Objects: []manifest.Object{secretObject("in", map[string]string{"text": `pa\ss`, "binary": "\xff"})}}
		out, err := o.Render(t.Context(), parseAddon(t, text+tt.spec), filesOf(map[string]string{"values.yaml": tt.file}))
		report := strings.Join(out.Warnings, "; ")
		if err != nil {
			report = err.Error()
		}
		if got := arrived(out.Set.Objects, "v"); got != tt.want || !strings.Contains(report, tt.warning) || (report == "") != (tt.warning == "") {
			t.Errorf("%s: got %q and %q, want %q and %q", name, got, report, tt.want, tt.warning)
		}
	}
}

func TestLaterDocumentsOfASecretAreMasked(t *testing.T) {
	o := source.Offline{Objects: []manifest.Object{secretObject("in", map[string]string{"values.yaml": "a: 1\n---\nv: " + canary})}}
	files := filesOf(map[string]string{"chart/templates/a.yaml": configMapText("a", "{v: {{ .Values.v | upper }}}")})
	out, err := o.Render(t.Context(), parseAddon(t, "git: {path: chart}\nhelmVersion: v4.0.0\nvaluesFrom: [{secretRef: {name: in}}]"), files)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(map[string]any{"v": "<secret>"}, out.Set.Objects[0].Object["data"]); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestFolderSkipsDefinitionsAndItsValuesFiles(t *testing.T) {
	files := filesOf(map[string]string{
		"app/addon.yaml": "name: shop\nnamespace: trade\ngit: {path: app}\n", "app/other.yaml": "{name: other, namespace: a, helm: {chart: a}}",
		"app/values.yaml": "kind: web\nmetadata: {}\n", "app/env/prod.yaml": "a: b", "app/a.yaml": configMapText("a", "{}"),
	})
	const text = "git: {path: chart, manifests: app}\nvaluesFiles: [./app/values.yaml, app/env/prod.yaml]\n"
	for _, options := range []string{"", "directory: {recurse: true}", "kustomize: {}"} {
		out, err := (&source.Offline{}).Render(t.Context(), parseAddon(t, text+options), files)
		if diff := cmp.Diff([]string{"Secret out", "ConfigMap a"}, ids(out.Set)); diff != "" || err != nil || len(out.Warnings) > 0 {
			t.Errorf("%s: %v, warnings %q (-want +got):\n%s", options, err, out.Warnings, diff)
		}
	}
	if _, err := (&source.Offline{}).Render(t.Context(), parseAddon(t, "git: {path: app}"), files); err == nil || !strings.Contains(err.Error(), "app/values.yaml") {
		t.Errorf("a file that is not one of valuesFiles gives %v", err)
	}
}
