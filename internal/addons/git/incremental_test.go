package git_test

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/pkg/testutil"
)

// noise returns random lines that are still at least size bytes long after compression.
func noise(seed byte, size int) string {
	var lines strings.Builder
	random := rand.New(rand.NewChaCha8([32]byte{seed}))
	for range size / 8 {
		fmt.Fprintf(&lines, "%016x\n", random.Uint64())
	}
	return lines.String()
}

func diskUsage(t *testing.T, dir string) (size int64) {
	must(t, filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if info, _ := e.Info(); err == nil && !e.IsDir() {
			size += info.Size()
		}
		return err
	}))
	return size
}

// matchesGit compares every file of a commit with git's own view of it.
func matchesGit(t *testing.T, remote *testutil.GitRepo, repo *git.Repo, commit string) {
	t.Helper()
	files, err := repo.Files(t.Context(), commit)
	must(t, err)
	for name := range strings.FieldsSeq(remote.Git("ls-tree", "-r", "--name-only", commit)) {
		got, err := fs.ReadFile(files, name)
		if err != nil || strings.TrimSpace(string(got)) != remote.Git("show", commit+":"+name) {
			t.Errorf("%s at %s differs from git show; error %v", name, commit, err)
		}
	}
}

func TestOnlyNewObjectsAreTransferred(t *testing.T) {
	t.Parallel()
	const large, small = 256 << 10, 8 << 10
	bundle := noise(1, large)
	remote := testutil.NewGitRepo(t, map[string]string{"bundle": bundle, "data/other": noise(2, large), "a": "0"})
	first := remote.Git("rev-parse", "HEAD")
	server, sent := remote.ServeCounting()
	dir := t.TempDir()
	start := func() *git.Repo {
		repo, err := (&git.Reader{Dir: dir}).Open(t.Context(), server.URL, git.Access{})
		must(t, err)
		return repo
	}
	repo := start()
	tip := remote.Push("Second", map[string]string{"a": "1"})
	matchesGit(t, remote, repo, tip)
	for _, step := range []struct {
		name string
		act  func()
	}{
		{"one line", func() { tip = remote.Push("Change", map[string]string{"a": "2"}) }},
		{"one line of a large file", func() { tip = remote.Push("Change", map[string]string{"bundle": bundle + "line\n"}) }},
		{"several commits", func() {
			before := tip
			for i := range 5 {
				tip = remote.Push("Change", map[string]string{"a": fmt.Sprint("step ", i)})
			}
			matchesGit(t, remote, repo, tip)
			if ok, err := repo.IsAncestor(t.Context(), before, tip); !ok {
				t.Errorf("the previous tip is not an ancestor; error %v", err)
			}
		}},
		{"a commit that is not a tip", func() {
			skipped := remote.Push("Change", map[string]string{"a": "skipped"})
			tip = remote.Push("Change", map[string]string{"a": "3"})
			matchesGit(t, remote, repo, skipped)
			matchesGit(t, remote, repo, first)
		}},
		{"a force push", func() {
			dropped := tip
			remote.Git("commit", "--amend", "--message=Reworded")
			remote.Git("push", "--force", "origin", "HEAD")
			tip = remote.Git("rev-parse", "HEAD")
			if ok, err := repo.IsAncestor(t.Context(), dropped, tip); ok || err != nil {
				t.Errorf("IsAncestor of the dropped commit = %t, %v", ok, err)
			}
		}},
		{"a restart", func() { repo, tip = start(), remote.Push("Change", map[string]string{"a": "4"}) }},
	} {
		before := sent.Load()
		step.act()
		matchesGit(t, remote, repo, tip)
		if n := sent.Load() - before; n > small {
			t.Errorf("%s: %d bytes were transferred", step.name, n)
		}
	}
	// Like git, the cache stores the base of the large file's delta a second time.
	if size := diskUsage(t, dir); size > 4*large {
		t.Errorf("the cache has %d bytes", size)
	}
	packs, err := filepath.Glob(filepath.Join(dir, "*", "objects", "pack", "*.idx"))
	must(t, err)
	remote.Git(append([]string{"verify-pack"}, packs...)...)
}

func TestServerThatRefusesHavesGetsAFullFetch(t *testing.T) {
	t.Parallel()
	remote := testutil.NewGitRepo(t, map[string]string{"a": "0"})
	url, data := serveTLS(t, remote.Handler(), secret{}, func(r *http.Request) bool {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		return !bytes.Contains(body, []byte("have "))
	})
	repo := open(t, url, data)
	for _, content := range []string{"1", "2"} {
		matchesGit(t, remote, repo, remote.Push("Change", map[string]string{"a": content}))
	}
}

func TestObsoleteObjectsLeaveTheCache(t *testing.T) {
	const size = 32 << 10
	r := newRepo(t)
	s := r.serve(false)
	reader := s.reader(t)

	reader.MaxCacheBytes = 4 * size
	for i := range 12 {
		_, err := reader.Files(t.Context(), s.repoURL(), r.commit(map[string]string{"a": noise(byte(i), size)}), nil)
		must(t, err)
		awaitUnused(t, reader)
	}

	if used := diskUsage(t, reader.Dir); used > reader.MaxCacheBytes+2*size {
		entries, _ := os.ReadDir(reader.Dir)
		t.Errorf("the cache has %d bytes in %v", used, entries)
	}
}

func TestOversizedHistoryIsDownloadedOnce(t *testing.T) {
	r := newRepo(t)
	first := r.commit(map[string]string{"a": noise(1, 64<<10)})
	r.commit(map[string]string{"a": "2"})
	tip := r.commit(map[string]string{"a": "3"})
	s := r.serve(false)
	reader := s.reader(t)
	reader.MaxPack = 32 << 10
	repo, err := reader.Open(t.Context(), s.repoURL(), git.Access{})
	must(t, err)
	for range 3 {
		if ok, err := repo.IsAncestor(t.Context(), first, tip); ok || err != nil {
			t.Errorf("IsAncestor = %t, %v", ok, err)
		}
	}
	if n := s.packs.Load(); n != 2 {
		t.Errorf("%d packs were requested, want the tip and one attempt at its history", n)
	}
}
