package source_test

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/charts/registrytest"
	"example.com/fairlead/internal/addons/render/rendertest"
	"example.com/fairlead/internal/addons/source"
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
