package charts

import (
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestRepositoryVersionSelection(t *testing.T) {
	s := newSite(t)
	s.serveShop(t, "1.2.0", "v1.10.0", "1.9.0", "2.0.0-rc.1", "1.9.0+b2")
	f, _ := newFetcher(t)
	for _, tt := range []struct {
		name, version, want string
	}{
		{"empty selects the latest stable version", "", "v1.10.0"},
		{"exact", "1.2.0", "1.2.0"},
		{"exact without the v prefix", "1.10.0", "v1.10.0"},
		{"exact with an extra v prefix", "v1.2.0", "1.2.0"},
		{"an exact pre-release", "2.0.0-rc.1", "2.0.0-rc.1"},
		{"exact with build metadata", "1.9.0+b2", "1.9.0+b2"},
		{"a range", "<1.10", "1.9.0"},
		{"a range by tilde", "~1.2", "1.2.0"},
		{"a partial version is a range", "1", "v1.10.0"},
		{"a range that names a pre-release", ">=1.0.0-0", "2.0.0-rc.1"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got, content, err := get(t.Context(), f, s.source(tt.version), nil)
			must(t, err)
			packed := s.files["/charts/shop-"+tt.want+".tgz"]
			want := Resolved{
				Source: s.source(tt.version), Version: tt.want, Digest: digest(packed),
				URL: s.URL + "/charts/shop-" + tt.want + ".tgz", Mirrors: []string{},
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
			if string(content) != string(packed) {
				t.Error("the archive is not that of the repository")
			}
		})
	}
	for _, tt := range []struct{ name, version, want string }{
		{"a range without a match", ">=3", "v1.10.0, 1.9.0"},
		{"a range that matches only a pre-release", ">=2.0.0", "no version matches"},
		{"a build that does not exist", "1.9.0+b3", "no version matches"},
		{"not a version", "next", "neither in the repository nor a valid range"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, err := f.Resolve(t.Context(), s.source(tt.version), nil)
			wantError(t, err, ErrPermanent, tt.want, s.URL+"/charts/index.yaml")
		})
	}
}

func TestIndexIsCachedAndRevalidated(t *testing.T) {
	s := newSite(t)
	s.serveShop(t, "1.0.0")
	const callers = 10
	arrived := make(chan struct{})
	s.handle = func(http.ResponseWriter, *http.Request) bool {
		<-arrived
		return false
	}
	f, clock := newFetcher(t)
	var all sync.WaitGroup
	for range callers {
		all.Go(func() {
			if _, err := f.Resolve(t.Context(), s.source(""), nil); err != nil {
				t.Error(err)
			}
		})
	}
	eventually.Until(t, "all callers wait for one response", waiting(f, callers))
	close(arrived)
	all.Wait()
	if n := len(s.requests("/charts/index.yaml")); n != 1 {
		t.Errorf("%d requests, want 1", n)
	}

	t.Run("a fresh index is not requested again", func(t *testing.T) {
		_, err := f.Resolve(t.Context(), s.source(""), nil)
		must(t, err)
		if n := len(s.requests("/charts/index.yaml")); n != 1 {
			t.Errorf("%d requests, want 1", n)
		}
	})
	t.Run("a missing version triggers revalidation", func(t *testing.T) {
		clock.advance(time.Second)
		etag := strconv.Quote(digest(s.files["/charts/index.yaml"]))
		_, err := f.Resolve(t.Context(), s.source("9.9.9"), nil)
		wantError(t, err, ErrPermanent, `no version matches "9.9.9"`)
		requests := s.requests("/charts/index.yaml")
		if len(requests) != 2 || requests[1].Header.Get("If-None-Match") != etag {
			t.Errorf("%d requests, the last with %v", len(requests), requests[len(requests)-1].Header)
		}
		clock.advance(time.Second)
		s.serveShop(t, "1.0.0", "1.0.1")
		got, err := f.Resolve(t.Context(), s.source("1.0.1"), nil)
		must(t, err)
		if got.Version != "1.0.1" {
			t.Errorf("version %s, want 1.0.1", got.Version)
		}
	})
	t.Run("a stale index is revalidated", func(t *testing.T) {
		clock.advance(time.Minute)
		etag := strconv.Quote(digest(s.files["/charts/index.yaml"]))
		_, err := f.Resolve(t.Context(), s.source(""), nil)
		must(t, err)
		requests := s.requests("/charts/index.yaml")
		if last := len(requests) - 1; last != 3 || requests[last].Header.Get("If-None-Match") != etag {
			t.Errorf("%d requests, the last with %v", len(requests), requests[last].Header)
		}
	})
	t.Run("a changed index is used", func(t *testing.T) {
		clock.advance(time.Minute)
		s.serveShop(t, "1.0.0", "1.1.0")
		got, err := f.Resolve(t.Context(), s.source(""), nil)
		must(t, err)
		if got.Version != "1.1.0" {
			t.Errorf("version %s, want 1.1.0", got.Version)
		}
	})
	t.Run("other credentials download it again", func(t *testing.T) {
		before := len(s.requests("/charts/index.yaml"))
		_, err := f.Resolve(t.Context(), s.source(""), &fetch.Credentials{Token: secret})
		must(t, err)
		requests := s.requests("/charts/index.yaml")[before:]
		if len(requests) != 1 || requests[0].Header.Get("If-None-Match") != "" {
			t.Errorf("%d requests, want one without conditions", len(requests))
		}
	})
}

func TestResolveURL(t *testing.T) {
	for _, tt := range []struct {
		name, repo, url, want string
	}{
		{"relative", "https://a.example/charts", "shop.tgz", "https://a.example/charts/shop.tgz"},
		{"relative to a folder", "https://a.example/charts/", "x/shop.tgz", "https://a.example/charts/x/shop.tgz"},
		{"relative to the host", "https://a.example/charts", "/shop.tgz", "https://a.example/shop.tgz"},
		{"relative with the query of the repository", "https://a.example/charts?key=1", "shop.tgz?key=2", "https://a.example/charts/shop.tgz?key=1"},
		{"absolute", "https://a.example/charts?key=1", "https://b.example/shop.tgz?x=y", "https://b.example/shop.tgz?x=y"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			repo, err := parseURL(tt.repo)
			must(t, err)
			got, err := resolveURL(repo, tt.url)
			if err != nil || got != tt.want {
				t.Errorf("%s, error %v; want %s", got, err, tt.want)
			}
		})
	}
}

func TestDigests(t *testing.T) {
	s := newSite(t)
	packed := chart(t, "shop", "1.0.0")
	s.put("/charts/shop.tgz", packed)
	t.Run("with an algorithm prefix", func(t *testing.T) {
		f, _ := newFetcher(t)
		s.serveShopIndex("sha256:"+strings.ToUpper(digest(packed)[7:]), "shop.tgz")
		_, content, err := get(t.Context(), f, s.source(""), nil)
		if err != nil || string(content) != string(packed) {
			t.Errorf("error %v", err)
		}
	})
	t.Run("a missing digest is computed from the download", func(t *testing.T) {
		f, _ := newFetcher(t)
		s.serveShopIndex("", "gone.tgz", "shop.tgz")
		got, content, err := get(t.Context(), f, s.source(""), nil)
		if err != nil || got.Digest != digest(packed) || string(content) != string(packed) {
			t.Errorf("digest %s, error %v", got.Digest, err)
		}
	})
	t.Run("a computed digest ignores Content-Encoding", func(t *testing.T) {
		other := newSite(t)
		other.put("/charts/shop.tgz", packed)
		other.serveShopIndex("", "shop.tgz")
		other.handle = func(w http.ResponseWriter, r *http.Request) bool {
			if strings.HasSuffix(r.URL.Path, ".tgz") {
				w.Header().Set("Content-Encoding", "gzip") // as Apache does with AddEncoding
			}
			return false
		}
		f, _ := newFetcher(t)
		got, content, err := get(t.Context(), f, other.source(""), nil)
		if err != nil || got.Digest != digest(packed) || string(content) != string(packed) {
			t.Errorf("digest %s, error %v", got.Digest, err)
		}
	})
	t.Run("a mismatch is rejected", func(t *testing.T) {
		f, _ := newFetcher(t)
		s.serveShopIndex(digest([]byte("else")), "shop.tgz")
		_, _, err := get(t.Context(), f, s.source(""), nil)
		wantError(t, err, ErrPermanent, s.URL+"/charts/shop.tgz", digest(packed), digest([]byte("else")))
		if files, err := f.files.cacheDir().List(); err != nil || len(files) != 1 {
			t.Errorf("the cache has %d files, error %v; want only the index", len(files), err)
		}
	})
	t.Run("a malformed digest is rejected", func(t *testing.T) {
		f, _ := newFetcher(t)
		s.serveShopIndex("md5:1234", "shop.tgz")
		_, err := f.Resolve(t.Context(), s.source(""), nil)
		wantError(t, err, ErrPermanent, "not a SHA-256")
	})
	t.Run("a mirror is used if the first URL fails", func(t *testing.T) {
		f, _ := newFetcher(t)
		s.serveShopIndex(digest(packed), "gone.tgz", s.URL+"/charts/shop.tgz")
		_, content, err := get(t.Context(), f, s.source(""), nil)
		if err != nil || string(content) != string(packed) {
			t.Errorf("error %v", err)
		}
	})
}
