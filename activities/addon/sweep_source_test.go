package addon_test

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/charts"
	"example.com/fairlead/internal/addons/cluster"
	"example.com/fairlead/internal/addons/preview"
	"example.com/fairlead/internal/addons/render/rendertest"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
)

// repository serves versions of one chart and records the requests.
type repository struct {
	*httptest.Server

	mu       sync.Mutex
	files    map[string][]byte
	requests []string
}

func newRepository(t *testing.T, versions ...string) *repository {
	t.Helper()
	r := &repository{}
	r.publish(t, versions...)
	r.Server = httptest.NewServer(r)
	t.Cleanup(r.Close)
	return r
}

func (r *repository) ServeHTTP(w http.ResponseWriter, in *http.Request) {
	r.mu.Lock()
	content, found := r.files[in.URL.Path]
	how := "whole"
	if in.Header.Get("If-None-Match") != "" {
		how = "if changed"
	}
	r.requests = append(r.requests, strings.TrimPrefix(in.URL.Path, "/")+" "+how)
	r.mu.Unlock()
	if !found {
		http.NotFound(w, in)
		return
	}
	w.Header().Set("ETag", fmt.Sprintf(`"%x"`, sha256.Sum256(content)))
	http.ServeContent(w, in, "", time.Time{}, bytes.NewReader(content))
}

func (r *repository) publish(t *testing.T, versions ...string) {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.files = map[string][]byte{}
	index := "apiVersion: v1\nentries:\n  web:\n"
	for _, v := range versions {
		archive := rendertest.Pack(t, "web", map[string]string{
			"Chart.yaml":          "apiVersion: v2\nname: web\nversion: " + v + "\n",
			"templates/site.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: '{{ .Release.Name }}'}\ndata: {page: hello}\n",
		})
		r.files["/web-"+v+".tgz"] = archive
		index += fmt.Sprintf("  - {version: %s, digest: %x, urls: [web-%s.tgz]}\n", v, sha256.Sum256(archive), v)
	}
	r.files["/index.yaml"] = []byte(index)
}

// drain returns the requests since the last call.
func (r *repository) drain() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	requests := r.requests
	r.requests = nil
	return requests
}

// looker returns a real Previewer and a new namespace. now is the chart fetcher's clock.
func looker(t *testing.T, now func() time.Time) (l *preview.Previewer, namespace string) {
	t.Helper()
	config := localtest.ControlPlane(t)
	live := localtest.Client(t, config)
	namespace = localtest.Namespace(t, live, "sweep")

	sets, err := storage.OpenBlobs(t.Context(), storage.BlobOptions{Client: live, Namespace: namespace, Clock: clock.RealClock{}, Random: rand.Reader})
	if err != nil {
		t.Fatal(err)
	}
	c, err := cluster.Open(config, "")
	if err != nil {
		t.Fatal(err)
	}
	store := storage.Store{Blobs: sets}
	sources := &source.Sources{
		Charts: &charts.Fetcher{Dir: t.TempDir(), Now: now}, Renderer: rendertest.InProcess{},
		Cluster: c, Client: live, Namespace: namespace, Hash: sets.Hash,
	}

	return &preview.Previewer{
		Sources: sources, Cluster: c, Store: store, Now: time.Now,
		Directory: &preview.Directory{Live: live, Cache: live, Store: store, Sources: sources},
	}, namespace
}

// recordObserved stores an add-on's render and sets its status to the observed state.
func recordObserved(t *testing.T, l *preview.Previewer, a *addons.Addon) {
	t.Helper()

	now, err := l.Preview(t.Context(), a)
	if err != nil {
		t.Fatal(err)
	}
	digest, err := l.Store.PutRender(t.Context(), a.Name, now.Render)
	if err != nil {
		t.Fatal(err)
	}
	a.Status = addons.AddonStatus{
		Phase: addons.PhaseOutOfSync, Revision: now.Render.Revision, Sets: &addons.Sets{Render: string(digest)},
		Resolved: &addons.Resolved{Version: now.Render.Version, Digest: now.Render.Digest},
		Plan:     &addons.Plan{Hash: now.Plan.Hash},
	}
}

func TestSweepFetchesASharedRepositoryIndexOnce(t *testing.T) {
	shop := newRepository(t, "1.0.0")
	now := time.Now() // frozen, so that cached downloads stay fresh however long a step takes
	l, namespace := looker(t, func() time.Time { return now })
	var all []*addons.Addon
	for i := range 10 {
		a := syncedAddon(fmt.Sprintf("web-%d", i))
		version := "1.0.0"
		if i < 3 {
			version = "^1.0.0"
		}
		a.Spec = addons.AddonSpec{Namespace: namespace, Source: addons.AddonSource{Helm: &addons.HelmSource{Repo: shop.URL, Chart: "web", Version: version}}}
		recordObserved(t, l, a)
		all = append(all, a)
	}
	if diff := cmp.Diff([]string{"index.yaml whole", "web-1.0.0.tgz whole"}, shop.drain()); diff != "" {
		t.Fatalf("asked for (-want +got):\n%s", diff)
	}
	s, w := sweepOf(t, l, all)
	for _, step := range []struct {
		what            string
		do              func()
		woken, requests []string
	}{
		{what: "nothing moved", requests: []string{"index.yaml if changed"}},
		{
			what:     "a new version matches three ranges",
			do:       func() { shop.publish(t, "1.0.0", "1.1.0") },
			woken:    []string{"web-0", "web-1", "web-2"},
			requests: []string{"index.yaml if changed", "web-1.1.0.tgz whole"},
		},
		{
			what: "a planned object was created externally",
			do: func() {
				shop.publish(t, "1.0.0")
				o := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "web-7"}}
				if err := l.Cluster.Client.Create(t.Context(), o); err != nil {
					t.Fatal(err)
				}
			},
			woken:    []string{"web-7"},
			requests: []string{"index.yaml if changed"},
		},
	} {
		t.Run(step.what, func(t *testing.T) {
			now = now.Add(time.Minute) // expire the cached downloads
			if step.do != nil {
				step.do()
			}
			if got := run(t, s); got.Problem != "" || got.Woken != len(step.woken) {
				t.Errorf("the result is %+v", got)
			}
			if diff := cmp.Diff(step.woken, w.drain()); diff != "" {
				t.Errorf("woken (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(step.requests, shop.drain()); diff != "" {
				t.Errorf("asked for (-want +got):\n%s", diff)
			}
		})
	}
}
