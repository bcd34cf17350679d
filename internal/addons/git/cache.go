package git

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"

	"example.com/fairlead/internal/pkg/fetch"
)

// Name prefixes of the clone directories in Reader.Dir.
const (
	// publicPrefix marks a clone that was fetched anonymously. It is reused after a restart.
	publicPrefix = "open-"
	// privatePrefix marks a clone that was fetched with credentials or a custom CA. It is deleted after a
	// restart.
	privatePrefix = "closed-"
)

var cloneName = regexp.MustCompile(`^(` + publicPrefix + `|` + privatePrefix + `)[0-9a-f]{32}-[0-9a-f]{40}$`)

// slot holds the current clone of one repository for one set of credentials.
type slot struct {
	// fetching is a semaphore that allows one fetch at a time. Reading a cached commit does not acquire it.
	fetching chan struct{}
	clone    atomic.Pointer[clone]
	// oversized is the last request for a commit's ancestors that exceeded a size limit, and oversizedErr is its
	// error. A GitSync can make the same request for each of its add-ons, so caching the failure avoids repeating
	// the download. The fetching semaphore guards both fields.
	oversized    request
	oversizedErr error
}

// fetchTree returns the files of a commit, fetching the objects that the cache lacks.
func (r *Reader) fetchTree(ctx context.Context, at location, want request, c *fetch.Credentials) (*tree, error) {
	if err := r.cleanOnce(); err != nil {
		return nil, err
	}
	key := r.cacheKey(at)
	if current := r.slot(key).clone.Load(); current != nil && current.has(want) {
		defer r.hold(current)()
		if current.intact() {
			return r.checkout(current, at, want)
		}
	}
	return r.flights.Join(ctx, fmt.Sprint(key, want), r.Total, func(ctx context.Context) (*tree, error) {
		files, err := r.update(ctx, at, want, c)
		return files, classify(err)
	})
}

// cleanOnce removes the private clones and unfinished downloads that earlier processes left. After it has
// succeeded once, it does nothing. Private clones cannot be reused, because their directory names are derived from
// a random key that each process generates (see cacheKey).
func (r *Reader) cleanOnce() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cleaned {
		return nil
	}
	if err := os.MkdirAll(r.Dir, 0o700); err != nil {
		return fetch.Temporary("create the git cache: %w", err)
	}
	entries, err := r.cacheDir().List()
	if err != nil {
		return fetch.Temporary("list the git cache: %w", err)
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name, publicPrefix) {
			continue
		}
		if err := os.RemoveAll(filepath.Join(r.Dir, e.Name)); err != nil {
			return fetch.Temporary("remove a stale git cache entry: %w", err)
		}
	}
	r.cleaned = true
	return nil
}

// cacheKey returns the cache key of a repository, with which the directory names of its clones start. The key
// depends on the credentials, so that one caller cannot read a clone that was fetched with another caller's
// credentials. The credentials are hashed with an HMAC, so that directory names reveal nothing about them. For a
// GitHub App, the key depends on the App's settings but not on its token, which changes every hour.
func (r *Reader) cacheKey(at location) string {
	url, a := at.url.String(), at.access
	if a == (Access{}) {
		sum := sha256.Sum256([]byte(url))
		return publicPrefix + hex.EncodeToString(sum[:16])
	}
	sum := hmac.New(sha256.New, r.key[:])
	_, _ = fmt.Fprintf(sum, "%q %#v %#v", []string{url, at.sshPath, a.basic.Username, a.basic.Password, a.basic.Token, a.identity, a.knownHosts}, a.app, a.tls)
	return privatePrefix + hex.EncodeToString(sum.Sum(nil)[:16])
}

func (r *Reader) slot(key string) *slot {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.slots[key] == nil {
		r.slots[key] = &slot{fetching: make(chan struct{}, 1)}
	}
	return r.slots[key]
}

// hold protects a clone from eviction until release is called.
func (r *Reader) hold(c *clone) (release func()) {
	name := filepath.Base(c.dir)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.held[name]++
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.held[name]--; r.held[name] == 0 {
			delete(r.held, name)
		}
	}
}

// checkout returns the files of a commit in the clone c. The caller must already protect c from eviction with
// Reader.hold. checkout extends that protection until the result is garbage-collected.
func (r *Reader) checkout(c *clone, at location, want request) (*tree, error) {
	files, err := r.filesOf(c.objects, at, want.commit.String())
	if err != nil {
		return nil, err
	}
	runtime.AddCleanup(files, func(release func()) { release() }, r.hold(c))
	return files, r.cacheDir().Use(filepath.Base(c.dir))
}

// update fetches the requested commit into the repository's clone. It starts a new clone if the current one is
// too large or an incremental fetch fails.
func (r *Reader) update(ctx context.Context, at location, want request, c *fetch.Credentials) (*tree, error) {
	key := r.cacheKey(at)
	s := r.slot(key)
	select {
	case s.fetching <- struct{}{}:
		defer func() { <-s.fetching }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	current, release := r.holdClone(s, key)
	defer release()
	if current.has(want) {
		return r.checkout(current, at, want)
	}
	if want == s.oversized && s.oversizedErr != nil {
		return nil, s.oversizedErr
	}

	if current.outgrown(r.MaxCacheBytes) {
		current = r.emptyClone(key)
	}
	files, err := r.extend(ctx, s, current, at, want, c)
	if errors.As(err, new(negotiationError)) && ctx.Err() == nil {
		files, err = r.extend(ctx, s, r.emptyClone(key), at, want, c)
	}

	if want.ancestors > 0 && errors.As(err, new(*fetch.TooLargeError)) {
		s.oversized, s.oversizedErr = want, err
	}
	return files, err
}

// holdClone returns the slot's clone, protected from eviction until release is called. If there is no clone, or
// it is damaged, it returns an empty one.
func (r *Reader) holdClone(s *slot, key string) (c *clone, release func()) {
	if s.clone.Load() == nil {
		s.clone.Store(r.loadClone(key))
	}
	if c = s.clone.Load(); c != nil {
		if release = r.hold(c); c.intact() {
			return c, release
		}
		release()
		s.clone.Store(nil)
		_ = os.RemoveAll(c.dir) // if this fails, eviction removes it later
	}
	return r.emptyClone(key), func() {}
}

// loadClone opens the most recently used clone that an earlier process left on disk, or returns nil.
func (r *Reader) loadClone(key string) *clone {
	cache := r.cacheDir()
	cache.Owns = func(name string) bool { return strings.HasPrefix(name, key) && cloneName.MatchString(name) }
	entries, _ := cache.List() // if listing fails, the repository is fetched again
	for _, e := range slices.Backward(entries) {
		if !cache.Owns(e.Name) {
			continue
		}
		dir := filepath.Join(r.Dir, e.Name)
		if c, err := openClone(dir); err == nil {
			return c
		}
		_ = os.RemoveAll(dir) // if this fails, eviction removes it later
	}
	return nil
}

func (r *Reader) emptyClone(key string) *clone {
	suffix := newKey()
	return &clone{dir: filepath.Join(r.Dir, fmt.Sprintf("%s-%x", key, suffix[:20]))}
}

// extend fetches the requested objects that are missing from the given clone. It stores the extended clone in the
// slot, and returns the files of the commit.
func (r *Reader) extend(ctx context.Context, s *slot, base *clone, at location, want request, c *fetch.Credentials) (*tree, error) {
	defer r.hold(base)()
	incoming, err := os.MkdirTemp(r.Dir, fetch.Unfinished)
	if err != nil {
		return nil, fetch.Temporary("create a git cache entry: %w", err)
	}
	defer func() { _ = os.RemoveAll(incoming) }() // if this fails, eviction removes it later
	if err := r.fetchInto(ctx, incoming, base, at, want, c); err != nil {
		return nil, err
	}
	if base.isEmpty() {
		if _, err := r.filesOf(store(incoming), at, want.commit.String()); err != nil {
			return nil, err
		}
	}
	next, err := base.withPack(incoming, want)
	if err != nil {
		return nil, fetch.Temporary("add a pack to the git cache: %w", err)
	}
	s.clone.Store(next)
	if err := r.evict(); err != nil {
		return nil, err
	}
	return r.checkout(next, at, want)
}

// evict calls Room.Make, which deletes the least recently used clones until the cache fits in r.MaxCacheBytes bytes.
// Held clones are skipped. evict then drops the idle slots whose clone was deleted.
func (r *Reader) evict() error {
	r.mu.Lock() // prevents hold from acquiring a clone while it is being deleted
	defer r.mu.Unlock()
	err := r.cacheDir().Make(func(name string) bool { return r.held[name] > 0 })
	maps.DeleteFunc(r.slots, func(_ string, s *slot) bool {
		c := s.clone.Load()
		if c == nil || len(s.fetching) > 0 {
			return false
		}
		_, err := os.Stat(c.dir)
		return err != nil
	})
	return err
}

func (r *Reader) cacheDir() fetch.Cache {
	return fetch.Cache{Dir: r.Dir, Max: r.MaxCacheBytes, Now: r.Now, Owns: cloneName.MatchString}
}

func newKey() (key [32]byte) {
	_, _ = rand.Read(key[:]) // it does not fail
	return key
}
