package charts

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestArchiveComesFromTheCache(t *testing.T) {
	s := newSite(t)
	s.serveShop(t, "1.0.0")
	f, _ := newFetcher(t)
	r, _, err := get(t.Context(), f, s.source(""), nil)
	must(t, err)
	other := &Fetcher{Dir: f.Dir}
	a, err := other.Fetch(t.Context(), r, nil)
	must(t, err)
	must(t, a.Close())
	if n := len(s.requests("/charts/shop-1.0.0.tgz")); n != 1 {
		t.Errorf("%d downloads, want 1", n)
	}

	t.Run("a corrupt archive is downloaded again", func(t *testing.T) {
		must(t, os.WriteFile(f.files.path(r.Digest), []byte("damaged"), 0o600))
		_, content, err := get(t.Context(), f, s.source(""), nil)
		if err != nil || digest(content) != r.Digest {
			t.Errorf("error %v", err)
		}
		if n := len(s.requests("/charts/shop-1.0.0.tgz")); n != 2 {
			t.Errorf("%d downloads, want 2", n)
		}
	})
	t.Run("a corrupt index is downloaded again", func(t *testing.T) {
		must(t, os.WriteFile(f.files.path(digest(s.files["/charts/index.yaml"])), []byte("damaged"), 0o600))
		if _, err := f.Resolve(t.Context(), s.source(""), nil); err != nil {
			t.Error(err)
		}
	})
	t.Run("each reader starts at the beginning", func(t *testing.T) {
		a, err := f.Fetch(t.Context(), r, nil)
		must(t, err)
		for range 2 {
			content, err := io.ReadAll(a.Reader())
			if err != nil || digest(content) != r.Digest || int64(len(content)) != a.Size {
				t.Errorf("%d bytes, error %v", len(content), err)
			}
		}
		must(t, a.Close())
	})
	t.Run("a digest is required", func(t *testing.T) {
		_, err := f.Fetch(t.Context(), Resolved{Source: s.source(""), Digest: "../../etc/passwd"}, nil)
		wantError(t, err, ErrPermanent, "no digest")
	})
}

func TestCallersShareADownload(t *testing.T) {
	s := newSite(t)
	s.serveShop(t, "1.0.0")
	f, _ := newFetcher(t)
	r, err := f.Resolve(t.Context(), s.source(""), nil)
	must(t, err)
	arrived := make(chan struct{})
	s.handle = func(http.ResponseWriter, *http.Request) bool {
		<-arrived
		return false
	}
	cancelable, cancel := context.WithCancel(t.Context())
	var all sync.WaitGroup
	fetch := func(ctx context.Context, want error) {
		a, err := f.Fetch(ctx, r, nil)
		if !errors.Is(err, want) {
			t.Errorf("error %v, want %v", err, want)
		}
		if err == nil && a.Close() != nil {
			t.Error("the archive cannot be closed")
		}
	}
	all.Go(func() { fetch(cancelable, context.Canceled) })
	eventually.Until(t, "the first one waits", waiting(f, 1))
	for range 4 {
		all.Go(func() { fetch(t.Context(), nil) })
	}
	eventually.Until(t, "all wait", waiting(f, 5))
	cancel() // canceling the first caller must not cancel the download
	eventually.Until(t, "the first caller has left", waiting(f, 4))
	close(arrived)
	all.Wait()
	if n := len(s.requests("/charts/shop-1.0.0.tgz")); n != 1 {
		t.Errorf("%d downloads, want 1", n)
	}
}

func TestLastCallerCancelsDownload(t *testing.T) {
	s := newSite(t)
	s.serveShop(t, "1.0.0")
	f, _ := newFetcher(t)
	r, err := f.Resolve(t.Context(), s.source(""), nil)
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	s.handle = func(w http.ResponseWriter, r *http.Request) bool {
		cancel()
		return stall(w, r)
	}
	_, err = f.Fetch(ctx, r, nil)
	wantError(t, err, context.Canceled)
	f.flights.Wait()
	if files, err := f.files.cacheDir().List(); err != nil || len(files) != 1 {
		t.Errorf("%d files are left, error %v; want only the index", len(files), err)
	}
}

func TestCacheIsBounded(t *testing.T) {
	c := &clock{now: time.Now()}
	s := &store{dir: t.TempDir(), max: 1000, now: c.Now}
	put := func(content string) string {
		t.Helper()
		c.advance(time.Second)
		d, err := s.put(strings.NewReader(content), 2000, "")
		must(t, err)
		return d
	}
	a, b := put(strings.Repeat("a", 400)), put(strings.Repeat("b", 400))
	c.advance(time.Second)
	file, err := s.open(a)
	must(t, err)
	left := filepath.Join(s.dir, fetch.Unfinished+"1")
	must(t, os.WriteFile(left, nil, 0o600))
	foreign := filepath.Join(s.dir, "foreign")
	must(t, os.WriteFile(foreign, make([]byte, 5000), 0o600))

	d := put(strings.Repeat("d", 400))
	if !s.has(a) || s.has(b) || !s.has(d) {
		t.Error("want only the least recently used file evicted")
	}
	e := put(strings.Repeat("e", 1500))
	if s.has(a) || s.has(d) || !s.has(e) {
		t.Error("a file larger than the cache did not evict the others")
	}
	if content, err := io.ReadAll(file); err != nil || digest(content) != a {
		t.Errorf("an open file is incomplete after eviction: %v", err)
	}
	must(t, file.Close())
	if _, err := os.Stat(left); err != nil {
		t.Errorf("a write in progress was deleted: %v", err)
	}
	c.advance(2 * time.Hour)
	put("f")
	if _, err := os.Stat(left); err == nil {
		t.Error("an abandoned write was not deleted")
	}
	if _, err := os.Stat(foreign); err != nil {
		t.Errorf("an unrelated file was deleted: %v", err)
	}
}
