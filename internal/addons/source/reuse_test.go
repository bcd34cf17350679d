package source_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// random is a template that depends on a random value, the API list, a chart value and a lookup.
const random = `
apiVersion: v1
kind: ConfigMap
metadata: {name: drawn}
data:
  password: {{ randAlphaNum 20 | quote }}
  apis: {{ has "source.example.com/v1/Moved" .Capabilities.APIVersions | quote }}
  color: {{ .Values.color | default "blue" | quote }}
  answer: {{ (lookup "v1" "ConfigMap" .Values.from "answer").data | toJson | quote }}
`

// installRenders is the cost of an install with random values: one render for its objects, and one for its recipes.
const installRenders = 2

const randomConfigMapID = "ConfigMap trade/drawn"

func data(t *testing.T, r source.Rendered, key string) any {
	t.Helper()
	return value(t, r, randomConfigMapID, "data", key)
}

func withLookup(w *fixture, values string) *addons.Addon {
	return w.shop(func(s *addons.AddonSpec) { s.Values = "from: " + w.Namespace + "\n" + values })
}

func TestStoredRenderIsReused(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.2.3", random)
	first := w.mustRender(withLookup(w, ""))
	if first.Known != -1 || first.Revision != "shop-1.2.3" || first.Version != "1.2.3" || !strings.HasPrefix(first.Digest, "sha256:") {
		t.Errorf("the first render is %d of the known ones, %s %s %s", first.Known, first.Revision, first.Version, first.Digest)
	}
	other := first.Render
	other.Content, other.Input.Content = "other", "other"
	again := w.mustRender(withLookup(w, ""), other, first.Render)
	if again.Known != 1 || w.renders.n != installRenders {
		t.Errorf("it is %d of the known ones, want 1, after %d renders, want %d", again.Known, w.renders.n, installRenders)
	}
	if diff := cmp.Diff(first.Render, again.Render); diff != "" {
		t.Errorf("(-known +taken):\n%s", diff)
	}
}

func TestChangedValuesCauseNewRender(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.2.3", random)
	first := w.mustRender(withLookup(w, ""))
	second := w.mustRender(withLookup(w, "color: green"), first.Render)
	if second.Known != -1 || w.renders.n != 2*installRenders || second.Content == first.Content {
		t.Errorf("known %d, %d renders, content %s after %s", second.Known, w.renders.n, second.Content, first.Content)
	}
	if data(t, second, "color") != "green" || data(t, second, "password") == data(t, first, "password") {
		t.Errorf("got %v", value(t, second, randomConfigMapID, "data"))
	}
}

func TestAPIChangePreservesRandomValues(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.2.3", random)
	first := w.mustRender(withLookup(w, ""))
	w.create(`
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: moveds.source.example.com}
spec:
  group: source.example.com
  scope: Cluster
  names: {plural: moveds, kind: Moved}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
`)
	var second source.Rendered
	eventually.Until(t, "the chart sees the new kind", func() bool {
		w.cluster.Refresh()
		w.renders.n = 0
		second = w.mustRender(withLookup(w, ""), first.Render)
		return data(t, second, "apis") == "true"
	})
	if data(t, second, "password") != data(t, first, "password") {
		t.Error("the password was regenerated")
	}
	if second.Known != -1 || w.renders.n != 2 || second.Content != first.Content || second.Input == first.Input {
		t.Errorf("known %d, %d renders, content %s after %s", second.Known, w.renders.n, second.Content, first.Content)
	}
	if third := w.mustRender(withLookup(w, ""), second.Render); third.Known != 0 || w.renders.n != 2 {
		t.Errorf("then it is rendered again: known %d, %d renders", third.Known, w.renders.n)
	}
}

func TestLookupChangePreservesRandomValues(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.2.3", random)
	answer := w.configMap("answer", "is", "one")
	first := w.mustRender(withLookup(w, ""))
	if data(t, first, "answer") != `{"is":"one"}` {
		t.Fatalf("the lookup returned %v", data(t, first, "answer"))
	}
	answer.Labels = map[string]string{"some": "label"}
	answer.Data["is"] = "two"
	w.must(w.admin.Update(t.Context(), answer))
	second := w.mustRender(withLookup(w, ""), first.Render)
	if data(t, second, "answer") != `{"is":"two"}` || data(t, second, "password") != data(t, first, "password") {
		t.Errorf("got %v after %v", value(t, second, randomConfigMapID, "data"), value(t, first, randomConfigMapID, "data"))
	}
	if second.Known != -1 || second.Content != first.Content {
		t.Errorf("known %d, content %s after %s", second.Known, second.Content, first.Content)
	}
	if third := w.mustRender(withLookup(w, ""), second.Render); third.Known != 0 {
		t.Error("an unchanged lookup caused a render")
	}
}

func TestTimestampSurvivesClusterChange(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.2.3", `
apiVersion: v1
kind: ConfigMap
metadata: {name: drawn}
data: {at: {{ now | unixEpoch | quote }}}
`)
	known := w.mustRender(w.shop()).Render
	w.must(unstructured.SetNestedField(known.Set.Objects[0].Object, "1767323045", "data", "at"))
	known.Input.Cluster = "another"
	if got := data(t, w.mustRender(w.shop(), known), "at"); got != "1767323045" {
		t.Errorf("the timestamp changed to %v", got)
	}
}

func TestSpecOptionsChangeContentHash(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.2.3", random)
	first := w.mustRender(withLookup(w, ""))
	for name, edit := range map[string]func(*addons.AddonSpec){
		"createNamespace": func(s *addons.AddonSpec) { s.CreateNamespace = true },
		"skipHooks":       func(s *addons.AddonSpec) { s.SkipHooks = true },
	} {
		t.Run(name, func(t *testing.T) {
			a := withLookup(w, "")
			edit(&a.Spec)
			second := w.mustRender(a, first.Render)
			if second.Known != -1 || second.Content == first.Content {
				t.Error("the stored render was reused")
			}
			if data(t, second, "password") != data(t, first, "password") {
				t.Error("the password was regenerated")
			}
		})
	}
}

func TestRandomNamesSurviveAClusterChange(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.2.3", `
apiVersion: v1
kind: ConfigMap
metadata: {name: {{ randAlpha 8 | lower | quote }}}
`)
	first := w.mustRender(w.shop())
	if again := w.mustRender(w.shop(), first.Render); again.Known != 0 {
		t.Error("the stored render was not reused")
	}
	moved := first.Render
	moved.Input.Cluster = "another"
	if diff := cmp.Diff(first.Set, w.mustRender(w.shop(), moved).Set); diff != "" {
		t.Errorf("(-first +again):\n%s", diff)
	}
}

func TestOwnObjectsKeepTheirFirstLookupResult(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.2.3", `
apiVersion: v1
kind: ConfigMap
metadata: {name: own}
data:
  seen: "revision {{ .Release.Revision }}{{ range (lookup "v1" "ConfigMap" .Release.Namespace "").items }} {{ .data.is }}{{ end }}"
`)
	a := w.shop(func(s *addons.AddonSpec) { s.Namespace = w.Namespace })
	a.Status = addons.AddonStatus{Adopted: true, ReleaseRevision: 4}
	own := w.configMap("own", "is", "before")
	first := w.mustRender(a)
	a.Status.ReleaseRevision, a.Status.AppliedHash = 5, first.Content
	own.Data["is"] = "after"
	w.must(w.admin.Update(t.Context(), own))
	if w.mustRender(a, first.Render).Known != 0 {
		t.Error("a change to the add-on's own object caused a render")
	}
	w.configMap("theirs", "is", "foreign")
	const want = "revision 5 before foreign"
	if got := value(t, w.mustRender(a, first.Render), "ConfigMap "+w.Namespace+"/own", "data", "seen"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
