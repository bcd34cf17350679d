package git_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// cacheEntries returns the names in the reader's cache directory.
func cacheEntries(t *testing.T, r *git.Reader) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(r.Dir)
	must(t, err)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// wantContent checks that the file named "a" has the content want.
func wantContent(t *testing.T, files fs.FS, want string) {
	t.Helper()
	if got, err := fs.ReadFile(files, "a"); err != nil || string(got) != want {
		t.Errorf("a has %q, want %q; error %v", got, want, err)
	}
}

func awaitUnused(t *testing.T, r *git.Reader) {
	t.Helper()
	eventually.Until(t, "no clone is in use", func() bool {
		runtime.GC()
		return r.Held() == 0
	})
}

func TestOnlyUnusedClonesAreEvicted(t *testing.T) {
	r := newRepo(t)
	commit := r.commit(map[string]string{"a": "1"})
	s := r.serve(false)
	reader := s.reader(t)
	reader.MaxCacheBytes = 1
	cloneAs := func(name string) fs.FS {
		files, err := reader.Files(t.Context(), s.repoURL(), commit, &fetch.Credentials{Username: name, Password: password})
		must(t, err)
		return files
	}
	files := cloneAs("first")
	cloneAs("second")
	wantContent(t, files, "1")

	awaitUnused(t, reader)
	cloneAs("third")
	if names := cacheEntries(t, reader); len(names) != 1 {
		t.Errorf("the cache has %v, want only the last clone", names)
	}
	wantContent(t, cloneAs("first"), "1")
}

func TestRestartReusesOnlyPublicClones(t *testing.T) {
	r := newRepo(t)
	commit := r.commit(map[string]string{"a": "1"})
	s := r.serve(false)
	before := s.reader(t)
	_, err := before.Files(t.Context(), s.repoURL(), commit, nil)
	must(t, err)
	_, err = before.Files(t.Context(), s.repoURL(), commit, credentials())
	must(t, err)
	must(t, os.Mkdir(filepath.Join(before.Dir, "unfinished-1"), 0o700))
	must(t, os.Mkdir(filepath.Join(before.Dir, "foreign"), 0o700))
	sent := s.packs.Load()

	after := &git.Reader{Dir: before.Dir, HTTP: before.HTTP}
	files, err := after.Files(t.Context(), s.repoURL(), commit, nil)
	must(t, err)
	wantContent(t, files, "1")
	if n := s.packs.Load() - sent; n != 0 {
		t.Errorf("%d packs were sent for a public clone, want none", n)
	}
	names := cacheEntries(t, after)
	if len(names) != 2 || names[0] != "foreign" || !strings.HasPrefix(names[1], "open-") {
		t.Errorf("the cache has %v, want the public clone and the unrelated directory", names)
	}
}

func TestDamagedCloneIsFetchedAgain(t *testing.T) {
	r := newRepo(t)
	commit := r.commit(map[string]string{"a": "1"})
	s := r.serve(false)
	for _, tt := range []struct {
		name   string
		damage func(path string) error
		file   string
	}{
		{"a pack that is cut short", func(path string) error { return os.Truncate(path, 40) }, "pack-*.pack"},
		{"a pack that is empty", func(path string) error { return os.Truncate(path, 0) }, "pack-*.pack"},
		{"an index that is cut short", func(path string) error { return os.Truncate(path, 1000) }, "pack-*.idx"},
		{"a pack that is gone", os.Remove, "pack-*.pack"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			reader := s.reader(t)
			_, err := reader.Files(t.Context(), s.repoURL(), commit, nil)
			must(t, err)
			found, err := filepath.Glob(filepath.Join(reader.Dir, "*", "objects", "pack", tt.file))
			if err != nil || len(found) != 1 {
				t.Fatalf("%v, %v", found, err)
			}
			must(t, os.Chmod(found[0], 0o600)) // #nosec G302 -- of the test
			must(t, tt.damage(found[0]))
			sent := s.packs.Load()
			files, err := reader.Files(t.Context(), s.repoURL(), commit, nil)
			must(t, err)
			wantContent(t, files, "1")
			if n := s.packs.Load() - sent; n != 1 {
				t.Errorf("%d packs were sent, want 1", n)
			}
		})
	}
}

func TestMissingCommitIsNotCached(t *testing.T) {
	r := newRepo(t)
	r.commit(map[string]string{"a": "1"})
	hidden := r.git("commit-tree", "-m", "hidden", r.git("rev-parse", "HEAD^{tree}"))
	s := r.serve(false)
	reader := s.reader(t)
	_, err := reader.Files(t.Context(), s.repoURL(), hidden, nil)
	var missing *git.NotFoundError
	if !errors.As(err, &missing) || !errors.Is(err, fetch.ErrPermanent) {
		t.Errorf("error %v", err)
	}
	checkCacheEmpty(t, reader)
	r.git("branch", "later", hidden)
	files, err := reader.Files(t.Context(), s.repoURL(), hidden, nil)
	must(t, err)
	wantContent(t, files, "1")
}
