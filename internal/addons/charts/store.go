package charts

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"

	"example.com/fairlead/internal/pkg/fetch"
)

const sha256Prefix = "sha256:"

var errNotStored = errors.New("not in the cache")

var sha256Digest = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)

// store is a content-addressed file cache.
type store struct {
	dir string
	max int64
	now func() time.Time

	mu sync.Mutex
	// references counts, by digest, the cached responses and the readers of each repository index.
	references map[string]int
}

// DigestError is the permanent failure of a download that does not have the expected digest.
type DigestError struct{ Got, Want string }

func (e *DigestError) Error() string {
	return fmt.Sprintf("the download has digest %s, expected %s; if the chart was republished and you trust it, pin the new digest in source.helm.digest", e.Got, e.Want)
}

func (s *store) path(digest string) string {
	return filepath.Join(s.dir, strings.TrimPrefix(digest, sha256Prefix))
}

// put stores the content of r and returns its digest. It fails if the content is larger than limit bytes. The
// parameter want is the expected digest; unless it is empty, put also fails if the content has another digest.
func (s *store) put(r io.Reader, limit int64, want string) (digest string, err error) {
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return "", fetch.Temporary("create the chart cache: %w", err)
	}
	file, err := os.CreateTemp(s.dir, fetch.Unfinished+"*")
	if err != nil {
		return "", fetch.Temporary("write to the chart cache: %w", err)
	}
	if digest, err = writeAndHash(file, r, limit); err == nil {
		err = s.commit(file.Name(), digest, want)
	}
	if err != nil {
		return "", errors.Join(err, os.Remove(file.Name()))
	}
	return digest, s.evict(digest)
}

// writeAndHash copies r to file, closes the file, and returns the content's digest. It fails if the content is
// larger than limit bytes.
func writeAndHash(file *os.File, r io.Reader, limit int64) (digest string, err error) {
	sum := sha256.New()
	err = copyBounded(io.MultiWriter(file, sum), r, limit)
	if closed := file.Close(); err == nil && closed != nil {
		err = fetch.Temporary("write to the chart cache: %w", closed)
	}
	return digestOf(sum), err
}

// commit verifies a complete download and moves it into place.
func (s *store) commit(path, digest, want string) error {
	if want != "" && digest != want {
		return fetch.Permanent("%w", &DigestError{Got: digest, Want: want})
	}
	if err := os.Rename(path, s.path(digest)); err != nil {
		return fetch.Temporary("write to the chart cache: %w", err)
	}
	return s.touch(digest)
}

func digestOf(sum hash.Hash) string { return sha256Prefix + hex.EncodeToString(sum.Sum(nil)) }

func copyBounded(w io.Writer, r io.Reader, limit int64) error {
	err := fetch.Copy(w, r, limit)
	if err == nil || fetch.HasClass(err) {
		return err
	}
	return fetch.Temporary("download to the chart cache: %w", err)
}

// open opens the file with the given digest and verifies its content. It returns errNotStored if the file is
// missing or corrupt.
func (s *store) open(digest string) (*os.File, error) {
	if !sha256Digest.MatchString(digest) {
		return nil, errNotStored
	}
	file, err := os.Open(s.path(digest))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errNotStored
	}
	if err != nil {
		return nil, fetch.Temporary("read the chart cache: %w", err)
	}
	if err := s.verify(file, digest); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// verify checks file against digest. It deletes a corrupt file and returns errNotStored; it rewinds a valid
// file and marks it as recently used.
func (s *store) verify(file *os.File, digest string) error {
	sum := sha256.New()
	if _, err := io.Copy(sum, file); err != nil {
		return fetch.Temporary("read the chart cache: %w", err)
	}
	if digestOf(sum) != digest {
		return errors.Join(errNotStored, os.Remove(file.Name()))
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return fetch.Temporary("read the chart cache: %w", err)
	}
	return s.touch(digest)
}

// has reports whether a file exists, without verifying it.
func (s *store) has(digest string) bool {
	_, err := os.Stat(s.path(digest))
	return err == nil
}

func (s *store) touch(digest string) error {
	return s.cacheDir().Use(strings.TrimPrefix(digest, sha256Prefix))
}

// retain adds a reference to an index. It does not protect the file from evict.
func (s *store) retain(digest string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.references[digest]++
}

// release removes a reference, and deletes the index if that was the last one.
func (s *store) release(digest string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.references[digest]--

	if s.references[digest] <= 0 {
		delete(s.references, digest)
		_ = os.Remove(s.path(digest)) // a file that remains is evicted later
	}
}

// evict calls Room.Make, which deletes the least recently used files until the cache fits in s.max bytes. The file
// whose digest is `keep` is never deleted.
func (s *store) evict(keep string) error {
	return s.cacheDir().Make(func(name string) bool { return sha256Prefix+name == keep })
}

func (s *store) cacheDir() fetch.Cache {
	return fetch.Cache{
		Dir: s.dir, Max: s.max, Now: s.now,
		Owns: func(name string) bool { return sha256Digest.MatchString(sha256Prefix + name) },
	}
}
