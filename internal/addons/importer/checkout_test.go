package importer_test

import (
	"strings"
	"testing"
)

func TestAWorkingCopyThatCannotBeOpenedIsNotAPlainFolder(t *testing.T) {
	r := checkOut(t, archived("a.yaml", plainApp)+archived(".git/config", "[extensions]\nworktreeConfig = true"))
	t.Setenv("PATH", "")

	if out, err := r.try("-f", "."); err == nil || !strings.Contains(err.Error(), "install git") {
		t.Errorf("error = %v, want the advice to install git; output:\n%s", err, out)
	}
}
