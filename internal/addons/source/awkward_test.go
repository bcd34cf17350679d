package source_test

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/source"
)

// printEach is a template that prints each value as a chart prints a password.
const printEach = `apiVersion: v1
kind: Secret
metadata: {name: out}
data:
{{- range $key, $value := .Values }}
  {{ $key }}: {{ toString $value | b64enc | quote }}
{{- end }}
`

// awkwardStrings returns strings that YAML, helm --set or substitution may alter, and seeded combinations of them.
func awkwardStrings() []string {
	all := []string{
		"plain", "8080", "true", "", "012345670123", "0x1F", "1_000", "1e3", "1.10", "+5", "12:30:45", "2001-01-01", "9007199254740993",
		"123456789012345678901234567890", "yes", "Off", "TRUE", "null", "~", "<<", `pa\ss`, `a\nb`, `end\`, `a"b`, "it's", `"quoted"`, "'single'",
		"pa$$w0rd", "$x", "${OTHER}", "a${", "abcd #efgh", "#hash", "a: b", "a,b", "{a,b}", `{"user":"u","pw":"p"}`, "[a]", "*star", "&amp x", "!bang", "- a",
		"|", "%p", "@at", "a=b", " lead", "trail ", "a\tb", "two\nlines", "newline\n", "\n", "crlf\r\n", "---", "pässwörd✓🔑", "a\u00a0b", "a\u2028b",
	}
	rng, fixed := rand.New(rand.NewPCG(36, 3)), len(all) // #nosec G404 -- a fixed seed
	for range 20 {
		all = append(all, all[rng.IntN(fixed)]+all[rng.IntN(fixed)]+all[rng.IntN(fixed)])
	}
	return all
}

func secretObject(name string, data map[string]string) manifest.Object {
	encoded := map[string]any{}
	for key, value := range data {
		encoded[key] = base64.StdEncoding.EncodeToString([]byte(value))
	}
	return manifest.Object{Unstructured: &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "Secret", "metadata": map[string]any{"name": name}, "data": encoded,
	}}}
}

// arrived returns a key of the Secret "out", or a description of what is there instead of a string.
func arrived(objects []manifest.Object, key string) string {
	for _, o := range objects {
		if plain, found, _ := unstructured.NestedFieldNoCopy(o.Object, "stringData", key); found {
			return fmt.Sprint(plain)
		}
		if encoded, found, _ := unstructured.NestedString(o.Object, "data", key); found && o.GetName() == "out" {
			decoded, _ := base64.StdEncoding.DecodeString(encoded)
			return string(decoded)
		}
	}
	return "(missing)"
}

func filesOf(texts map[string]string) fstest.MapFS {
	files := fstest.MapFS{"chart/Chart.yaml": {Data: []byte(chartYAML)}, "chart/templates/a.yaml": {Data: []byte(printEach)}}
	for name, text := range texts {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return files
}

// A way is one way for a string to reach the key v of the Secret "out". In its texts, @ is the string as a quoted
// YAML scalar. The string is also the variable V, and the key V of the Secret "in".
type way struct {
	spec, values, file, manifest string
	// alters reports whether the string may cause a warning or an error. Nil means that it never may.
	alters func(string) bool
}

const variables = "substitute: {from: [{secretRef: {name: in}}]}\n"

func ways() map[string]way {
	const secret = "apiVersion: v1\nkind: Secret\nmetadata: {name: out}\n"
	const target = "valuesFrom: [{secretRef: {name: in, key: V}, targetPath: v"
	unusual := func(s string) bool {
		return !slices.Contains([]string{"plain", "8080", "true", "a,b", "pässwörd✓🔑"}, s)
	}
	hasAny := func(characters string) func(string) bool {
		return func(s string) bool { return strings.ContainsAny(s, characters) }
	}
	return map[string]way{
		"inline":                      {values: "v: @"},
		"inline, with substitute":     {spec: variables, values: "v: @", alters: hasAny("$")},
		"valuesFrom":                  {spec: variables + "valuesFrom: [{secretRef: {name: file}}]"},
		"values file":                 {file: "v: @"},
		"values file with substitute": {spec: variables, file: "v: @", alters: hasAny("$")},
		"literal targetPath":          {spec: variables + target + ", literal: true}]"},
		"targetPath":                  {spec: target + "}]", alters: unusual},
		"double-quoted variable":      {spec: variables, values: `v: "${V}"`, alters: hasAny("\n")},
		"single-quoted variable":      {spec: variables, values: `v: '${V}'`, alters: hasAny("\n\r")},
		"unquoted variable":           {spec: variables, values: "v: ${V}", alters: unusual},
		"variable in a block":         {spec: variables, file: "v: |-\n  ${V}\n", alters: unusual},
		"variable in a values file":   {spec: variables, file: `v: "${V}"`, alters: hasAny("\n")},
		"variable in a parameter":     {spec: variables + `parameters: [{name: v, value: "${V}"}]`, alters: unusual},
		"variable in a patch": {
			spec: variables + `patches: [{target: {kind: Secret}, patch: '[{op: add, path: /stringData, value: {v: "${V}"}}]'}]`, values: "other: 1", alters: hasAny("\n"),
		},
		"variable in a manifest": {spec: variables, manifest: secret + `stringData: {v: "${V}"}`, alters: func(s string) bool {
			return s == "" || strings.Contains(s, "\n") || strings.ContainsAny(s[:1], `"'`)
		}},
		"variable in the folder's values": {
			spec:     variables + "valuesFrom: [{configMapRef: {name: own, namespace: trade}}]",
			manifest: "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: own}\ndata:\n  values.yaml: |\n    v: ${V}\n", alters: unusual,
		},
	}
}

// send renders the way with a string, from a definition or from an Addon that has the values as text.
func (w way) send(t *testing.T, s string, asDefinition bool) (source.Output, error) {
	t.Helper()
	text, values := "git: {path: chart}\n", strings.ReplaceAll(w.values, "@", strconv.Quote(s))
	if w.manifest != "" {
		text = "git: {path: chart, manifests: app}\n"
	}
	if w.file != "" {
		text += "valuesFiles: [values.yaml]\n"
	}
	if asDefinition {
		text += "values:\n  " + values + "\n"
	}
	a := parseAddon(t, text+w.spec)
	if !asDefinition {
		a.Spec.Values = values
	}
	o := source.Offline{ShowSecrets: true, Objects: []manifest.Object{
		secretObject("in", map[string]string{"V": s}), secretObject("file", map[string]string{"values.yaml": "v: " + strconv.Quote(s)}),
	}}
	return o.Render(t.Context(), a, filesOf(map[string]string{"values.yaml": strings.ReplaceAll(w.file, "@", strconv.Quote(s)), "app/a.yaml": w.manifest}))
}

func TestAwkwardStringsArriveUnchangedOrAreReported(t *testing.T) {
	for name, w := range ways() {
		t.Run(name, func(t *testing.T) {
			for _, s := range awkwardStrings() {
				w.check(t, s, true)
				if w.values != "" { // nothing else differs between a definition and an Addon
					w.check(t, s, false)
				}
			}
		})
	}
}

func (w way) check(t *testing.T, s string, asDefinition bool) {
	t.Helper()
	out, err := w.send(t, s, asDefinition)
	report := strings.Join(out.Warnings, "; ")
	got, mayAlter := arrived(out.Set.Objects, "v"), w.alters != nil && w.alters(s)
	switch {
	case err == nil && report == "":
		if got != s {
			t.Errorf("definition=%t: %q silently became %q", asDefinition, s, got)
		}
	case !mayAlter:
		t.Errorf("definition=%t: %q became %q, with the error %v and the warnings %q", asDefinition, s, got, err, report)
	case len(s) > 8 && strings.Contains(report, s):
		t.Errorf("definition=%t: the warning shows the value: %s", asDefinition, report)
	}
}
