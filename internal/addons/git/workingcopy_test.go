package git_test

import (
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/pkg/testutil"
)

func TestWorkingCopiesThatOnlyGitCanRead(t *testing.T) {
	checkWorkingCopies(t, map[string]string{
		"plain":              "clone file://ORIGIN COPY",
		"once sparse":        "clone file://ORIGIN COPY; -C COPY sparse-checkout set addons; -C COPY sparse-checkout disable",
		"sparse and partial": "clone --sparse --filter=blob:none file://ORIGIN COPY",
		"alternate store":    "clone --reference ORIGIN file://ORIGIN COPY",
		"linked worktree":    "clone --sparse file://ORIGIN COPY.main; -C COPY.main worktree add --force COPY main",
		"unusual config":     "clone file://ORIGIN COPY; -C COPY config branch.pr.merge refs/pull/1/head; -C COPY config branch.main.rebase merges",
		"Latin-1 in config":  "clone file://ORIGIN COPY; -C COPY config user.name J\xf6rg",
	})
}

// checkWorkingCopies runs the git commands of each case, which create the working copy COPY from ORIGIN, and reads it.
func checkWorkingCopies(t *testing.T, cases map[string]string) {
	t.Helper()

	origin := testutil.NewGitRepo(t, map[string]string{"addons/a.yaml": "a", "app/c.yaml": "before"})
	origin.Git("-C", origin.Remote, "config", "uploadpack.allowFilter", "true")

	for name, commands := range cases {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "copy")
			for command := range strings.SplitSeq(strings.NewReplacer("ORIGIN", origin.Remote, "COPY", dir).Replace(commands), ";") {
				origin.Git(strings.Fields(command)...)
			}

			want := []string{"file://" + origin.Remote, "main", origin.Git("rev-parse", "HEAD"), "before"}
			if diff := cmp.Diff(want, readWorkingCopy(t, dir)); diff != "" {
				t.Errorf("remote, branch, commit and file (-want +got):\n%s", diff)
			}
		})
	}
}

func readWorkingCopy(t *testing.T, dir string) []string {
	t.Helper()

	repo, err := git.OpenWorkingCopy(dir)
	if err != nil {
		t.Fatal(err)
	}

	remote, err := repo.Remote("origin")
	if err != nil {
		t.Fatal(err)
	}

	head, err := repo.Head()
	if err != nil {
		t.Fatal(err)
	}

	files, err := new(git.Reader).WorkingCopyFiles(repo, head.Hash())
	if err != nil {
		t.Fatal(err)
	}

	content, err := fs.ReadFile(files, "app/c.yaml")
	if err != nil {
		t.Fatal(err)
	}

	return []string{remote.Config().URLs[0], head.Name().Short(), head.Hash().String(), string(content)}
}

func TestTheRepositoryOfAHookIsIgnored(t *testing.T) {
	origin := testutil.NewGitRepo(t, map[string]string{"app/c.yaml": "before"})
	dir := filepath.Join(t.TempDir(), "copy")
	origin.Git("clone", origin.Remote, dir)
	origin.Git("checkout", "-b", "other")
	t.Setenv("GIT_DIR", origin.Git("rev-parse", "--absolute-git-dir"))

	if got := readWorkingCopy(t, dir); got[1] != "main" {
		t.Errorf("branch = %s, want main", got[1])
	}
}

func TestWithoutGitOnlyAPlainWorkingCopyOpens(t *testing.T) {
	origin := testutil.NewGitRepo(t, map[string]string{"app/c.yaml": "before"})
	plain := filepath.Join(t.TempDir(), "plain")
	sparse := filepath.Join(t.TempDir(), "sparse")

	origin.Git("clone", origin.Remote, plain)
	origin.Git("clone", "--sparse", origin.Remote, sparse)
	t.Setenv("PATH", "")

	if got := readWorkingCopy(t, plain); got[1] != "main" {
		t.Errorf("branch = %s, want main", got[1])
	}

	if _, err := git.OpenWorkingCopy(sparse); err == nil || !strings.Contains(err.Error(), "install git") {
		t.Errorf("error = %v, want the advice to install git", err)
	}
}
