package git_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/pkg/testutil"
)

func TestLogMarksAFileThatIsOlderThanTheHistory(t *testing.T) {
	t.Parallel()
	remote := testutil.NewGitRepo(t, map[string]string{"a": "old"})
	truncated := func(commit string) (marks []bool) {
		history, err := open(t, remote.Remote, nil).History(t.Context(), commit)
		must(t, err)
		log, err := history.Log("a", 9)
		must(t, err)
		for _, r := range log {
			marks = append(marks, r.Truncated)
		}
		return marks
	}
	if diff := cmp.Diff([]bool{false}, truncated(remote.Git("rev-parse", "HEAD"))); diff != "" {
		t.Errorf("the root commit (-want +got):\n%s", diff)
	}
	for range 200 {
		remote.Git("commit", "--quiet", "--allow-empty", "--message=Unrelated")
	}
	if diff := cmp.Diff([]bool{false, true}, truncated(remote.Push("Change", map[string]string{"a": "new"}))); diff != "" {
		t.Errorf("201 commits later (-want +got):\n%s", diff)
	}
}
