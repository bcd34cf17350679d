package render_test

import (
	"testing"

	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/render/rendertest"
)

// configOf renders a ConfigMap whose data is template, and returns its key v.
func configOf(t *testing.T, template, values string) any {
	t.Helper()
	archive := rendertest.Pack(t, "c", map[string]string{
		"Chart.yaml":       "apiVersion: v2\nname: c\nversion: 1.0.0\n",
		"templates/a.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: c}\ndata: {" + template + " }",
	})
	parsed, err := render.Values([]byte(values))
	if err != nil {
		t.Fatal(err)
	}
	req := render.Request{Release: "c", Namespace: "c", Values: parsed, Capabilities: render.Capabilities{KubeVersion: "v1.37.0"}, Hash: func([]byte) string { return "" }}
	set, _, _, err := rendertest.InProcess{}.Chart(t.Context(), archive, req)
	if err != nil {
		t.Fatal(err)
	}
	return set.Objects[0].Object["data"].(map[string]any)["v"]
}

func TestFloatTypeCheckDropsNoSetting(t *testing.T) {
	values, err := render.Values([]byte("settings: {batch: 999999, buffer: 1000000}"))
	if err != nil {
		t.Fatal(err)
	}
	const want = "batch=999999\nbuffer=1000000\n"
	if got := dataOf(t, "types", values)["app.ini"]; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestIntegersStayExactOnlyIfJustFormattingChanges(t *testing.T) {
	const ifFloat = `{{ if kindIs "float64" .Values.a }}{{ int64 .Values.a }}{{ end }}`
	for name, tt := range map[string]struct{ template, want string }{
		"printed":                  {`v: "{{ .Values.a }}"`, "1000000"},
		"encoded":                  {`v: "{{ toString .Values.a | b64enc }}"`, "MTAwMDAwMA=="},
		"formatted":                {`v: "{{ printf "%d" .Values.a }}"`, "1000000"},
		"like a time":              {`v: "{{ .Values.time }}"`, "1700000000"},
		"hashed":                   {`v: "{{ .Values.a }}", sum: "{{ toString .Values.a | sha256sum }}"`, "1000000"},
		"beside random values":     {`v: "{{ .Values.a }}", r: "{{ randNumeric 30 }} {{ now }} {{ uuidv4 }}"`, "1000000"},
		"beside a certificate":     {`v: "{{ .Values.a }}", r: "{{ (genCA "x" 1).Key | b64enc }}"`, "1000000"},
		"dropped":                  {`v: "` + ifFloat + `"`, "1000000"},
		"dropped beside random":    {`v: "` + ifFloat + `", r: "{{ randAlphaNum 8 }}"`, "1000000"},
		"another branch":           {`v: "{{ typeOf .Values.a }}"`, "float64"},
		"rejected":                 {`v: "{{ if not (kindIs "float64" .Values.a) }}{{ fail "not a number" }}{{ end }}ok"`, "ok"},
		"another one stays exact":  {`v: "` + ifFloat + ` {{ .Values.id }}"`, "1000000 9007199254740993"},
		"only integers comparable": {`v: "{{ gt .Values.a 5 }}"`, "true"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := configOf(t, tt.template, "{a: 1000000, id: 9007199254740993, time: 1700000000}"); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
