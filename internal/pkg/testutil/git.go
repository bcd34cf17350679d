package testutil

import (
	"errors"
	"net/http"
	"net/http/cgi" // #nosec G504 -- runs git http-backend for tests
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

// This file provides git repositories for tests. They are created and served by the git binary.

// GitRepo is a remote repository and a clone of it.
type GitRepo struct {
	// Remote is a path or a URL.
	Remote string

	t     testing.TB
	clone string
}

// NewGitRepo creates a bare repository whose branch main has one commit with the files.
func NewGitRepo(t testing.TB, files map[string]string) *GitRepo {
	t.Helper()
	bare := &GitRepo{t: t, clone: t.TempDir()}
	bare.Git("init", "--quiet", "--bare", "--initial-branch=main")
	bare.Git("config", "http.receivepack", "true")
	bare.Git("config", "receive.fsckObjects", "true")
	r := CloneGitRepo(t, bare.clone)
	r.Push("Initial commit", files)
	return r
}

// CloneGitRepo clones an existing repository.
func CloneGitRepo(t testing.TB, remote string) *GitRepo {
	t.Helper()
	r := &GitRepo{Remote: remote, t: t, clone: t.TempDir()}
	r.Git("clone", "--quiet", remote, ".")
	return r
}

// Git runs git in the clone and returns its trimmed output.
func (r *GitRepo) Git(args ...string) string {
	r.t.Helper()
	NeedsPrograms(r.t, "git")

	cmd := exec.Command("git", args...) // #nosec G204 -- arguments of a test
	cmd.Dir = r.clone
	cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_SYSTEM=/dev/null", "GIT_TERMINAL_PROMPT=0",
		"GIT_AUTHOR_NAME=test", "GIT_AUTHOR_EMAIL=test@example.com", "GIT_COMMITTER_NAME=test", "GIT_COMMITTER_EMAIL=test@example.com")
	out, err := cmd.CombinedOutput()
	if err != nil {
		r.t.Fatalf("git %v: %v\n%s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// Pull updates the clone with commits that others have pushed.
func (r *GitRepo) Pull() *GitRepo {
	r.t.Helper()
	r.Git("pull", "--quiet", "--ff-only", "origin", "main")
	return r
}

// Push commits the files, pushes the current branch and returns the commit. Empty content
// deletes a file.
func (r *GitRepo) Push(message string, files map[string]string) string {
	r.t.Helper()
	for name, text := range files {
		if text == "" {
			r.Git("rm", "--quiet", "-r", name)
		} else {
			r.write(filepath.Join(r.clone, name), text, 0o600)
		}
	}
	r.Git("add", "--all")
	r.Git("commit", "--quiet", "--allow-empty", "--message", message)
	r.Git("push", "--quiet", "origin", "HEAD")
	return r.Git("rev-parse", "HEAD")
}

// RejectPushes installs a hook that refuses every push with "main is protected". Remote must be a path.
func (r *GitRepo) RejectPushes() {
	r.t.Helper()
	r.write(filepath.Join(r.Remote, "hooks", "pre-receive"), "#!/bin/sh\necho main is protected >&2\nexit 1\n", 0o700)
}

// Handler runs git http-backend, which serves the repository at the URL path "/". Remote must be a path.
func (r *GitRepo) Handler() http.Handler {
	return &cgi.Handler{
		Path: filepath.Join(r.Git("--exec-path"), "git-http-backend"),
		Env:  []string{"GIT_PROJECT_ROOT=" + r.Remote, "GIT_HTTP_EXPORT_ALL=1"},
	}
}

// Serve serves Handler on loopback until the test ends.
func (r *GitRepo) Serve() *httptest.Server {
	s := httptest.NewServer(r.Handler())
	r.t.Cleanup(s.Close)
	return s
}

// ServeCounting is like Serve, and also returns a counter of the response bytes sent.
func (r *GitRepo) ServeCounting() (*httptest.Server, *atomic.Int64) {
	backend, sent := r.Handler(), new(atomic.Int64)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		backend.ServeHTTP(countingWriter{w, sent}, req)
	}))
	r.t.Cleanup(s.Close)
	return s, sent
}

type countingWriter struct {
	http.ResponseWriter
	sent *atomic.Int64
}

func (w countingWriter) Write(p []byte) (int, error) {
	w.sent.Add(int64(len(p)))
	return w.ResponseWriter.Write(p)
}

func (r *GitRepo) write(path, text string, mode os.FileMode) {
	r.t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o750), os.WriteFile(path, []byte(text), mode)); err != nil {
		r.t.Fatal(err)
	}
}
