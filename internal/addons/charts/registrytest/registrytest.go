// Package registrytest serves an OCI registry on loopback.
package registrytest

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"oras.land/oras-go/v2"
	"oras.land/oras-go/v2/registry/remote"
)

// User is the name that goes with Registry.Password.
const User = "ci"

// name is the path of Registry.Repo.
const name = "team/app"

// Registry is a registry in memory. It is safe for concurrent use.
type Registry struct {
	*httptest.Server

	// Repo is the URL of a repository in it.
	Repo string
	// Password is required once it is set.
	Password atomic.Pointer[string]
	// Downloads counts the GET requests for layers.
	Downloads atomic.Int64
}

// Layer is a layer of an artifact.
type Layer struct {
	MediaType string
	Data      []byte
}

// Serve starts a registry, which stops when the test ends.
func Serve(tb testing.TB) *Registry {
	r := &Registry{}
	handler := registry.New(registry.Logger(log.New(io.Discard, "", 0)))

	r.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		user, password, _ := req.BasicAuth()
		if want := r.Password.Load(); want != nil && (user != User || password != *want) {
			w.Header().Set("WWW-Authenticate", `Basic realm="registry"`)
			w.WriteHeader(http.StatusUnauthorized)

			return
		}

		if req.Method == http.MethodGet && strings.Contains(req.URL.Path, "/blobs/") {
			r.Downloads.Add(1)
		}

		handler.ServeHTTP(w, req)
	}))
	tb.Cleanup(r.Close)
	r.Repo = "oci://" + r.Listener.Addr().String() + "/" + name

	return r
}

// Push publishes an artifact in Repo as oras does, and returns its digest. It sends no password.
func (r *Registry) Push(tb testing.TB, tag string, layers ...Layer) string {
	tb.Helper()

	must := func(err error) {
		if err != nil {
			tb.Fatalf("push %s: %v", tag, err)
		}
	}

	repo, err := remote.NewRepository(strings.TrimPrefix(r.Repo, "oci://"))
	must(err)

	repo.PlainHTTP = true
	repo.Client = r.Client()

	var pushed []ocispec.Descriptor

	for _, layer := range layers {
		descriptor, err := oras.PushBytes(tb.Context(), repo, layer.MediaType, layer.Data)
		must(err)

		pushed = append(pushed, descriptor)
	}

	manifest, err := oras.PackManifest(tb.Context(), repo, oras.PackManifestVersion1_1, "application/vnd.example", oras.PackManifestOptions{Layers: pushed})
	must(err)
	must(repo.Tag(tb.Context(), manifest, tag))

	return manifest.Digest.String()
}

// Untag deletes a tag of Repo. It sends no password.
func (r *Registry) Untag(tb testing.TB, tag string) {
	tb.Helper()

	response := httptest.NewRecorder()
	r.Config.Handler.ServeHTTP(response, httptest.NewRequestWithContext(tb.Context(), http.MethodDelete, "/v2/"+name+"/manifests/"+tag, nil))

	if response.Code != http.StatusAccepted {
		tb.Fatalf("delete %s: status %d, want 202", tag, response.Code)
	}
}
