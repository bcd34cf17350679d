package testutil

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// This file declares the inputs of a test that Go's result cache cannot see.
//
// The go command records the files in the module that a test opens, and reruns the test when one of them changes.
// It sees neither what a subprocess reads, nor what is read before TestMain calls m.Run.

// DeclareInput makes a file, or a directory with all that it contains, an input of the package's tests. It returns path.
func DeclareInput(t testing.TB, path string) string {
	t.Helper()

	// Listing a directory records the size and modification time of each entry. Stat adds the targets of links.
	err := filepath.WalkDir(path, func(name string, _ fs.DirEntry, err error) error {
		if err == nil {
			_, err = os.Stat(name)
		}

		return err
	})
	if err != nil {
		t.Fatalf("declare the input %s: %v", path, err)
	}

	return path
}

// sourcesFormat lists the files of a package in the main module. go.mod stands for all other modules.
const sourcesFormat = `{{if and .Module .Module.Main}}{{println .Module.GoMod}}{{println .Dir}}` +
	`{{range .EmbedFiles}}{{$.Dir}}/{{println .}}{{end}}{{end}}`

// DeclareSources declares the sources of a program that the test builds.
func DeclareSources(t testing.TB, importPath string) {
	t.Helper()

	paths, err := exec.Command("go", "list", "-deps", "-f", sourcesFormat, importPath).Output() // #nosec G204 -- a test's constant
	if err != nil {
		t.Fatalf("list the sources of %s: %v", importPath, err)
	}

	// The attempt to open a path records it: a file by itself, and a directory with its entries.
	for path := range strings.Lines(string(paths)) {
		_, _ = os.ReadDir(strings.TrimSuffix(path, "\n"))
	}
}
