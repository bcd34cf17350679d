package localtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"example.com/fairlead/internal/pkg/testutil"
)

// Program returns the path of an executable in Dir or on PATH. It fails the test if there is none.
// Unless $FAIRLEAD_BIN is set, it installs Helm, Flux and SOPS on first use.
func Program(t testing.TB, name string) string {
	t.Helper()

	installed := filepath.Join(Dir(t), name)
	if os.Getenv(binEnv) == "" && !exists(installed) {
		if _, err := shared.installer.install(t, name); err != nil {
			t.Fatal(err)
		}
	}

	for _, candidate := range []string{installed, name} {
		if path, err := exec.LookPath(candidate); err == nil {
			return path
		}
	}
	t.Fatalf("%s not found in %s or on PATH; run `make test STAGES=setup`", name, Dir(t))
	return ""
}

// Fairlead returns the path of the fairlead binary: $FAIRLEAD_BINARY, which `make test` sets,
// or one that is built once for the package. The binary becomes an input of the cached test result.
func Fairlead(t testing.TB) string {
	t.Helper()
	skipIfShort(t)

	if path := os.Getenv("FAIRLEAD_BINARY"); path != "" {
		return testutil.DeclareInput(t, path)
	}

	return shared.fairlead.get(t, func() (string, error) {
		if shared.dir == "" {
			return "", errNoMain
		}

		testutil.DeclareSources(t, "example.com/fairlead")

		path := filepath.Join(shared.dir, "fairlead")
		build := exec.Command("go", "build", "-ldflags=-s -w", "-o", path, "example.com/fairlead") // #nosec G204 -- a temporary path
		if out, err := build.CombinedOutput(); err != nil {
			return "", fmt.Errorf("build fairlead: %w\n%s", err, out)
		}
		return path, nil
	})
}
