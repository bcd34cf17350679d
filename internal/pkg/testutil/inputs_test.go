package testutil_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const sampleTest = `package sample

import (
	"testing"

	"sample/testutil"
)

func Test(t *testing.T) {
	testutil.DeclareInput(t, "../scripts")
	testutil.DeclareSources(t, "sample/program")
}
`

func TestOnlyADeclaredInputInvalidatesACachedResult(t *testing.T) {
	source, err := os.ReadFile("inputs.go")
	if err != nil {
		t.Fatal(err)
	}

	module := t.TempDir()
	files := map[string]string{
		"go.mod":                  "module sample\ngo 1.26\n",
		"testutil/inputs.go":      string(source),
		"test/sample_test.go":     sampleTest,
		"scripts/nested/run.sh":   "true\n",
		"program/main.go":         "package main\nimport _ \"sample/library\"\nfunc main() {}\n",
		"library/library.go":      "package library\nimport _ \"embed\"\n//go:embed pages/page.html\nvar page string\n",
		"library/pages/page.html": "<p>\n",
		"unrelated/notes.txt":     "notes\n",
	}

	for name, content := range files {
		writeOldFile(t, filepath.Join(module, name), content)
	}

	resultIsCached(t, module)

	for _, tt := range []struct {
		changed string
		cached  bool
	}{
		{"unrelated/notes.txt", true},
		{"scripts/nested/run.sh", false},
		{"library/library.go", false},
		{"library/pages/page.html", false},
	} {
		writeOldFile(t, filepath.Join(module, tt.changed), files[tt.changed]+"\n")

		if got := resultIsCached(t, module); got != tt.cached {
			t.Errorf("after a change to %s, cached = %t, want %t", tt.changed, got, tt.cached)
		}
	}
}

// writeOldFile backdates the file, because the go command caches no result whose input is under two seconds old.
func writeOldFile(t *testing.T, path, content string) {
	t.Helper()

	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}

	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}

	if err := os.Chtimes(path, time.Time{}, time.Unix(1e9, 0)); err != nil {
		t.Fatal(err)
	}
}

func resultIsCached(t *testing.T, module string) bool {
	t.Helper()

	out, err := exec.Command("go", "-C", module, "test", "-vet=off", "./test").CombinedOutput()
	if err != nil {
		t.Fatalf("go test: %v\n%s", err, out)
	}

	return strings.Contains(string(out), "(cached)")
}
