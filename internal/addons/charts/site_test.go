package charts

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/fetch"
)

// site is a web server that records its requests.
type site struct {
	*httptest.Server

	mu       sync.Mutex
	files    map[string][]byte
	received []*http.Request
	// handle runs before files are served, and reports whether it has responded.
	handle func(http.ResponseWriter, *http.Request) bool
}

func newSite(t *testing.T) *site {
	t.Helper()
	s := &site{files: map[string][]byte{}}
	s.Server = httptest.NewServer(s)
	t.Cleanup(s.Close)
	return s
}

func newTLSSite(t *testing.T) *site {
	t.Helper()
	s := &site{files: map[string][]byte{}}
	s.Server = httptest.NewTLSServer(s)
	t.Cleanup(s.Close)
	return s
}

func (s *site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	s.received = append(s.received, r)
	content, answer := s.files[r.URL.Path], s.handle
	s.mu.Unlock()
	if answer != nil && answer(w, r) {
		return
	}
	if content == nil {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("ETag", fmt.Sprintf("%q", digest(content)))
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
}

func (s *site) put(path string, content []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files[path] = content
}

// requests returns the requests for a path, oldest first.
func (s *site) requests(path string) []*http.Request {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.received), func(r *http.Request) bool { return r.URL.Path != path })
}

// chart returns a minimal chart archive.
func chart(t *testing.T, name, version string) []byte {
	t.Helper()
	var packed bytes.Buffer
	zipped := gzip.NewWriter(&packed)
	files := tar.NewWriter(zipped)
	text := fmt.Sprintf("apiVersion: v2\nname: %s\nversion: %s\n", name, version)
	must(t, files.WriteHeader(&tar.Header{Name: name + "/Chart.yaml", Mode: 0o644, Size: int64(len(text))}))
	_, err := io.WriteString(files, text)
	must(t, err)
	must(t, files.Close())
	must(t, zipped.Close())
	return packed.Bytes()
}

func digest(content []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(content)) }

// serveShop serves the given versions of the chart "shop", and their index, at /charts.
func (s *site) serveShop(t *testing.T, versions ...string) {
	t.Helper()
	index := strings.Builder{}
	index.WriteString("apiVersion: v1\nentries:\n  shop:\n")
	for _, version := range versions {
		packed := chart(t, "shop", version)
		s.put("/charts/shop-"+version+".tgz", packed)
		fmt.Fprintf(&index, "  - version: %s\n    digest: %s\n    urls:\n    - shop-%s.tgz\n", version, strings.TrimPrefix(digest(packed), "sha256:"), version)
	}
	s.put("/charts/index.yaml", []byte(index.String()))
}

// serveShopIndex serves an index with one version of the chart "shop", with the given digest and URLs.
func (s *site) serveShopIndex(digest string, urls ...string) {
	index := "entries:\n  shop:\n  - version: 1.0.0\n    digest: '" + digest + "'\n    urls:\n"
	for _, u := range urls {
		index += "    - " + u + "\n"
	}
	s.put("/charts/index.yaml", []byte(index))
}

func (s *site) source(version string) Source {
	return Source{Repo: s.URL + "/charts", Chart: "shop", Version: version}
}

// clock is a fake clock.
type clock struct {
	mu  sync.Mutex
	now time.Time
}

func (c *clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

func (c *clock) advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
}

func newFetcher(t *testing.T, sites ...*site) (*Fetcher, *clock) {
	t.Helper()
	transport := NewTransport()
	for _, s := range sites {
		if s.TLS != nil {
			transport.TLSClientConfig = s.Client().Transport.(*http.Transport).TLSClientConfig
		}
	}
	t.Cleanup(transport.CloseIdleConnections)
	c := &clock{now: time.Now()}
	return &Fetcher{Dir: t.TempDir(), Transport: transport, Now: c.Now}, c
}

// get resolves and fetches a chart, and returns its archive.
func get(ctx context.Context, f *Fetcher, src Source, creds *fetch.Credentials) (Resolved, []byte, error) {
	r, err := f.Resolve(ctx, src, creds)
	if err != nil {
		return r, nil, err
	}
	a, err := f.Fetch(ctx, r, creds)
	if err != nil {
		return r, nil, err
	}
	content, err := io.ReadAll(a.Reader())
	if err == nil {
		err = a.Close()
	}
	return r, content, err
}

// waiting returns a condition that holds when n callers are waiting for downloads.
func waiting(f *Fetcher, n int) func() bool {
	return func() bool { return f.flights.Waiting() == n }
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// wantError checks that err wraps class, contains each of words, and does not contain the secret.
func wantError(t *testing.T, err, class error, words ...string) {
	t.Helper()
	if !errors.Is(err, class) {
		t.Errorf("error %v; want a %v", err, class)
	}
	if err == nil {
		return
	}
	for _, word := range words {
		if !strings.Contains(err.Error(), word) {
			t.Errorf("error %q does not contain %q", err, word)
		}
	}
	if strings.Contains(err.Error(), secret) {
		t.Errorf("error %q has the secret", err)
	}
}

// secret is used in credentials and URLs, and must not appear in errors.
const secret = "s3cr3t"
