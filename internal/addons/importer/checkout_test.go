package importer_test

import (
	"strings"
	"testing"

	"example.com/fairlead/internal/pkg/testutil"
)

func TestAWorkingCopyThatCannotBeOpenedIsNotAPlainFolder(t *testing.T) {
	r := checkOut(t, archived("a.yaml", plainApp)+archived(".git/config", "[extensions]\nworktreeConfig = true"))
	t.Setenv("PATH", "")

	if out, err := r.try("-f", "."); err == nil || !strings.Contains(err.Error(), "install git") {
		t.Errorf("error = %v, want the advice to install git; output:\n%s", err, out)
	}
}

func TestASparseCheckoutIsRefused(t *testing.T) {
	clone := testutil.NewGitRepo(t, map[string]string{"apps/a.yaml": plainApp, "others/b.yaml": applicationText("b", "path: b")})
	clone.Git("sparse-checkout", "set", "apps")

	out, err := checkOut(t, "").try("-f", clone.Git("rev-parse", "--show-toplevel"))
	if err == nil || !strings.Contains(err.Error(), "git sparse-checkout disable") {
		t.Errorf("error = %v, want the advice to disable the sparse checkout; output:\n%s", err, out)
	}
}
