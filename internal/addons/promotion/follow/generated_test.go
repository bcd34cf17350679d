package follow

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"helm.sh/helm/v3/pkg/release"
	"k8s.io/apimachinery/pkg/runtime/schema"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/charts"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/render/rendertest"
	"example.com/fairlead/internal/addons/source"
)

const generatingChart = `{{ $p := randAlphaNum 24 }}
{apiVersion: v1, kind: Secret, metadata: {name: db}, stringData: {password: {{ $p }}, user: app}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: conf}
data:
  hex: {{ printf "%x" $p | quote }}
  file: "level=info\npassword={{ $p }}"
  rollme: {{ randAlpha 12 }}
  template: {{ tpl .Values.template . }}
  input: {{ dig "data" "key" "none" (lookup "v1" "Secret" "web" .Values.secret) | upper }}`

// secretCluster is a source.Cluster with one Secret, named input.
type secretCluster struct{ source.Cluster }

func (secretCluster) Capabilities(context.Context) (render.Capabilities, string, error) {
	return render.Capabilities{KubeVersion: "v1.37.0"}, "", nil
}

func (secretCluster) Scope() manifest.Scope {
	return func(schema.GroupVersionKind) (namespaced, known bool) { return true, true }
}

func (secretCluster) HelmRelease(context.Context, string, string) (*release.Release, error) {
	return nil, nil
}

func (secretCluster) Lookup(_ context.Context, q render.Question) (map[string]any, error) {
	if q.Name != "input" {
		return nil, nil
	}

	return map[string]any{"apiVersion": "v1", "kind": "Secret", "metadata": map[string]any{"name": q.Name}, "data": map[string]any{"key": "c2VjcmV0IGlucHV0"}}, nil
}

// The expected fields are those of Fairlead 0.13.0, which did not mask what depends on a generated value.
func TestDigestsOfGeneratedValuesAreTheSameInEveryVersion(t *testing.T) {
	archive := rendertest.Pack(t, "web", map[string]string{
		"Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}", "values.yaml": "template: '{{ randAlpha 12 }}'", "templates/all.yaml": generatingChart,
	})

	mux := http.NewServeMux()
	mux.HandleFunc("/web.tgz", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(archive) })
	mux.HandleFunc("/index.yaml", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprint(w, "{apiVersion: v1, entries: {web: [{name: web, version: 1.0.0, urls: [web.tgz]}]}}")
	})

	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)

	sources := &source.Sources{
		Charts: &charts.Fetcher{Dir: t.TempDir()}, Renderer: rendertest.InProcess{}, Cluster: secretCluster{},
		Hash: func(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) },
	}

	fields := func(secret string) []promotion.Field {
		a := &addons.Addon{Spec: addons.AddonSpec{Namespace: "web", Values: "secret: " + secret}}
		a.Name = "web"
		a.Spec.Source.Helm = &addons.HelmSource{Repo: server.URL, Chart: "web", Version: "1.0.0"}

		r, err := sources.Render(t.Context(), a)
		if err != nil {
			t.Fatal(err)
		}

		return slices.DeleteFunc(fieldsOf(r.Set, nil, sources.Hash), func(f promotion.Field) bool {
			return f.Kind == promotion.SecretField || !strings.Contains(f.Name, " data.")
		})
	}

	for secret, want := range map[string][]string{
		"absent": {
			"ConfigMap/conf data.file 2 deee5107c2693b4a",
			"ConfigMap/conf data.file 3 b932831e",
			"ConfigMap/conf data.file 5 f0eb4945",
			"ConfigMap/conf data.hex 2 beb5fd97",
			"ConfigMap/conf data.input 2 e2e742f5c2a276ab",
			"ConfigMap/conf data.rollme 2 a068af14",
			"ConfigMap/conf data.template 2 1c2aa461",
			"Secret/db data.password 5 0cfb7468",
			"Secret/db data.user 5 c54b00f6",
		},
		"input": {
			"ConfigMap/conf data.file 2 deee5107c2693b4a",
			"ConfigMap/conf data.file 3 b932831e",
			"ConfigMap/conf data.file 5 f0eb4945",
			"ConfigMap/conf data.hex 2 beb5fd97",
			"ConfigMap/conf data.rollme 2 a068af14",
		},
	} {
		var got []string

		again := promotion.PublicContent(fields(secret))

		// The lower half of a digest depends on the value, which may be random. Only that of a plain field is long enough to tell.
		for _, f := range fields(secret) {
			digest := fmt.Sprintf("%016x", uint64(f.Digest))
			if f.Kind != promotion.PlainField || !again.Has(f.Digest) {
				digest = digest[:8]
			}

			got = append(got, fmt.Sprint(f.Name, " ", f.Kind, " ", digest))
		}

		if diff := cmp.Diff(want, slices.Sorted(slices.Values(got))); diff != "" {
			t.Errorf("with the Secret %s (-want +got):\n%s", secret, diff)
		}
	}
}
