//go:build verify

package addon_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/util/sets"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/addons/promotion/follow"
	"example.com/fairlead/internal/addons/render/rendertest"
	"example.com/fairlead/internal/addons/source"
)

// reportWorld is an add-on whose chart gets the key P of the Secret input.
type reportWorld struct {
	*leakWorld

	sources *source.Sources
}

func newReportWorld(t *testing.T) *reportWorld {
	w := &reportWorld{leakWorld: &leakWorld{world: newWorld(t, addons.AddonSpec{}), repo: t.TempDir()}}
	w.sources = &source.Sources{
		Git: &git.Reader{Dir: t.TempDir()}, Renderer: rendertest.InProcess{}, Cluster: w.Previewer.Cluster, Client: w.admin, Namespace: w.ns, Hash: w.Store.Hash,
	}
	w.Previewer.Sources = w.sources

	w.git("init", "--quiet", "--initial-branch=main")
	w.must(w.admin.Create(t.Context(), w.secret("")))

	return w
}

// useChart commits a chart with one template. Its value `password` is secret if fromSecret is true.
func (w *reportWorld) useChart(name, template string, fromSecret bool) {
	w.write(name+"/Chart.yaml", "apiVersion: v2\nname: shop\nversion: 1.0.0\n")
	w.write(name+"/templates/all.yaml", template)
	w.git("add", "--all")
	w.git("commit", "--quiet", "--message=change")

	w.spec(func(s *addons.AddonSpec) {
		*s = addons.AddonSpec{Namespace: w.ns, Source: addons.AddonSource{Git: &addons.GitSource{Repo: w.repo, Path: name}}, Values: "password: plain"}
		if fromSecret {
			s.Values = ""
			s.ValuesFrom = []addons.ValuesSource{{SecretRef: &addons.ValuesRef{Name: "input", Key: "values"}}}
		}
	})
}

// report renders the add-on with a password, and returns the status.rendered that records only that render.
func (w *reportWorld) report(password string) *addons.ContentHistory {
	ctx := w.t.Context()
	w.must(w.admin.Update(ctx, w.secret(password)))

	a := w.object()
	rendered, err := w.sources.Render(ctx, a)
	w.must(err)

	digest, err := w.Store.PutRender(ctx, a.Name, rendered.Render)
	w.must(err)

	next := addons.AddonStatus{ObservedGeneration: a.Generation, Phase: addons.PhaseSynced}
	w.must(follow.Reader{Sources: w.sources, Store: w.Store}.Record(ctx, a, &next, string(digest), time.Unix(1000, 0)))

	return next.Rendered
}

// everyUse returns a template that puts each transformation of an expression into each kind of field.
func everyUse(input string) string {
	var template strings.Builder

	for i, function := range append([]string{"toString", "len", "trunc 1", `contains "/"`}, templateFunctions...) {
		template.WriteString(strings.NewReplacer("NAME", fmt.Sprint("use", i), "VALUE", "("+input+" | "+function+" | toString)").Replace(`
---
apiVersion: v1
kind: Secret
metadata: {name: NAME}
data: {encoded: {{ VALUE | b64enc | quote }}}
stringData:
  dsn: {{ printf "postgres://app:%s@db/shop" VALUE | quote }}
  config.json: {{ dict "auth" (printf "app:%s" VALUE | b64enc) | toJson | quote }}
---
apiVersion: v1
kind: Secret
metadata: {name: NAME-hook, annotations: {helm.sh/hook: pre-upgrade}}
stringData: {value: {{ VALUE | quote }}}
`))
	}

	// These follow only from a difference between renders, so the transformation must preserve one.
	for i, function := range []string{"toString", "len", "urlquery", "sha256sum", "b64enc | b32enc", `printf "%x"`, "toJson"} {
		template.WriteString(strings.NewReplacer("NAME", fmt.Sprint("use", i), "VALUE", "("+input+" | "+function+" | toString)").Replace(`
---
apiVersion: v1
kind: ConfigMap
metadata: {name: NAME, annotations: {note: {{ VALUE | quote }}}}
data: {public: example.com, file: {{ printf "host = db\nlogin = %s\nport = 1" VALUE | quote }}}
---
apiVersion: v1
kind: Pod
metadata: {name: NAME}
spec:
  containers:
    - {name: app, image: "shop:1", args: [--verbose, {{ printf "--login=%s" VALUE | quote }}], env: [{name: A, value: {{ VALUE | quote }}}]}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: NAME.shop.example}
spec: {group: shop.example, names: {kind: NAME, plural: NAME}, conversion: {webhook: {clientConfig: {url: {{ VALUE | quote }}}}}}
`))
	}

	return template.String()
}

func TestRendersThatDifferOnlyInASecretGiveTheSameReport(t *testing.T) {
	t.Parallel()
	w := newReportWorld(t)

	for name, input := range map[string]string{
		"values": ".Values.db.password",
		"lookup": `((lookup "v1" "Secret" .Release.Namespace "input").data.P | b64dec)`,
	} {
		w.useChart(name, everyUse(input), name == "values")

		want := w.report("first/Pass-w0rd")
		if len(want.Records) != 1 || want.Records[0].Digests == "" {
			t.Fatalf("%s: records = %+v, want one with digests", name, want.Records)
		}

		for _, password := range []string{"other/Pass-w0rd", "x", "4711", "example", `a "b" & c=d%`, "pässwörd"} {
			got := w.report(password)
			got.Render = want.Render // a keyed hash

			if !cmp.Equal(want, got) {
				differing := promotion.Decode(want.Records[0].Digests).SymmetricDifference(promotion.Decode(got.Records[0].Digests))
				t.Errorf("%s: the report for %q differs in %d digests, want none", name, password, len(differing))
			}
		}
	}
}

func TestUpgradeRemovesOnlyTheDigestsThatSecretsInfluenced(t *testing.T) {
	t.Parallel()
	w := newReportWorld(t)

	const template = `{apiVersion: v1, kind: Secret, metadata: {name: app}, stringData: {dsn: "app:{{ INPUT | urlquery }}@db"}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: app}, data: {level: info}}`

	// Release 0.6.0 recorded the field as it does without a secret input.
	w.useChart("plain", strings.ReplaceAll(template, "INPUT", ".Values.password"), false)
	old := promotion.Decode(w.report("").Records[0].Digests)

	w.useChart("secret", strings.ReplaceAll(template, "INPUT", ".Values.db.password"), true)
	current := w.report("pass/word")
	clean := promotion.Decode(current.Records[0].Digests)

	leaked := sets.List(old.Difference(clean))
	if len(leaked) != 1 {
		t.Fatalf("%d digests are only in the report without a secret input, want that of dsn", len(leaked))
	}

	// An earlier version had another password, and a public value that failed.
	const failed, dropped = promotion.Digest(1), promotion.Digest(2)

	history := func(earlier, latest, rejected promotion.Content) *addons.ContentHistory {
		h := &addons.ContentHistory{Render: current.Render, ObservedGeneration: current.ObservedGeneration, Rejected: promotion.Encode(rejected)}
		promotion.Append(h, earlier, time.Unix(1000, 0))
		promotion.Append(h, latest, time.Unix(2000, 0))
		h.Records[0].Failed = true
		h.Records[1].HealthySeconds = 60

		return h
	}

	w.status(func(s *addons.AddonStatus) {
		s.Sequence = 1
		s.Content = &addons.ContentHistory{}
		s.Rendered = history(clean.Clone().Insert(failed, leaked[0]^1), old, sets.New(dropped, leaked[0]^2))
	})

	_, err := w.Claim(t.Context(), w.ref)
	w.must(err)

	want := history(clean.Clone().Insert(failed), clean, sets.New(dropped))
	want.Format = 1

	if diff := cmp.Diff(want, w.object().Status.Rendered); diff != "" {
		t.Errorf("status.rendered (-want +got):\n%s", diff)
	}

	writes := w.writes.Load()
	_, err = w.Claim(t.Context(), w.ref)
	w.must(err)

	if n := w.writes.Load() - writes; n != 0 {
		t.Errorf("the second claim wrote %d times, want 0", n)
	}
}
