// Package e2e tests the fairlead binary against real servers.
package e2e

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
)

// program is the fairlead binary under test, which is built with buildFlags.
var (
	program    string
	buildFlags []string
)

func TestMain(m *testing.M) {
	// Tests name files relative to the repository root, as the documentation does.
	if err := os.Chdir("../.."); err != nil {
		panic(err)
	}

	flag.Parse()

	// With -short, no test starts the binary.
	if testing.Short() {
		os.Exit(localtest.Main(m))
	}

	// `make test` has already built the binary.
	if program = os.Getenv("FAIRLEAD_BINARY"); program != "" && len(buildFlags) == 0 {
		os.Exit(localtest.Main(m))
	}
	dir, err := os.MkdirTemp("", "fairlead-bin-")
	if err != nil {
		panic(err)
	}
	program = filepath.Join(dir, "fairlead")
	build := exec.Command("go", append([]string{"build", "-ldflags=-s -w", "-o", program}, append(buildFlags, ".")...)...) // #nosec G204 -- flags of the tests
	if out, err := build.CombinedOutput(); err != nil {
		panic(fmt.Sprintf("build fairlead: %v\n%s", err, out))
	}
	code := localtest.Main(m)
	_ = os.RemoveAll(dir)
	os.Exit(code)
}

// declareProgram makes the binary an input of the cached test result. The go command sees nothing that TestMain does,
// including its change of directory, so a test must open repository files by their absolute paths.
func declareProgram(t *testing.T) {
	t.Helper()

	if program == os.Getenv("FAIRLEAD_BINARY") {
		testutil.DeclareInput(t, program)
	} else {
		testutil.DeclareSources(t, "example.com/fairlead")
	}
}
