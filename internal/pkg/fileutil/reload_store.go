package fileutil

import (
	"errors"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// StoreDir is the subdirectory of a state directory that holds the last valid versions.
const StoreDir = "last-valid"

// defaultStore is global because the process has one state directory, and only `fairlead server` sets it. The API, the
// gateway and the providers open their files in code that they share with the other commands. A file that was opened
// without the store would keep the server from starting after a bad edit.
var defaultStore atomic.Pointer[Store]

// Store retains the last valid version of each Reloaded across restarts. It saves nothing until StoreDir exists.
type Store struct {
	stateDir string

	mu     sync.Mutex
	checks map[tracked]func() error
}

type tracked struct{ kind, path string }

// UseStore makes every Reloaded that is opened before the call of stop use a Store in stateDir, which is an absolute path.
func UseStore(stateDir string) (s *Store, stop func()) {
	s = &Store{stateDir: stateDir, checks: map[tracked]func() error{}}
	defaultStore.Store(s)
	return s, func() { defaultStore.Store(nil) }
}

// Copy returns the path of a file's last valid version, which may not exist.
func (s *Store) Copy(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		path = strings.TrimPrefix(abs, s.stateDir+string(filepath.Separator))
	}
	return filepath.Join(s.stateDir, StoreDir, url.PathEscape(path))
}

// Check checks the open files, and returns an entry for each kind. It is nil if all files of the kind are valid.
func (s *Store) Check() map[string]error {
	s.mu.Lock()
	checks := maps.Clone(s.checks)
	s.mu.Unlock()
	results := map[string]error{}
	for _, file := range slices.SortedFunc(maps.Keys(checks), func(a, b tracked) int { return strings.Compare(a.path, b.path) }) {
		results[file.kind] = errors.Join(results[file.kind], checks[file]())
	}
	return results
}

func (s *Store) track(kind, path string, check func() error) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.checks[tracked{kind, path}] = check
}

func (s *Store) save(path, content string) error {
	if s == nil || path == "" {
		return nil
	}
	if saved, err := os.ReadFile(s.Copy(path)); err == nil && string(saved) == content {
		return nil
	}

	if err := WriteAtomic(s.Copy(path), []byte(content), 0o600); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
