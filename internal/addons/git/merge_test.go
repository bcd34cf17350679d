package git_test

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/pkg/testutil"
)

// Each file is one case, so that a single merge by git judges them all.
func TestMergeAgreesWithGit(t *testing.T) {
	const cases, lines = 60, 10

	random := rand.New(rand.NewPCG(1, 2)) // #nosec G404 -- a fixed seed
	base := map[string]string{}
	sides := []map[string]string{{"added/both": "main\n", "added/same": "x\n"}, {"added/both": "change\n", "added/same": "x\n", "added/once": "x\n"}}

	for i := range cases {
		name := fmt.Sprint("files/", i)

		var text []string
		for line := range lines {
			text = append(text, fmt.Sprintf("key%d-%d: value\n", i, line))
		}

		base[name] = strings.Join(text, "")

		for _, side := range sides {
			at := random.IntN(lines)
			added := fmt.Sprintf("new%d: value\n", random.IntN(2))
			edits := [][]string{
				slices.Replace(slices.Clone(text), at, at+1, added), slices.Insert(slices.Clone(text), at, added), slices.Delete(slices.Clone(text), at, at+1),
				append(slices.Clone(text), added), text, nil,
			}
			side[name] = strings.Join(edits[random.IntN(len(edits))], "")
		}
	}

	repo := testutil.NewGitRepo(t, base)
	repo.Git("switch", "--quiet", "--create", "change")
	head := repo.Push("Change", sides[1])
	repo.Git("switch", "--quiet", "main")
	repo.Push("Change main", sides[0])

	// The common ancestor is beyond the first fetch.
	repo.Push("Later", nil)
	tip := repo.Push("Latest", nil)

	// #nosec G204 -- commits of the test
	out, _ := exec.CommandContext(t.Context(), "git", "--git-dir", repo.Remote, "merge-tree", "--write-tree", "--name-only", "--no-messages", tip, head).Output()
	_, listed, _ := strings.Cut(string(out), "\n")
	conflicts := strings.Fields(listed)

	reader, err := (&git.Reader{Dir: t.TempDir()}).Open(t.Context(), repo.Serve().URL, git.Access{})
	if err != nil {
		t.Fatal(err)
	}

	got, err := reader.Merge(t.Context(), tip, head)
	slices.Sort(got.Conflicts)

	if diff := cmp.Diff(conflicts, got.Conflicts); err != nil || diff != "" || len(conflicts) < 5 {
		t.Fatalf("Merge: %v; conflicts (-git +got):\n%s", err, diff)
	}

	// Without those files, both merges succeed.
	repo.Git("switch", "--quiet", "change")
	repo.Git("rm", "--quiet", "added/both")
	repo.Git(append([]string{"checkout", "HEAD^", "--"}, slices.DeleteFunc(conflicts, func(name string) bool { return name == "added/both" })...)...)
	head = repo.Push("Withdraw the conflicts", nil)

	got, err = reader.Merge(t.Context(), tip, head)
	if err != nil || got.FS == nil {
		t.Fatalf("Merge = %v, %v; want no conflicts", got.Conflicts, err)
	}

	root, err := fs.Stat(got.FS, ".")
	if want := repo.Git("merge-tree", "--write-tree", tip, head); err != nil || fmt.Sprintf("%x", root.Sys()) != want {
		t.Errorf("merged tree = %x, %v; want %s", root.Sys(), err, want)
	}

	if text, err := fs.ReadFile(got.FS, "added/once"); string(text) != "x\n" {
		t.Errorf("added/once = %q, %v; want the branch's file", text, err)
	}
}
