package source_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestStaleDigestOfADependencyAdvisesVendoring(t *testing.T) {
	w := newFixture(t)
	r := newRepo(t)

	// Every path, including the archive's, returns the index.
	server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintf(out, "apiVersion: v1\nentries:\n  shop:\n  - {version: 1.0.0, digest: %s, urls: [shop.tgz]}\n", strings.Repeat("a", 64))
	}))
	defer server.Close()

	r.commit(map[string]string{
		"chart/Chart.yaml":       "{apiVersion: v2, name: top, version: 1.0.0, dependencies: [{name: shop, version: 1.0.0, repository: '" + server.URL + "'}]}",
		"app/kustomization.yaml": "helmCharts: [{name: shop, version: 1.0.0, repo: '" + server.URL + "'}]",
	})

	for _, folder := range []string{"chart", "app"} {
		w.wantPermanentError(r.addon(folder), "shop", "but the repository lists sha256:aaaa", "vendor it")
	}
}
