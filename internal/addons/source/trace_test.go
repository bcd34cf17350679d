package source_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
)

func withSecretValues(s *addons.AddonSpec) {
	s.ValuesFrom = []addons.ValuesSource{{SecretRef: &addons.ValuesRef{Name: "values"}}}
}

// shownData returns the data of the render's first object as a page would show it.
func shownData(r source.Rendered) map[string]string {
	o := r.Set.Objects[0]
	var hider mask.Hider
	hider.Add(o.Object, o.Marks())
	data, _ := hider.Hide(o.Object)["data"].(map[string]any)
	shown := map[string]string{}
	for key, value := range data {
		shown[key] = mask.ForSet(r.Set, r.Secrets).Without(hider.Coincidences()).Leaf(fmt.Sprint(value))
	}
	return shown
}

func TestOnlyWhatDependsOnASecretIsMasked(t *testing.T) {
	w := newFixture(t)
	w.secret("values", "values.yaml", "{password: "+canary+", pin: 42, tls: true}")
	const data = `
  dsn: postgres://app:{{ .Values.password | upper }}@db/shop
  file: |
    host = db
    hash = {{ sha1sum .Values.password }}
  initial: {{ trunc 1 .Values.password }}
  length: "{{ len .Values.password }}"
  pin: "{{ .Values.pin }}"
  login: {{ htpasswd "app" .Values.password | quote }}
  tls: "{{ .Values.tls }}"
  plain: {{ .Release.Name }}-web
  random: {{ randAlpha 12 }}
  time: {{ now | unixEpoch | quote }}
  {{ .Values.password | b32enc | trunc 8 }}: x
`
	w.charts.serve(t, "1.0.0", configMapText("a", data))
	r := w.mustRender(w.shop(withSecretValues))
	want := map[string]string{
		"dsn": "postgres://app:<secret>@db/shop", "file": "host = db\nhash = <secret>\n", "initial": "<secret>", "length": "<secret>", "pin": "<secret>",
		"login": "app:$2a$10$<secret>", "tls": "true", "plain": "shop-web", "<secret> 1": "x",
		"random": fmt.Sprint(value(t, r, "ConfigMap trade/a", "data", "random")), "time": fmt.Sprint(value(t, r, "ConfigMap trade/a", "data", "time")),
	}
	got := shownData(r)
	got["login"] = strings.NewReplacer("/<", "<", ".<", "<", ">/", ">", ">.", ">").Replace(got["login"]) // a salt may have punctuation at its ends
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if log := mask.ForSet(r.Set, nil).Text("login failed for " + strings.ToUpper(canary)); log != "login failed for <secret>" {
		t.Errorf("a hook's log is shown as %q", log)
	}
	renders := w.renders.n
	if again := w.mustRender(w.shop(withSecretValues), r.Render); again.Known != 0 || w.renders.n != renders {
		t.Errorf("Known = %d after %d more renders, want the stored render without any", again.Known, w.renders.n-renders)
	}
}

func TestPublicTextThatEqualsASecretIsShown(t *testing.T) {
	w := newFixture(t)
	w.secret("values", "values.yaml", "{user: grafana, type: postgres, password: "+canary+"}")
	w.charts.serve(t, "1.0.0", configMapText("a", `
  image: grafana/grafana:12
  driver: postgres
  dsn: "{{ .Values.type }}://{{ .Values.user }}:{{ .Values.password }}@db"
`))
	want := map[string]string{"image": "grafana/grafana:12", "driver": "postgres", "dsn": "<secret>@db"}
	if diff := cmp.Diff(want, shownData(w.mustRender(w.shop(withSecretValues)))); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestPublicWordsAreShownIfTheAlteredRenderFails(t *testing.T) {
	w := newFixture(t)
	w.secret("values", "values.yaml", "password: "+canary)
	w.charts.serve(t, "1.0.0", `{{ if ne .Values.password "`+canary+`" }}{{ fail "wrong" }}{{ end }}`+configMapText("a", `
  part: {{ trunc 6 .Values.password }}
  spelled: {{ .Values.password | splitList "" | join " " }}
  plain: {{ .Release.Name }}-web
`))
	want := map[string]string{"part": "<secret>", "spelled": "<secret>", "plain": "shop-web"}
	if diff := cmp.Diff(want, shownData(w.mustRender(w.shop(withSecretValues)))); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestShortDerivedValuesAreMaskedBesideASecretThatCannotBeAltered(t *testing.T) {
	w := newFixture(t)
	w.secret("values", "values.yaml", "{mode: standalone, password: "+canary+"}")
	w.charts.serve(t, "1.0.0", `{{ if ne .Values.mode "standalone" }}{{ fail "wrong" }}{{ end }}`+configMapText("a", "{c: {{ trunc 1 .Values.password }}, plain: web}"))
	if diff := cmp.Diff(map[string]string{"c": "<secret>", "plain": "web"}, shownData(w.mustRender(w.shop(withSecretValues)))); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestARenderStoredWithoutMarksIsReusedAndTracedOnce(t *testing.T) {
	w := newFixture(t)
	w.secret("values", "values.yaml", "password: "+canary)
	w.charts.serve(t, "1.0.0", configMapText("a", "{a: {{ upper .Values.password }}, b: {{ randAlpha 9 }} }"))
	old := w.mustRender(w.shop(withSecretValues)).Render
	old.Set.Objects[0].Derived = ""
	w.mustRender(w.shop(withSecretValues), old)
	renders := w.renders.n
	r := w.mustRender(w.shop(withSecretValues), old)
	want := map[string]string{"a": "<secret>", "b": fmt.Sprint(value(t, source.Rendered{Render: old}, "ConfigMap trade/a", "data", "b"))}
	if diff := cmp.Diff(want, shownData(r)); diff != "" || r.Known != 0 || w.renders.n != renders || old.Set.Objects[0].Derived != "" {
		t.Errorf("Known = %d after %d more renders; (-want +got):\n%s", r.Known, w.renders.n-renders, diff)
	}
	secrets, err := w.Secrets(t.Context(), w.shop(withSecretValues))
	if shown := mask.New(secrets).Leaf(strings.ToUpper(canary)); err != nil || shown != mask.Masked {
		t.Errorf("a page shows the derived value as %q, error %v", shown, err)
	}
}

func TestValuesDerivedFromAFollowedPasswordAreMasked(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", `{{ $p := dig "data" "p" (b64enc "first") (lookup "v1" "Secret" .Release.Namespace "db") }}`+"\n"+
		configMapText("a", "{a: {{ b64dec $p | upper }} }")+"---\n{apiVersion: v1, kind: Secret, metadata: {name: db}, data: {p: {{ $p }} }}")
	a := w.shop(func(s *addons.AddonSpec) { s.Namespace = w.Namespace })
	first := w.mustRender(a)
	a.Status.Adopted, a.Status.AppliedHash, a.Status.ReleaseRevision = true, first.Content, 1
	w.secret("db", "p", canary)
	followed, updated, err := w.Follow(t.Context(), a, first.Render, []manifest.ID{first.Set.Objects[0].ID()})
	w.must(err)
	followed.Set.Objects = followed.Set.Objects[1:]

	r := source.Rendered{Render: storage.Render{Set: followed.Set}}
	if got := value(t, r, "ConfigMap "+w.Namespace+"/a", "data", "a"); !updated || got != strings.ToUpper(canary) || shownData(r)["a"] != "<secret>" {
		t.Errorf("updated = %t, and %q is shown as %q", updated, got, shownData(r)["a"])
	}
}

func TestANameThatDependsOnASecretIsAWarning(t *testing.T) {
	w := newFixture(t)
	w.secret("values", "values.yaml", "password: "+canary)
	w.charts.serve(t, "1.0.0", configMapText("'a-{{ sha1sum .Values.password }}'", "{b: plain}"))
	r := w.mustRender(w.shop(withSecretValues))
	if !strings.Contains(r.Warning, "a ConfigMap in shop/templates/0.yaml depends on a secret") || shownData(r)["b"] != "plain" {
		t.Errorf("the warning is %q, and the data is shown as %q", r.Warning, shownData(r))
	}
}

func TestErrorsGiveThePlaceButNotTheDerivedText(t *testing.T) {
	w, r := newFixture(t), newRepo(t)
	w.secret("values", "values.yaml", "password: "+canary)
	w.secret("vars", "PASSWORD", "*"+canary)
	for template, want := range map[string]string{
		`{{ required "set db.host, such as 'db'" .Values.host }}`:                             "templates/a.yaml:1:3): set db.host, such as 'db'",
		`{{ fail (printf "%s is too weak" (upper .Values.password)) }}`:                       "templates/a.yaml:1:3): <secret> is too weak",
		`{{ fail (printf "%d is too short" (len .Values.password)) }}`:                        "templates/a.yaml:1:3): <secret> is too short",
		`{{ if hasPrefix "c" .Values.password }}{{ fail (upper .Values.password) }}{{ end }}`: "templates/a.yaml:1:42): <secret>",
		`a: *{{ upper .Values.password }}`:                                                    "templates/a.yaml: error converting YAML to JSON: yaml: unknown anchor <secret> referenced",
	} {
		r.commit(map[string]string{"chart/Chart.yaml": chartYAML, "chart/templates/a.yaml": template})
		if err := w.renderError(r.addon("chart", withSecretValues), nil); !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s:\nerror %q\nwant it to end in %q", template, err, want)
		}
	}
	r.commit(map[string]string{"app/db.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: db}, type: '${PASSWORD}'}"})
	w.wantPermanentError(parseAddon(t, "git: {repo: "+r.dir+", path: app}\nsubstitute: {from: [{secretRef: {name: vars}}]}"),
		"substitute variables in Secret db: app/db.yaml: document 1 (line 1): yaml: unknown anchor <secret>")
}
