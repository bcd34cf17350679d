//go:build soak

package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
)

func TestSoakTourOnOldestKubernetes(t *testing.T) {
	t.Parallel()

	s := newStack(t)
	// deploy/tools/packages.txt defines this directory.
	s.flags = append(s.flags, "--bin-dir", filepath.Join(localtest.Dir(t), "kubernetes-1.30"), "--addon-sweep-interval=2s")
	s.start()
	if version := s.kubectl("get", "--raw", "/version"); !strings.Contains(version, `"v1.30.`) {
		t.Fatalf("the API server is not 1.30: %s", version)
	}
	s.followTutorial()
	checkExamples(t, s)
}

// TestSoakTourWithPrebuiltServers runs the binary on its own, as unpacked from a release archive.
func TestSoakTourWithPrebuiltServers(t *testing.T) {
	t.Parallel()

	s := newStack(t)
	s.program = filepath.Join(t.TempDir(), "fairlead")
	install(t, program, s.program)
	i := slices.Index(s.flags, "--bin-dir")
	s.flags = append(slices.Delete(s.flags, i, i+2), "--addon-sweep-interval=2s")
	path := slices.DeleteFunc(filepath.SplitList(os.Getenv("PATH")), func(dir string) bool { return dir == localtest.Dir(t) })
	// Temporal fails to start if it inherits the exporter.
	s.env = []string{"PATH=" + strings.Join(path, ":"), "OTEL_TRACES_EXPORTER=console"}
	s.start()

	// TestTour already follows the tutorial on these servers.
	testutil.PickSize(s.followFirstCrawl, s.followTutorial)()
	s.stop()
	s.start()
	checkExamples(t, s)
}
