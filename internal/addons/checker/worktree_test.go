package checker_test

import (
	"strings"
	"testing"

	"example.com/fairlead/internal/pkg/testutil"
)

func TestComparisonAfterASparseCheckout(t *testing.T) {
	repo := testutil.NewGitRepo(t, map[string]string{"addons/a.yaml": definition("a", ""), "a/a.yaml": configMap("a", "{v: before}")})
	repo.Push("Change a", map[string]string{"a/a.yaml": configMap("a", "{v: after}")})
	repo.Git("sparse-checkout", "set", "addons")

	if got := check(t, repo, "HEAD~"); !strings.Contains(got, "run `git sparse-checkout disable`") {
		t.Errorf("the output lacks the remedy:\n%s", got)
	}

	repo.Git("sparse-checkout", "disable")

	if got := check(t, repo, "HEAD~"); !strings.Contains(got, "v: before") {
		t.Errorf("the output lacks the change:\n%s", got)
	}
}
