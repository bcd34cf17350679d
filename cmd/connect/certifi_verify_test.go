//go:build verify

package connect

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"example.com/fairlead/deploy/local/localtest"
)

// importFromThreads switches threads as often as Python can, so that the imports overlap.
const importFromThreads = `
import concurrent.futures, sys, threading
sys.setswitchinterval(1e-6)
barrier = threading.Barrier(8)
def where(_):
    barrier.wait()
    import certifi
    return certifi.where()
print(*set(concurrent.futures.ThreadPoolExecutor(8).map(where, range(8))))`

func TestCertifiNamesTheBundle(t *testing.T) {
	// Scrapy's environment has the real certifi.
	scrapy, err := filepath.EvalSymlinks(localtest.Program(t, "scrapy"))
	if err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "certifi.py"), certifiModule, 0o600); err != nil {
		t.Fatal(err)
	}

	for _, args := range [][]string{{"-m", "certifi"}, {"-m", "requests.certs"}, {"-c", importFromThreads}} {
		python := exec.CommandContext(t.Context(), filepath.Join(filepath.Dir(scrapy), "python"), args...) // #nosec G204 -- fixed scripts
		python.Dir = t.TempDir()
		python.Env = []string{"PYTHONPATH=" + dir}

		out, err := python.Output()
		if want := filepath.Join(dir, "bundle.pem"); err != nil || strings.TrimSpace(string(out)) != want {
			t.Errorf("python %v printed %q (%v), want %s", args, out, err, want)
		}
	}
}
