//go:build verify

package addon_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fluxcd/pkg/envsubst"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/inspect"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/render/rendertest"
	"example.com/fairlead/internal/addons/sops/sopstest"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/temporal/wire"
)

var (
	templateFunctions = []string{
		"upper", "lower", "title", "swapcase", "b64enc", "b32enc", "sha1sum", "sha256sum", "adler32sum", "urlquery", "toJson", "squote", "snakecase",
		"trunc 9", "trunc -7", "substr 1 11", `replace "-" "_"`, "repeat 2", `printf "%x"`, `printf "u:%s@db"`, "wrapWith 6 \"\\n\"", "nospace",
		`splitList "" | reverse | join ""`, `splitList "" | sortAlpha | join ""`, `list | toYaml`, "b64enc | b64dec",
	}
	substitutions = []string{"${P}", "${P^^}", "${P,,}", "${P^}", "${P:1}", "${P:2:9}", "${P/-/_}", "${P//-/}", "${P#?}", "${P%?}", "${P:-x}"}

	// chartUses and folderUses are the places for a derived VALUE. They are appended to a ConfigMap's data.
	chartUses = []string{
		"  a: {{ VALUE | quote }}",
		"  a: {{ printf \"host = db\\nlogin = %s\\nport = 1\" (VALUE) | quote }}\n  at: {{ now | quote }}",
		"  a: {{ printf \"%s.%s\" (randAlpha 5) (VALUE) | quote }}\n  b: {{ VALUE | trunc 20 | htpasswd \"u\" | quote }}",
		"  {{ regexReplaceAll \"[^a-zA-Z0-9]\" (VALUE) \"-\" | trunc 200 | quote }}: x",
		"  a: {{ VALUE | quote }}{{ if ne (sha512sum INPUT) \"DIGEST\" }}{{ fail \"unknown password\" }}{{ end }}",
		"  {{ if eq (sha512sum INPUT) \"DIGEST\" }}a: {{ VALUE | quote }}{{ end }}",
		"  a: {{ VALUE }}",
		"  a: *{{ VALUE }}",
		"  {{ printf \"not valid %s\" (VALUE) | quote }}: x",
		"  a: {{ fail (printf \"bad password %s\" (VALUE)) }}",
		"  a: {{ if eq (sha512sum INPUT) \"DIGEST\" }}{{ fail (VALUE) }}{{ end }}",
		"  a: {{ semver (VALUE) }}",
		"  a: {{ range (VALUE) }}{{ end }}",
	}
	folderUses = []string{"  a: VALUE", "  a: x-VALUE-y", "  VALUE: x", "  not valid VALUE: x", "  a: |\n    host = db\n    login = VALUE"}

	distinctive = regexp.MustCompile(`[a-zA-Z0-9]{5,}`)
	bcryptHash  = regexp.MustCompile(`\$2a\$10\$[\w./]{9}`)
)

func TestNothingDerivedFromASecretIsShown(t *testing.T) { checkDerivedValues(t, 1, 18) }

// checkDerivedValues takes one add-on through a series of random changes, each with a new secret. Nothing that is
// shown may have a value derived from the current secret, or from an earlier one.
func checkDerivedValues(t *testing.T, seed uint64, changes int) {
	w := &leakWorld{world: newWorld(t, addons.AddonSpec{Prune: true}), dice: rand.New(rand.NewPCG(seed, 0)), repo: t.TempDir(), key: sopstest.NewKey(t)}
	sources := &source.Sources{
		Git: &git.Reader{Dir: t.TempDir()}, Renderer: rendertest.InProcess{}, Cluster: w.Previewer.Cluster, Client: w.admin, Namespace: w.ns, Hash: w.Store.Hash,
	}
	w.Previewer.Sources = sources
	w.pages = inspect.Options{
		Addons: w.admin, Cluster: w.admin, Mapper: w.Previewer.Cluster.Mapper, Values: sources.Secrets,
		OpenStore: func(context.Context) (storage.Store, error) { return w.Store, nil },
	}
	w.git("init", "--quiet", "--initial-branch=main")
	w.must(w.admin.Create(t.Context(), w.secret("")))
	applied := 0
	for i := range changes {
		// Every use comes up once in each round, in a random order.
		if len(w.uses) == 0 {
			w.uses = w.dice.Perm(len(chartUses) + len(folderUses))
		}
		w.change(i, w.uses[0])
		w.uses = w.uses[1:]
		if w.sync(i) {
			applied++
		}
	}
	if applied < changes/3 || applied > changes*5/6 {
		t.Errorf("%d of %d changes were applied, want a mix of successes and failures", applied, changes)
	}
}

type leakWorld struct {
	*world
	dice  *rand.Rand
	repo  string
	key   sopstest.Key
	pages inspect.Options
	uses  []int
	// manifest is the current template, and forbidden lists the words of every derived value so far.
	manifest  string
	forbidden []string
}

func (w *leakWorld) pick(from []string) string { return from[w.dice.IntN(len(from))] }

func (w *leakWorld) marker() string {
	text := make([]byte, 17)
	for i := range text {
		text[i] = "bcdfgjkqvwxzBCDFGJKQVWXZ23456789"[w.dice.IntN(32)]
	}
	text[10] = '-'
	return w.pick([]string{"", "", "", "*", "{", "@"}) + string(text)
}

func (w *leakWorld) secret(marker string) *corev1.Secret {
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.ns, Name: "input"},
		StringData: map[string]string{"P": marker, "values": fmt.Sprintf("db: {password: %q}", marker), "age": w.key.Identity},
	}
}

// change rotates the secret, and commits a chart or folder that uses it.
func (w *leakWorld) change(n, use int) {
	marker := w.marker()
	w.must(w.admin.Update(w.t.Context(), w.secret(marker)))
	spec := addons.AddonSpec{Namespace: w.ns, Prune: true, Source: addons.AddonSource{Git: &addons.GitSource{Repo: w.repo, Path: fmt.Sprint("v", n)}}}
	w.manifest = fmt.Sprintf("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\ndata:\n  Plain: visible-%d\n", n)
	file := "settings.yaml"
	if use < len(chartUses) {
		input, chain := w.chartInput(&spec, marker), ""
		for range 1 + w.dice.IntN(3) {
			chain += " | " + w.pick(templateFunctions)
		}
		w.forbid(w.evaluate(marker, chain), w.evaluate(w.marker(), chain))
		w.manifest += strings.NewReplacer("VALUE", input+chain, "INPUT", input, "DIGEST", w.evaluate(marker, "| sha512sum")).Replace(chartUses[use])
		w.write(spec.Source.Git.Path+"/Chart.yaml", "apiVersion: v2\nname: shop\nversion: 1.0.0\n")
		file = "templates/" + file
	} else {
		expression := w.pick(substitutions)
		value, err := envsubst.Eval(expression, func(string) (string, bool) { return marker, true })
		w.must(err)
		w.forbid(value, "")
		spec.Substitute = &addons.Substitute{From: []addons.VariablesSource{{SecretRef: &addons.DataRef{Name: "input"}}}}
		w.manifest += strings.ReplaceAll(folderUses[use-len(chartUses)], "VALUE", expression)
	}
	w.forbid(marker, "")
	w.write(spec.Source.Git.Path+"/"+file, w.manifest+"\n")
	w.git("add", "--all")
	w.git("commit", "--quiet", "--message=change")
	w.spec(func(s *addons.AddonSpec) { *s = spec })
}

// chartInput passes the marker to a chart in a random way, and returns the expression that reads it.
func (w *leakWorld) chartInput(spec *addons.AddonSpec, marker string) string {
	switch w.dice.IntN(5) {
	case 0:
		spec.ValuesFrom = []addons.ValuesSource{{SecretRef: &addons.ValuesRef{Name: "input", Key: "values"}}}
	case 1:
		spec.ValuesFrom = []addons.ValuesSource{{SecretRef: &addons.ValuesRef{Name: "input", Key: "P"}, TargetPath: "db.password"}}
	case 2:
		spec.Values = `db: {password: "${P}"}`
		spec.Substitute = &addons.Substitute{From: []addons.VariablesSource{{SecretRef: &addons.DataRef{Name: "input"}}}}
	case 3:
		w.write("values.yaml", w.key.Encrypt(w.t, "values.yaml", w.secret(marker).StringData["values"]))
		spec.ValuesFiles, spec.Decryption = []string{"values.yaml"}, &addons.Decryption{SecretRef: addons.DataRef{Name: "input"}}
	default:
		return `((lookup "v1" "Secret" .Release.Namespace "input").data.P | b64dec)`
	}
	return ".Values.db.password"
}

// evaluate returns what Helm makes of a value with a chain of functions.
func (w *leakWorld) evaluate(value, chain string) string {
	archive := rendertest.Pack(w.t, "oracle", map[string]string{
		"Chart.yaml":       "apiVersion: v2\nname: oracle\nversion: 1.0.0\n",
		"templates/a.yaml": "{apiVersion: v1, kind: A, metadata: {name: a}, value: '{{ .Values.v " + chain + " | b64enc }}'}",
	})
	capabilities, err := render.Offline("", nil)
	w.must(err)
	set, _, _, err := rendertest.InProcess{}.Chart(w.t.Context(), archive, render.Request{Release: "a", Values: map[string]any{"v": value}, Capabilities: capabilities, Hash: w.Store.Hash})
	w.must(err)
	decoded, err := base64.StdEncoding.DecodeString(fmt.Sprint(set.Objects[0].Object["value"]))
	w.must(err)
	return string(decoded)
}

// forbid adds the words of a derived value, except those that another secret yields too.
func (w *leakWorld) forbid(value, other string) {
	for _, word := range distinctive.FindAllString(value, -1) {
		if !strings.Contains(other, word) && (len(word) > 7 || strings.Trim(word, "0123456789abcdef") != "") { // else a digest may contain it
			w.forbidden = append(w.forbidden, word)
		}
	}
}

// sync plans and applies the change, and then causes drift. It checks everything that the activities return or
// store for display: the workflow makes the status, Events, logs and history from nothing else.
func (w *leakWorld) sync(n int) (applied bool) {
	ctx := w.t.Context()
	p, err := w.Preview(ctx, wire.AddonPreviewInput{Addon: w.ref, Generation: w.object().Generation})
	if err != nil {
		if !strings.Contains(err.Error(), "settings") && !strings.Contains(err.Error(), "input, key P") {
			w.t.Errorf("the error names neither the file nor the object: %v", err)
		}
		for ; err != nil; err = errors.Unwrap(err) { // a history records each cause
			w.check("error", err.Error(), "")
		}
		return false
	}
	readable := fmt.Sprint("Plain: visible-", n)
	stored, err := w.Store.Plan(ctx, w.ref.Name, storage.Digest(p.Plan))
	w.must(err)
	for i := range stored.Items {
		stored.Items[i].Drops = "" // field names for the apply, which the API does not serve
	}
	w.check("plan", []any{p, stored}, readable)
	w.beginSync(p)
	done := w.apply(p, wire.PartAll)
	w.check("result", done, "")
	w.endSync(p, done)
	page, err := inspect.New(w.pages).Object(ctx, w.ref.Name, api.Object{Kind: "ConfigMap", Name: "settings"})
	w.must(err)
	w.check("page", page, readable)

	live := &corev1.ConfigMap{}
	w.must(w.admin.Get(ctx, client.ObjectKey{Namespace: w.ns, Name: "settings"}, live))
	for key := range live.Data {
		live.Data[key] += "\nedited"
	}
	w.must(w.admin.Update(ctx, live))
	drift, err := w.Previewer.Drift(account.Unconfined(ctx), w.object(), func(manifest.ID) bool { return true })
	w.must(err)
	w.check("drift", drift.Plan, readable)
	return true
}

func (w *leakWorld) check(what string, shown any, readable string) {
	w.t.Helper()
	encoded, err := json.Marshal(shown)
	w.must(err)
	text := string(encoded)
	for _, word := range append(bcryptHash.FindAllString(text, 1), w.forbidden...) {
		if strings.Contains(text, word) {
			w.t.Fatalf("the %s shows %q:\n%s\ntemplate:\n%s", what, word, text, w.manifest)
		}
	}
	if !strings.Contains(text, readable) {
		w.t.Errorf("the %s lacks %q:\n%s", what, readable, text)
	}
}

func (w *leakWorld) write(name, text string) {
	path := filepath.Join(w.repo, name)
	w.must(errors.Join(os.MkdirAll(filepath.Dir(path), 0o750), os.WriteFile(path, []byte(text), 0o600)))
}

func (w *leakWorld) git(args ...string) {
	cmd := exec.CommandContext(w.t.Context(), "git", append([]string{"-C", w.repo, "-c", "user.name=a", "-c", "user.email=a@example.com"}, args...)...)
	cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_SYSTEM=/dev/null")
	if out, err := cmd.CombinedOutput(); err != nil {
		w.t.Fatalf("git %v: %v\n%s", args, err, out)
	}
}
