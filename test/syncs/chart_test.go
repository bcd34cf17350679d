//go:build verify

package syncs_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"embed"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"
	"testing/fstest"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// lastVersion allows for two edits after the upgrade.
const lastVersion = 4

//go:embed testdata/app.yaml
var template []byte

//go:embed testdata/crd.yaml
var crds embed.FS

// serveCharts returns the URL of a repository that has every version of the chart.
func serveCharts(t *testing.T) string {
	index := &fstest.MapFile{Data: []byte("apiVersion: v1\nentries:\n  app:\n")}
	files := fstest.MapFS{"index.yaml": index}

	for version := 1; version <= lastVersion; version++ {
		var packed bytes.Buffer

		metadata := chartMetadata(version)
		zipped := gzip.NewWriter(&packed)
		archive := tar.NewWriter(zipped)
		must(t, archive.AddFS(fstest.MapFS{"app/Chart.yaml": {Data: []byte("{" + metadata + "}")}, "app/templates/app.yaml": {Data: template}}))
		must(t, archive.Close())
		must(t, zipped.Close())

		name := revision(version) + ".tgz"
		files[name] = &fstest.MapFile{Data: packed.Bytes()}
		index.Data = fmt.Appendf(index.Data, "  - {%s, urls: [%s]}\n", metadata, name)
	}

	server := httptest.NewServer(http.FileServerFS(files))
	t.Cleanup(server.Close)

	return server.URL
}

func chartMetadata(version int) string {
	return fmt.Sprintf("apiVersion: v2, name: app, version: %d.0.0", version)
}

// revision is a version from the chart repository, as the status names it.
func revision(version int) string { return fmt.Sprintf("app-%d.0.0", version) }

// objectsOf lists the objects of a version, apart from its Secret, Database and hooks.
func objectsOf(version int) []string {
	return []string{fmt.Sprint("config-", version), fmt.Sprint("option-", version%2), "web", "route"}
}

func versionOf(o metav1.Object) int {
	version, _ := strconv.Atoi(o.GetLabels()["version"]) // the Secret and the Addon have none
	return version
}
