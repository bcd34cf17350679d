package source_test

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/crypto/bcrypt"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/source"
)

// ownShop returns the add-on in the fixture's own namespace.
func (w *fixture) ownShop(values string) *addons.Addon {
	return w.shop(func(s *addons.AddonSpec) {
		s.Namespace = w.Namespace
		s.Values = values
	})
}

func (w *fixture) upgrade(from source.Rendered, values string) source.Rendered {
	w.t.Helper()

	return w.mustRender(markApplied(w.ownShop(values), from), from.Render)
}

// field returns a text of an object or hook. The data of a Secret is decoded.
func field(t *testing.T, r source.Rendered, name string, path ...string) string {
	t.Helper()

	objects := r.Set.Objects
	for _, h := range r.Set.Hooks {
		objects = append(objects[:len(objects):len(objects)], h.Object)
	}

	for _, o := range objects {
		if o.GetName() != name {
			continue
		}

		text := render.TextAt(o.Object, path)
		if decoded, err := base64.StdEncoding.DecodeString(text); err == nil && o.GetKind() == "Secret" {
			return string(decoded)
		}

		return text
	}

	t.Fatalf("there is no %s in %v", name, ids(r.Set))

	return ""
}

func TestUpgradeRetainsAGeneratedValueOrAsks(t *testing.T) {
	// The upgrade changes E from "old" to "new". A value is retained if that is its only change. The second result is for a
	// running render without recipes.
	const retained, asks = "retained", "asks"

	const edited = `(eq E "new")`

	for name, test := range map[string]struct{ value, want, withoutRecipes string }{
		"password":          {`{{ .Values.unset | default (randAlphaNum 32) }}`, retained, retained},
		"piped length":      {`{{ 9 | randAscii }}`, retained, retained},
		"transformed":       {`{{ randAlphaNum 32 | b64enc | trunc 20 | lower }}`, retained, retained},
		"transformed later": {`{{ $p := uuidv4 }}{{ sha256sum $p }} {{ $p | replace "-" "" }}`, retained, retained},
		"checked length":    {`{{ $p := randAlpha 32 }}{{ if ne (len $p) 32 }}{{ fail "short" }}{{ end }}{{ $p }}`, retained, retained},
		"hexadecimal":       {`{{ randAlpha 8 | printf "%x" }}`, retained, retained},
		"encoded twice":     {`base64:{{ randAlphaNum 5 | b64enc }} {{ randBytes 7 }}`, retained, retained},
		"number":            {`{{ randInt 100000000 999999999 }}`, retained, retained},
		"shuffled":          {`{{ print (randAlpha 1 | upper) (randNumeric 9) | shuffle }}`, retained, retained},
		"in the values":     {`{{ tpl .Values.template . }}`, retained, retained},
		"hash":              {`{{ htpasswd "admin" "a" }}`, retained, retained},
		"signing key":       {`{{ genPrivateKey "ecdsa" }}`, retained, retained},
		"key in a file":     {"level: {{ E }}\nkey: |{{ genPrivateKey \"ed25519\" | nindent 2 }}", retained, retained},
		"URL":               {`db://app:{{ randAlphaNum 12 }}@{{ E }}`, retained, retained},
		"file":              {"[a]\npassword={{ randAscii 9 }}\nlevel={{ E }}\n[b]\npassword={{ randAscii 9 }}\n", retained, retained},
		"JSON":              {`{{ dict "auth" (print "u:" (randAlpha 9) | b64enc) "level" E | toJson }}`, retained, retained},
		"edited label":      {`{{ E }}={{ randAlphaNum 12 }}`, retained, asks},
		"another length":    {`{{ randAlphaNum (ternary 24 8 ` + edited + `) | trunc 63 }}`, asks, retained},
		"another action":    {`{{ if ` + edited + ` }}{{ randAlpha 9 | lower }}{{ else }}{{ randAlpha 9 }}{{ end }}`, asks, retained},
		"another spacing":   {`{{ if ` + edited + ` }}{{- /* a */}}{{-   randAlpha  9 }}{{ else }}{{ randAlpha 9 }}{{ end }}`, retained, retained},
		"no longer set":     {`{{ ternary "" "changeme" ` + edited + ` | default (randAlpha 9) }}`, asks, retained},
		"unset in a file":   {`password={{ ternary "" "changeme" ` + edited + ` | default (randAlpha 9) }};`, asks, asks},
		"untraceable":       {`{{ add 1 (randInt 0 1000000000) | mul 3 }}`, asks, asks},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			w := newFixture(t)
			w.charts.serveFiles(t, "1.0.0", map[string]string{
				"values.yaml":      "template: '{{ randAlphaNum 40 }}'",
				"templates/_v.tpl": `{{ define "v" }}` + strings.NewReplacer(" E ", " .Values.e ").Replace(test.value) + "{{ end }}",
				"templates/s.yaml": `{ {{- "apiVersion" }}: v1, kind: Secret, metadata: {name: s}, data: {v: {{ include "v" . | b64enc }} }}`,
			})

			first := w.mustRender(w.ownShop("e: old"))
			legacy := first
			legacy.Patterns = nil

			for _, run := range []struct {
				from source.Rendered
				want string
			}{{first, test.want}, {legacy, test.withoutRecipes}} {
				second := w.upgrade(run.from, "e: new")
				before := field(t, first, "s", "data", "v")
				after := field(t, second, "s", "data", "v")
				isRetained := strings.ReplaceAll(after, "new", "old") == strings.ReplaceAll(before, "new", "old")

				if isRetained != (run.want == retained) || len(second.Losses) > 0 != (run.want == asks) {
					t.Errorf("with recipes %t: %q became %q with losses %v, want: %s", run.from.Patterns != nil, before, after, second.Losses, run.want)
				}

				if strings.Contains(test.value, "{{ E }}") && !strings.Contains(after, "new") {
					t.Errorf("the value %q lacks the edit", after)
				}

				// What an upgrade has recorded serves the next one.
				third := w.upgrade(second, "{e: new, other: 1000000}")
				if got := field(t, third, "s", "data", "v"); name != "untraceable" && (got != after || len(third.Losses) > 0) {
					t.Errorf("the next upgrade changed %q to %q, with losses %v", after, got, third.Losses)
				}
			}
		})
	}
}

const copiesTemplate = `{{ $p := .Values.password | default (randAlphaNum (.Values.length | default 16 | int)) }}
{{- $file := printf "level=%s password=%s" (.Values.level | default "info") $p }}
{{- $key := genPrivateKey "ecdsa" }}
{{- $ca := genCAWithKey "ca" 1 $key }}
apiVersion: v1
kind: Secret
metadata: {name: {{ .Values.name | default "db" }} }
stringData: {password: {{ $p | quote }}, crt: {{ $ca.Cert | quote }}, key: {{ $key | quote }}, user: app}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: conf, annotations: {checksum: {{ sha256sum $file | quote }}, rollme: {{ randAlpha 9 | quote }} }}
data:
  file: {{ $file | quote }}
  ca: {{ $ca.Cert | quote }}
  {{- if .Release.IsUpgrade }}
  encoded: {{ print "app:" $p | b64enc }}
  hash: {{ bcrypt $p | quote }}
  {{- end }}`

const hookTemplate = `
apiVersion: v1
kind: Secret
metadata: {name: hook, annotations: {helm.sh/hook: "pre-install,pre-upgrade"}}
stringData: {token: {{ uuidv4 }} }`

func TestCopiesFollowARetainedValue(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", copiesTemplate, hookTemplate)
	first := w.mustRender(w.ownShop(""))
	second := w.upgrade(first, "{level: debug, name: renamed}")

	password := field(t, first, "db", "data", "password")
	file := "level=debug password=" + password

	want := []any{password, file, base64.StdEncoding.EncodeToString([]byte("app:" + password)), fmt.Sprintf("%x", sha256.Sum256([]byte(file))), field(t, first, "hook", "data", "token"), 0}
	got := []any{
		field(t, second, "renamed", "data", "password"), field(t, second, "conf", "data", "file"), field(t, second, "conf", "data", "encoded"),
		field(t, second, "conf", "metadata", "annotations", "checksum"), field(t, second, "hook", "data", "token"), len(second.Losses),
	}

	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}

	w.must(bcrypt.CompareHashAndPassword([]byte(field(t, second, "conf", "data", "hash")), []byte(password)))

	certificate := field(t, second, "renamed", "data", "crt")
	key := field(t, second, "renamed", "data", "key")
	_, err := tls.X509KeyPair([]byte(certificate), []byte(key))
	w.must(err)

	if key == field(t, first, "db", "data", "key") || certificate != field(t, second, "conf", "data", "ca") {
		t.Error("the certificate, its key and its copy were not renewed together")
	}

	if path := []string{"metadata", "annotations", "rollme"}; field(t, first, "conf", path...) == field(t, second, "conf", path...) {
		t.Error("a random annotation was retained")
	}

	for _, r := range []source.Rendered{first, second} {
		if got := r.Set.Objects[0].Generated + " " + r.Set.Hooks[0].Generated; got != "crt,key,password token" {
			t.Errorf("the generated keys are %q", got)
		}
	}

	if set := w.upgrade(first, "password: chosen"); field(t, set, "db", "data", "password") != "chosen" || len(set.Losses) > 0 {
		t.Errorf("a password in the values did not win, or has losses %v", set.Losses)
	}
}

func TestChecksumOfATemplateChangesWithItsSecret(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", `
apiVersion: v1
kind: Secret
metadata: {name: s}
stringData: {user: {{ .Values.user }}, password: {{ randAlpha 9 }}, hash: {{ bcrypt "a" }} }`, `
apiVersion: v1
kind: ConfigMap
metadata: {name: c, annotations: {checksum: {{ include "shop/templates/0.yaml" . | sha256sum | quote }} }}`)

	first := w.mustRender(w.ownShop("user: a"))
	checksum := func(r source.Rendered) string { return field(t, r, "c", "metadata", "annotations", "checksum") }

	for values, want := range map[string]bool{"{user: a, other: b}": false, "user: b": true} {
		if changed := checksum(w.upgrade(first, values)) != checksum(first); changed != want {
			t.Errorf("with %s, the checksum has changed = %t, want %t", values, changed, want)
		}
	}
}

func TestLossWaitsUntilItIsApplied(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", copiesTemplate)
	first := w.mustRender(w.ownShop(""))
	second := w.upgrade(first, "length: 20")

	if want := "Secret " + w.Namespace + "/db .data.password"; len(second.Losses) != 1 || second.Losses[0].Place != want {
		t.Fatalf("losses = %v, want one at %s", second.Losses, want)
	}

	a := markApplied(w.ownShop("length: 20"), first)
	moved := second.Render
	moved.Input.Cluster = "another"

	for _, pending := range []source.Rendered{w.mustRender(a, second.Render, first.Render), w.mustRender(a, moved, first.Render)} {
		if !cmp.Equal(pending.Losses, second.Losses) {
			t.Errorf("while pending, losses = %v, want %v", pending.Losses, second.Losses)
		}
	}

	if reverted := w.mustRender(markApplied(w.ownShop("level: debug"), first), second.Render, first.Render); len(reverted.Losses) > 0 {
		t.Errorf("after a revert, losses = %v", reverted.Losses)
	}

	markApplied(a, second).Spec.CreateNamespace = true

	if done := w.mustRender(a, second.Render); len(done.Losses) > 0 {
		t.Errorf("once applied, losses = %v", done.Losses)
	}
}

func TestRemovingAPatchOfAPasswordAsks(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", copiesTemplate)

	a := w.ownShop("")
	a.Spec.Patches = []addons.Patch{{Target: &addons.PatchTarget{Kind: "Secret"}, Patch: `[{op: replace, path: /stringData/password, value: set}]`}}
	patched := w.mustRender(a)

	unpatched := w.upgrade(patched, "")
	if len(unpatched.Losses) != 1 || !strings.HasSuffix(unpatched.Losses[0].Place, "password") {
		t.Errorf("losses = %v, want the password", unpatched.Losses)
	}

	if again := w.mustRender(markApplied(a, unpatched), unpatched.Render); len(again.Losses) > 0 || again.Set.Objects[0].Generated != "crt,key" {
		t.Errorf("with the patch, losses = %v and the generated keys are %q", again.Losses, again.Set.Objects[0].Generated)
	}
}

func TestLiveSecretSuppliesGeneratedValues(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", copiesTemplate)
	first := w.mustRender(w.ownShop(""))

	annotations := map[string]string{manifest.HelmReleaseName: "shop", addons.AnnotationRetainedBy: "shop"}
	w.must(w.admin.Create(t.Context(), &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "db", Annotations: annotations}, StringData: map[string]string{"password": "live"},
	}))

	reinstall := w.mustRender(w.ownShop(""))
	if reinstall.Release != first.Release {
		t.Errorf("the reinstall is %+v, want %+v", reinstall.Release, first.Release)
	}

	for _, r := range []source.Rendered{reinstall, w.upgrade(first, "level: info")} {
		if got := field(t, r, "conf", "data", "file"); got != "level=info password=live" || len(r.Losses) > 0 {
			t.Errorf("%+v has %q, with losses %v", r.Release, got, r.Losses)
		}
	}
}

func TestUsersKeepTheirOwnPasswords(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", `
apiVersion: v1
kind: Secret
metadata: {name: s}
stringData:
  users: |
  {{- range .Values.users }}
    - name: {{ . }}
      password: {{ randAlpha 12 }}
  {{- end }}`)

	first := w.mustRender(w.ownShop("users: [ann, cy, di]"))
	second := w.upgrade(first, "users: [ann, bob, di, cy]")

	for user := range strings.SplitSeq(field(t, first, "s", "data", "users"), "- ") {
		if got := field(t, second, "s", "data", "users"); !strings.Contains(got, user) || len(second.Losses) > 0 {
			t.Errorf("%q lacks %q, or has losses %v", got, user, second.Losses)
		}
	}
}
