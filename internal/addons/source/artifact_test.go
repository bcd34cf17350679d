package source_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"helm.sh/helm/v3/pkg/release"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/charts"
	"example.com/fairlead/internal/addons/charts/registrytest"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/render/rendertest"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
)

// pushFiles publishes an artifact, and returns its revision.
func pushFiles(t *testing.T, r *registrytest.Registry, tag string, files map[string]string) string {
	t.Helper()

	return tag + "@" + r.Push(t, tag, registrytest.Layer{MediaType: "application/tar+gzip", Data: rendertest.Pack(t, ".", files)})
}

func TestAChartInAnArtifactIsRenderedAsOneInGit(t *testing.T) {
	w := newFixture(t)
	r := registrytest.Serve(t)
	files := map[string]string{"chart/Chart.yaml": chartYAML, "chart/templates/a.yaml": echoValues, "values.yaml": "size: 1"}
	pushFiles(t, r, "1.0.0", files)

	a := parseAddon(t, fmt.Sprintf("oci: {repo: %q, semver: 1.x, path: ./chart}\nvaluesFiles: [values.yaml]\n", r.Repo))
	first := w.mustRender(a)

	if got := value(t, first, "ConfigMap trade/shop", "data", "values"); got != `{"size":1}` || first.Commit != "" {
		t.Errorf("values = %s at commit %q, want those of the file, and no commit", got, first.Commit)
	}

	files["README.md"] = "not a part of the chart"
	second := pushFiles(t, r, "1.1.0", files)
	renders := w.renders.n

	if next := w.mustRender(a, first.Render); next.Revision != second || next.Content != first.Content || w.renders.n != renders {
		t.Errorf("revision = %s after %d more renders, want the first render as %s", next.Revision, w.renders.n-renders, second)
	}

	files["values.yaml"] = "size: 2"
	pushFiles(t, r, "1.2.0", files)

	release, err := w.Export(t.Context(), a, first.Render)
	w.must(err)

	if got := fmt.Sprint(release.Config); got != "map[size:1]" {
		t.Errorf("the exported values are %s, want those of the applied artifact", got)
	}
}

func TestAPreviewSendsAnArtifactsLoginOnlyWhereAMergedDefinitionDoes(t *testing.T) {
	w := newFixture(t)
	r := registrytest.Serve(t)
	pushFiles(t, r, "latest", map[string]string{"a.yaml": configMapText("a", "{a: b}")})
	r.Password.Store(new(canary))

	login := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: "login"}, StringData: map[string]string{"username": registrytest.User, "password": canary}}
	w.must(w.admin.Create(t.Context(), login))

	a := parseAddon(t, fmt.Sprintf("oci: {repo: %q, credentialsSecretRef: {name: login}}\n", r.Repo))

	_, err := (&source.Preview{Sources: w.Sources, Merged: []*addons.Addon{a}}).Next(t.Context(), a, nil, nil)
	w.must(err)

	unmerged := &source.Preview{Sources: w.Sources}
	if _, err := unmerged.Next(t.Context(), a, nil, nil); err == nil || !strings.Contains(fmt.Sprint(unmerged.Unknown), "Secret login is not sent") {
		t.Errorf("the preview gives error %v and lacks %q, want it to lack the login", err, unmerged.Unknown)
	}
}

func TestAnArtifactUsesTheIdentityUnlessItIsConfined(t *testing.T) {
	w := newCloudFixture(t)
	a := parseAddon(t, "oci: {repo: 'oci://"+hostECR+"/charts/shop', tag: 1.0.0, path: shop, provider: aws}\n")
	w.mustRender(a)
	w.wantIssued(1)

	a.Spec.ServiceAccountRef = &addons.ServiceAccountRef{Namespace: w.Namespace, Name: "team"}
	w.wantPermanentError(a, "an add-on with serviceAccountRef cannot use the worker's identity")
}

// bareCluster has no objects.
type bareCluster struct{ source.Cluster }

func (bareCluster) Capabilities(context.Context) (caps render.Capabilities, partial string, err error) {
	return render.Capabilities{KubeVersion: "v1.34.0"}, "", nil
}

func (bareCluster) Scope() manifest.Scope {
	return func(schema.GroupVersionKind) (namespaced, known bool) { return true, true }
}

func (bareCluster) Lookup(context.Context, render.Question) (map[string]any, error) { return nil, nil }

func (bareCluster) DeletedSecret(string, string) map[string]any { return nil }

func (bareCluster) HelmRelease(context.Context, string, string) (*release.Release, error) {
	return nil, nil
}

func TestAPushOfTheSameChartLosesNoGeneratedValue(t *testing.T) {
	s := &source.Sources{
		Charts: &charts.Fetcher{Dir: t.TempDir()}, Renderer: rendertest.InProcess{}, Cluster: bareCluster{},
		Hash: func(b []byte) string { return fmt.Sprintf("%x", sha256.Sum256(b)) },
	}
	r := registrytest.Serve(t)
	a := parseAddon(t, fmt.Sprintf("oci: {repo: %q, semver: 1.x}\n", r.Repo))
	files := map[string]string{
		"Chart.yaml":       chartYAML,
		"templates/a.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: db}, stringData: {password: p{{ randAlphaNum 20 }} }}",
	}

	renderWith := func(known ...storage.Render) source.Rendered {
		rendered, err := s.Render(t.Context(), a, known...)
		if err != nil {
			t.Fatal(err)
		}

		return rendered
	}

	pushFiles(t, r, "1.0.0", files)
	other := renderWith()

	// A user has approved the password of the applied render, and a drift correction is planned after the next push.
	applied := renderWith().Render
	applied.Uncertain = "the password"
	a.Status = addons.AddonStatus{Adopted: true, AppliedHash: applied.Content, ReleaseRevision: 1}

	pushFiles(t, r, "1.1.0", files)
	planned := renderWith(applied).Render

	if losses := renderWith(planned, applied).Losses; len(losses) > 0 {
		t.Errorf("losses = %v, want none", losses)
	}

	applied.Set = other.Set

	if losses := renderWith(planned, applied).Losses; len(losses) != 1 {
		t.Errorf("losses = %v, want one if the applied render has another password", losses)
	}
}
