package bench

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"example.com/fairlead/internal/addons/render/rendertest"
)

// indexFile is the URL path of a Helm HTTP repository's index.
const indexFile = "/index.yaml"

// chartServer is a Helm HTTP repository.
type chartServer struct {
	*httptest.Server

	// indexes counts full downloads of the index, excluding 304 responses.
	indexes atomic.Int64
}

// serveCharts serves static files, with support for conditional requests.
func serveCharts(tb testing.TB, files map[string][]byte) *chartServer {
	began := time.Now()
	s := &chartServer{}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		data, ok := files[r.URL.Path]
		if !ok {
			http.NotFound(w, r)
			return
		}
		recording := &statusRecorder{ResponseWriter: w}
		http.ServeContent(recording, r, r.URL.Path, began, bytes.NewReader(data))
		if r.URL.Path == indexFile && recording.status == http.StatusOK {
			s.indexes.Add(1)
		}
	}))
	tb.Cleanup(s.Close)
	return s
}

// statusRecorder records the status code of a response.
type statusRecorder struct {
	http.ResponseWriter

	status int
}

func (a *statusRecorder) WriteHeader(status int) {
	a.status = status
	a.ResponseWriter.WriteHeader(status)
}

// packCharts returns the chart archives and the index of a repository, by URL path.
func packCharts(tb testing.TB, charts map[string]map[string]string) map[string][]byte {
	tb.Helper()
	files := map[string][]byte{}
	entries := map[string]any{}
	for name, chart := range charts {
		all := maps.Clone(chart)
		all["Chart.yaml"] = fmt.Sprintf("apiVersion: v2\nname: %s\nversion: %s\n", name, chartVersion)
		data := rendertest.Pack(tb, name, all)
		file := name + "-" + chartVersion + ".tgz"
		sum := sha256.Sum256(data)
		files["/"+file] = data
		entries[name] = []any{map[string]any{
			"apiVersion": "v2", "name": name, "version": chartVersion, "digest": hex.EncodeToString(sum[:]), "urls": []string{file},
		}}
	}
	index, err := yaml.Marshal(map[string]any{"apiVersion": "v1", "entries": entries})
	if err != nil {
		tb.Fatalf("write the index of the charts: %v", err)
	}
	files[indexFile] = index
	return files
}
