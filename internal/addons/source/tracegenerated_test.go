package source_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/source"
)

// formsTemplate has a ConfigMap with forms of a generated password, and with harmless random values.
const formsTemplate = `{{ $p := PASSWORD }}{{ $suffix := randAlpha 9 | lower }}
apiVersion: v1
kind: ConfigMap
metadata: {name: conf}
data:
  dsn: postgres://app:{{ $p | b64enc | trimAll "=+/" }}@{{ .Values.host | default "db" }}/shop
  file: |
    host = db
    checksum = {{ sha256sum $p }}
  hex: {{ printf "%x" $p | quote }}
  prefix: {{ trunc 8 $p | quote }}
  upper: {{ print "p" $p | upper | replace "-" "" | quote }}
  totp: {{ b32enc $p | trimAll "=" | quote }}
  rollme: {{ randAlphaNum 12 | quote }}
  time: {{ now | unixEpoch | quote }}
  service: http://db-{{ $suffix }}:80
---
apiVersion: v1
kind: Service
metadata: {name: db-{{ $suffix }} }
---
apiVersion: v1
kind: Secret
metadata: {name: db}
stringData: {password: {{ $p | quote }}, host: db-{{ $suffix }} }`

func formsOf(password string) string { return strings.Replace(formsTemplate, "PASSWORD", password, 1) }

// wantMaskedForms checks how a page shows the objects of formsTemplate.
func wantMaskedForms(t *testing.T, r source.Rendered, host string) {
	t.Helper()

	want := map[string]string{
		"dsn": "postgres://app:<secret>@" + host + "/shop", "file": "host = db\nchecksum = <secret>\n",
		"hex": "<secret>", "prefix": "<secret>", "upper": "<secret>", "totp": "<secret>",
		"rollme": field(t, r, "conf", "data", "rollme"), "time": field(t, r, "conf", "data", "time"),
		"service": "http://<secret>:80", // the Secret has this whole value
	}

	for _, o := range r.Set.Objects {
		secrets := mask.ForSet(r.Set, r.Secrets)
		if id := o.ID().String(); secrets.Text(id) != id || mask.IsNameDerived(o.Marks()) {
			t.Errorf("the name of %s is masked", id)
		}

		if o.GetName() != "conf" {
			continue
		}

		first := r
		first.Set.Objects = append([]manifest.Object{o}, r.Set.Objects...)

		if diff := cmp.Diff(want, shownData(first)); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}

		if log := secrets.Text("key " + field(t, r, "conf", "data", "hex")); log != "key <secret>" {
			t.Errorf("a log is shown as %q", log)
		}
	}
}

func TestWhatDependsOnAGeneratedSecretIsMasked(t *testing.T) {
	for name, password := range map[string]string{
		"letters":        `randAlphaNum 24`,
		"UUID":           `uuidv4`,
		"transformed":    `randBytes 24 | sha256sum`,
		"shuffled":       `shuffle "abcdefghijklmnopqrstuvwxyz"`,
		"number":         `randInt 10000000 99999999 | toString`,
		"in a template":  `tpl "{{ randAlpha 24 }}" .`,
		"checked length": `randAlpha 24 }}{{ if ne (len $p) 24 }}{{ fail "short" }}{{ end`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			w := newFixture(t)
			w.charts.serve(t, "1.0.0", formsOf(password))

			first := w.mustRender(w.ownShop(""))
			wantMaskedForms(t, first, "db")
			wantMaskedForms(t, w.upgrade(first, "host: other"), "other")

			renders := w.renders.n
			if again := w.mustRender(w.ownShop(""), first.Render); again.Known != 0 || w.renders.n != renders {
				t.Errorf("Known = %d after %d more renders, want the stored render without any", again.Known, w.renders.n-renders)
			}
		})
	}
}

func TestGeneratedSecretOfAKustomizationIsMasked(t *testing.T) {
	w := newFixture(t)
	r := newRepo(t)
	r.commit(map[string]string{
		"app/kustomization.yaml":           "helmCharts: [{name: mine}]",
		"app/charts/mine/Chart.yaml":       chartYAML,
		"app/charts/mine/templates/a.yaml": formsOf("randAlphaNum 24"),
	})

	wantMaskedForms(t, w.mustRender(r.addon("app")), "db")
}

func TestGeneratedSecretOfAnEarlierVersionIsTracedOnce(t *testing.T) {
	for _, version := range []string{"0.13.0", "0.12.0"} {
		t.Run(version, func(t *testing.T) {
			w := newFixture(t)
			w.charts.serve(t, "1.0.0", formsOf("randAlphaNum 24"))
			old := w.mustRender(w.shop()).Render

			for i := range old.Set.Objects {
				old.Set.Objects[i].GeneratedMarks = ""

				if version == "0.12.0" {
					old.Set.Objects[i].Generated = ""
					old.Patterns = nil
				}
			}

			w.mustRender(w.shop(), old)
			renders := w.renders.n

			r := w.mustRender(w.shop(), old)
			wantMaskedForms(t, r, "db")

			if r.Known != 0 || w.renders.n != renders || old.Set.Objects[0].GeneratedMarks != "" {
				t.Errorf("Known = %d after %d more renders, and the stored render has the marks %q", r.Known, w.renders.n-renders, old.Set.Objects[0].GeneratedMarks)
			}

			secrets, err := w.Secrets(t.Context(), w.shop())
			if shown := mask.New(secrets).Leaf(field(t, r, "conf", "data", "hex")); err != nil || shown != mask.Masked {
				t.Errorf("a page shows the derived value as %q, error %v", shown, err)
			}
		})
	}
}

func TestLineWithBothKindsOfSecretsIsMasked(t *testing.T) {
	w := newFixture(t)
	w.secret("values", "values.yaml", "password: "+canary)
	w.charts.serve(t, "1.0.0", `{{ $p := randAlpha 12 }}`+configMapText("a", `{both: "x {{ upper .Values.password }} {{ upper $p }} y"}`)+
		"\n---\n{apiVersion: v1, kind: Secret, metadata: {name: s}, stringData: {p: {{ $p }} }}")

	r := w.mustRender(w.shop(withSecretValues))
	r.Set.Objects = r.Set.Objects[1:]

	if got, want := shownData(r), map[string]string{"both": "x <secret> y"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestChartWithoutRandomFunctionsIsRenderedOnce(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", "{apiVersion: v1, kind: Secret, metadata: {name: s}, stringData: {user: app}}")

	first := w.mustRender(w.shop())
	w.mustRender(w.shop(), first.Render)

	if got := fmt.Sprint(w.renders.n, " renders", first.Set.Objects[0].Marks()); got != "1 renders" {
		t.Errorf("got %s, want one and no marks", got)
	}
}
