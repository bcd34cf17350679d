package fetch

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	// Unfinished is the name prefix of cache entries that are still being written.
	Unfinished = "unfinished-"
	// abandonedAfter is the age at which an unfinished entry is deleted.
	abandonedAfter = time.Hour
)

// Cache is a cache directory with least-recently-used eviction.
type Cache struct {
	Dir string
	// Max is the capacity in bytes.
	Max int64
	Now func() time.Time
	// Owns reports whether a name in Dir is one of the cache's entries. Other files are never deleted, unless
	// their name starts with Unfinished.
	Owns func(name string) bool
}

// CacheEntry describes one cache entry: a file or a directory in Cache.Dir.
type CacheEntry struct {
	Name string
	Size int64
	Used time.Time
}

// Use marks an entry as recently used.
func (r Cache) Use(name string) error {
	now := r.Now()
	if err := os.Chtimes(filepath.Join(r.Dir, name), now, now); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Temporary("mark a cache entry as used: %w", err)
	}
	return nil
}

// Make frees space in the cache. It evicts the least recently used entries until the total size is at most Max,
// skipping those for which busy returns true. It also deletes unfinished entries that were abandoned.
func (r Cache) Make(busy func(name string) bool) error {
	entries, err := r.List()
	if err != nil {
		return Temporary("evict from the cache: %w", err)
	}
	var total int64
	for _, k := range entries {
		total += k.Size
	}
	var failed error
	for _, k := range entries {
		if !r.evictable(k, total > r.Max, busy) {
			continue
		}
		total -= k.Size
		if err := os.RemoveAll(filepath.Join(r.Dir, k.Name)); err != nil {
			failed = errors.Join(failed, Temporary("evict from the cache: %w", err))
		}
	}
	return failed
}

func (r Cache) evictable(k CacheEntry, full bool, busy func(name string) bool) bool {
	if strings.HasPrefix(k.Name, Unfinished) {
		return r.Now().Sub(k.Used) > abandonedAfter
	}
	return full && !busy(k.Name)
}

// List returns all entries, including unfinished ones, least recently used first.
func (r Cache) List() ([]CacheEntry, error) {
	entries, err := os.ReadDir(r.Dir)
	if err != nil {
		return nil, err
	}

	var all []CacheEntry
	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), Unfinished) && !r.Owns(entry.Name()) {
			continue
		}
		info, err := entry.Info()
		if errors.Is(err, fs.ErrNotExist) {
			continue // evicted by another process
		}
		if err != nil {
			return nil, err
		}
		all = append(all, CacheEntry{Name: entry.Name(), Size: sizeOf(filepath.Join(r.Dir, entry.Name())), Used: info.ModTime()})
	}
	slices.SortFunc(all, func(a, b CacheEntry) int { return a.Used.Compare(b.Used) })
	return all, nil
}

// sizeOf returns the total size of the readable files under path.
func sizeOf(path string) (sum int64) {
	_ = filepath.WalkDir(path, func(_ string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			if info, err := d.Info(); err == nil {
				sum += info.Size()
			}
		}
		return nil
	})
	return sum
}
