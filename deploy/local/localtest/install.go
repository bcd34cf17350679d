package localtest

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"example.com/fairlead/internal/pkg/testutil"
)

// installer installs programs when `go test` runs without make.
type installer struct {
	// root is the module's directory, or empty if there is none.
	root string
	env  []string
}

// newInstaller must be called before the tests, which may change the working directory, HOME or PATH.
func newInstaller() installer {
	dir, err := os.Getwd()
	if err != nil {
		return installer{}
	}

	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if exists(filepath.Join(dir, "go.mod")) {
			return installer{root: dir, env: os.Environ()}
		}
	}

	return installer{}
}

// install installs a tool, or the "servers", and returns the directory. Several processes may call it at once.
func (i installer) install(t testing.TB, name string) (string, error) {
	if i.root == "" {
		return "", fmt.Errorf("no go.mod above the working directory: set %s to the directory of the programs", binEnv)
	}

	// Another module that imports this package provides its own programs.
	script := filepath.Join(i.root, "deploy", "tools", "programs.sh")
	if !exists(script) {
		if prebuilt := filepath.Join(i.root, ".bin", "prebuilt"); exists(prebuilt) {
			return prebuilt, nil
		}

		return filepath.Join(i.root, ".bin"), nil
	}

	// The script's folder pins the versions that it installs.
	testutil.DeclareInput(t, filepath.Dir(script))

	var stderr bytes.Buffer

	cmd := exec.Command(script, name) // #nosec G204 -- a script of this repository
	cmd.Dir = i.root
	cmd.Env = i.env
	cmd.Stderr = &stderr

	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("install %s: %w\n%s`go test -short` runs the tests that need only Go", name, err, &stderr)
	}

	return strings.TrimSpace(string(out)), nil
}
