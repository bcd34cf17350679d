package source_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/charts"
	"example.com/fairlead/internal/addons/cluster"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/render/rendertest"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/fetch"
)

// TestMain runs the jobs in child processes, as the fairlead binary does.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == isolate.ChildName {
		_ = isolate.Serve(os.Stdin, os.Stdout)
		return
	}

	enableLimits()
	os.Exit(localtest.Main(m))
}

// canary is a secret value that must not appear in errors.
const canary = "c4nary-in-a-coal-mine"

// fixture is a Sources that uses a real API server and a test chart repository.
type fixture struct {
	*source.Sources

	t       *testing.T
	admin   client.Client
	cluster *cluster.Cluster
	charts  *site
	renders *countingRenderer
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	config := localtest.ControlPlane(t)
	w := &fixture{t: t, admin: localtest.Client(t, config), renders: &countingRenderer{Renderer: rendertest.InProcess{}}, charts: newSite(t)}
	var err error
	w.cluster, err = cluster.Open(config, "")
	w.must(err)
	transport := charts.NewTransport()
	t.Cleanup(transport.CloseIdleConnections)
	w.Sources = &source.Sources{
		Charts: &charts.Fetcher{Dir: t.TempDir(), Transport: transport}, Git: &git.Reader{Dir: filepath.Join(t.TempDir(), "git")},
		Renderer: w.renders, Cluster: w.cluster, Client: w.admin, Namespace: localtest.Namespace(t, w.admin, "system"),
		Hash: func(b []byte) string { return fmt.Sprintf("%x", sha256.Sum256(append([]byte("key"), b...))) },
	}
	return w
}

// countingRenderer counts renders.
type countingRenderer struct {
	source.Renderer

	n int
}

func (c *countingRenderer) Chart(ctx context.Context, archive []byte, req render.Request) (manifest.Set, []render.Answer, render.Digest, error) {
	c.n++
	return c.Renderer.Chart(ctx, archive, req)
}

// site is a chart repository.
type site struct {
	*httptest.Server

	files map[string][]byte
	// password, if set, is required for the user "robot".
	password string
}

func newSite(t *testing.T) *site {
	t.Helper()
	s := &site{files: map[string][]byte{}}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); s.password != "" && (user != "robot" || password != s.password) {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		if s.files[r.URL.Path] == nil {
			http.NotFound(w, r)
			return
		}
		_, _ = w.Write(s.files[r.URL.Path])
	}))
	t.Cleanup(s.Close)
	return s
}

// serve publishes the chart "shop" with these templates, as its only version.
func (s *site) serve(t *testing.T, version string, templates ...string) {
	t.Helper()
	files := map[string]string{}
	for i, text := range templates {
		files[fmt.Sprintf("templates/%d.yaml", i)] = text
	}
	s.serveFiles(t, version, files)
}

func (s *site) serveFiles(t *testing.T, version string, files map[string]string) {
	t.Helper()
	files["Chart.yaml"] = "apiVersion: v2\nname: shop\nversion: " + version + "\n"
	packed := rendertest.Pack(t, "shop", files)
	s.files["/shop.tgz"] = packed
	s.files["/index.yaml"] = fmt.Appendf(nil, "apiVersion: v1\nentries:\n  shop:\n  - name: shop\n    version: %s\n    digest: %x\n    urls: [shop.tgz]\n", version, sha256.Sum256(packed))
}

// shop returns an add-on for the chart "shop".
func (w *fixture) shop(edits ...func(*addons.AddonSpec)) *addons.Addon {
	a := &addons.Addon{}
	a.Name = "shop"
	a.Spec.Namespace = "trade"
	a.Spec.Source.Helm = &addons.HelmSource{Repo: w.charts.URL, Chart: "shop", Version: ">=0"}
	for _, edit := range edits {
		edit(&a.Spec)
	}
	return a
}

func (w *fixture) mustRender(a *addons.Addon, known ...storage.Render) source.Rendered {
	w.t.Helper()
	r, err := w.Render(w.t.Context(), a, known...)
	w.must(err)
	return r
}

// wantError checks that rendering the add-on fails with an error that contains each of words and no secret.
func (w *fixture) wantError(a *addons.Addon, words ...string) {
	w.t.Helper()
	_ = w.renderError(a, words)
}

// wantPermanentError is like wantError, and also requires fetch.ErrPermanent.
func (w *fixture) wantPermanentError(a *addons.Addon, words ...string) {
	w.t.Helper()
	if err := w.renderError(a, words); !errors.Is(err, fetch.ErrPermanent) {
		w.t.Errorf("it is not permanent: %v", err)
	}
}

func (w *fixture) renderError(a *addons.Addon, words []string) error {
	w.t.Helper()
	_, err := w.Render(w.t.Context(), a)
	if err == nil {
		w.t.Fatal("there is no error")
	}
	for _, word := range words {
		if !strings.Contains(err.Error(), word) {
			w.t.Errorf("the error does not contain %q: %v", word, err)
		}
	}
	if strings.Contains(err.Error(), canary) || len(err.Error()) > 4096 {
		w.t.Errorf("the error contains the secret, or is too long: %v", err)
	}
	return err
}

// secret creates a Secret in the system namespace.
func (w *fixture) secret(name, key, text string) {
	w.t.Helper()
	o := &corev1.Secret{StringData: map[string]string{key: text}}
	o.Namespace, o.Name = w.Namespace, name
	w.must(w.admin.Create(w.t.Context(), o))
}

func (w *fixture) configMap(name, key, text string) *corev1.ConfigMap {
	w.t.Helper()
	o := &corev1.ConfigMap{Data: map[string]string{key: text}}
	o.Namespace, o.Name = w.Namespace, name
	w.must(w.admin.Create(w.t.Context(), o))
	return o
}

// create creates the object in text, and deletes it when the test ends.
func (w *fixture) create(text string) *unstructured.Unstructured {
	w.t.Helper()
	o := &unstructured.Unstructured{}
	w.must(yaml.Unmarshal([]byte(text), o))
	w.must(w.admin.Create(w.t.Context(), o))
	w.t.Cleanup(func() {
		if err := client.IgnoreNotFound(w.admin.Delete(context.WithoutCancel(w.t.Context()), o)); err != nil {
			w.t.Error(err)
		}
	})
	return o
}

// value returns a field of a rendered object.
func value(t *testing.T, r source.Rendered, id string, path ...string) any {
	t.Helper()
	for _, o := range r.Set.Objects {
		if o.ID().String() == id {
			v, _, err := unstructured.NestedFieldCopy(o.Object, path...)
			if err != nil {
				t.Fatal(err)
			}
			return v
		}
	}
	t.Fatalf("there is no %s in %v", id, ids(r.Set))
	return nil
}

func ids(set manifest.Set) []string {
	var all []string
	for _, o := range set.Objects {
		all = append(all, o.ID().String())
	}
	return all
}

func (w *fixture) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}
