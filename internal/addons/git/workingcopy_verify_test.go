//go:build verify

package git_test

import (
	"os"
	"path/filepath"
	"testing"

	"example.com/fairlead/deploy/local/localtest"
)

// These formats require git 2.48, which is newer than Debian's.
func TestWorkingCopiesOfACurrentGit(t *testing.T) {
	dir := filepath.Dir(localtest.Program(t, "current-git/git"))
	t.Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))

	checkWorkingCopies(t, map[string]string{
		"reftable":          "clone --ref-format=reftable file://ORIGIN COPY",
		"relative worktree": "clone file://ORIGIN COPY.main; -C COPY.main worktree add --force --relative-paths COPY main",
	})
}
