package charts

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"
)

// publish serves a new index, and returns its digest.
func (s *site) publish(t *testing.T, version string) string {
	s.serveShop(t, "1.0.0", version)

	s.mu.Lock()
	defer s.mu.Unlock()

	return digest(s.files["/charts/index.yaml"])
}

func TestSupersededIndexLeavesTheCache(t *testing.T) {
	s := newSite(t)
	f, clock := newFetcher(t)

	var indexes []string

	// The last round finds the index unchanged.
	for _, version := range []string{"1.1.0", "1.2.0", "1.3.0", "1.3.0"} {
		indexes = append(indexes, s.publish(t, version))
		clock.advance(time.Minute)

		found, err := f.ResolveOrRecall(t.Context(), s.source("1.0.0"), nil)
		must(t, err)
		archive, err := f.Fetch(t.Context(), found, nil)
		must(t, err)
		must(t, archive.Close())
	}

	if got := fmt.Sprint(f.files.has(indexes[0]), f.files.has(indexes[1]), f.files.has(indexes[2])); got != "false false true" {
		t.Errorf("cached indexes = %s, want only the last", got)
	}

	s.mu.Lock()
	s.handle = func(w http.ResponseWriter, _ *http.Request) bool {
		w.WriteHeader(http.StatusServiceUnavailable)
		return true
	}
	s.mu.Unlock()
	clock.advance(time.Minute)

	_, err := f.ResolveOrRecall(t.Context(), s.source("1.0.0"), nil)
	must(t, err)

	if !f.files.has(indexes[2]) {
		t.Error("the current index was deleted during an outage")
	}
}

func TestSupersededIndexRemainsForItsReader(t *testing.T) {
	s := newSite(t)
	f, clock := newFetcher(t)
	old := s.publish(t, "1.1.0")

	_, err := f.Resolve(t.Context(), s.source("1.1.0"), nil)
	must(t, err)
	f.tocs.Clear()

	// The store reads the clock when it opens a file. That is where a newer index overtakes the reader.
	var overtake sync.Once

	f.files.now = func() time.Time {
		overtake.Do(func() { f.supersede(old, digest(nil)) })
		return clock.Now()
	}

	_, err = f.Resolve(t.Context(), s.source("1.1.0"), nil)
	must(t, err)

	if f.files.has(old) {
		t.Error("the superseded index is still cached after its last reader")
	}
}

func TestSupersededArchiveIsRetained(t *testing.T) {
	s := newSite(t)
	f, clock := newFetcher(t)
	first := chart(t, "shop", "1.0.0")
	s.serveShopIndex("", "shop.tgz")

	for _, archive := range [][]byte{first, chart(t, "shop", "1.0.0+rebuilt")} {
		s.put("/charts/shop.tgz", archive)
		clock.advance(time.Minute)

		_, err := f.Resolve(t.Context(), s.source("1.0.0"), nil)
		must(t, err)
	}

	if _, ok := f.Cached(digest(first)); !ok {
		t.Error("the first archive is no longer cached")
	}
}
