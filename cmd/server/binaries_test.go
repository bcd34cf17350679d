package server

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.com/fairlead/deploy/local/temporal"
	"example.com/fairlead/internal/pkg/testutil"
)

// These tests cover the choice of a source. test/e2e runs real servers from conda-forge.

func TestTheGateTestsTheVersionsThatDevInstalls(t *testing.T) {
	table, err := os.ReadFile("../../deploy/tools/packages.txt")
	if err != nil {
		t.Fatal(err)
	}
	var tested []string
	for line := range strings.Lines(string(table)) {
		// The columns are the source, the packages, the programs and the stages.
		if row := strings.Fields(line); len(row) > 3 && row[0] == "conda" && slices.Contains(row[3:], "prebuilt") {
			tested = append(tested, strings.Split(row[1], ",")...)
		}
	}
	for _, want := range condaPackages {
		if !slices.Contains(tested, want) {
			t.Errorf("fairlead dev installs %s, but packages.txt lists %v", want, tested)
		}
	}
}

func TestStateReusesServerSource(t *testing.T) {
	f, path := newFinder(t)
	writeFakePrograms(t, path, f.programs(temporal.CLI)...)
	wantServersFrom(t, f, path)
	writeFakePrograms(t, f.StateDir, "etcd")

	writeFakePrograms(t, f.BinDir, f.programs(temporal.Program)...)
	t.Setenv("PATH", filepath.Join(f.StateDir, "bin")+":"+path)
	wantServersFrom(t, f, path)

	t.Setenv("PATH", "")
	wantError(t, f, "not found on PATH")
	f.BinDirOnly = true
	wantError(t, f, "omit --bin-dir")
	writeFakePrograms(t, f.StateDir, recordFile)
	wantError(t, f, "servers.json is corrupt")
}

func TestServerCombinesItsOwnTemporalWithPrebuiltServers(t *testing.T) {
	f, path := newFinder(t)
	f.Upgrade = true
	f.PrivateTemporal = true

	// An earlier start had only the CLI.
	writeFakePrograms(t, path, f.programs(temporal.CLI)...)
	wantServersFrom(t, f, path)
	writeFakePrograms(t, f.StateDir, "etcd")

	writeFakePrograms(t, f.BinDir, temporal.Program)
	wantServersFrom(t, f, path)

	for name, dir := range map[string]string{temporal.Program: f.BinDir, temporal.CLI: path} {
		if got, err := os.Readlink(filepath.Join(f.StateDir, "bin", name)); filepath.Dir(got) != dir {
			t.Errorf("%s is %s (%v), want the one in %s", name, got, err, dir)
		}
	}

	// The CLI is then optional.
	if err := os.Remove(filepath.Join(path, temporal.CLI)); err != nil {
		t.Fatal(err)
	}

	wantServersFrom(t, f, path)
}

func TestReleasedStateRequiresCompiledServers(t *testing.T) {
	f, path := newFinder(t)
	writeFakePrograms(t, f.StateDir, "etcd")
	writeFakePrograms(t, path, f.programs(temporal.CLI)...)
	wantError(t, f, "not found in "+f.BinDir)
	writeFakePrograms(t, f.BinDir, f.programs(temporal.Program)...)
	wantServersFrom(t, f, f.BinDir)
}

func TestCompilingIsTheLastResort(t *testing.T) {
	f, path := newFinder(t)
	wantError(t, f, "install micromamba")
	f.BuildScript = filepath.Join(path, "build.sh")
	writeFakePrograms(t, path, "build.sh")
	wantError(t, f, "build.sh: exit status 3")
	writeFakePrograms(t, path, "conda")
	wantError(t, f, "build.sh: exit status 3")
	writeFakePrograms(t, path, f.programs(temporal.CLI)...)
	wantServersFrom(t, f, path)
}

func TestFailedDownloadReportsItsCause(t *testing.T) {
	f, path := newFinder(t)

	// Like micromamba, this prints nothing with --quiet.
	writeScript(t, path, "micromamba", `case "$*" in *--quiet*) ;; *) echo 'Could not resolve host' >&2 ;; esac; exit 1`)

	wantError(t, f, "micromamba: exit status 1\nCould not resolve host\nThe download needs access to conda-forge")
	wantError(t, f, "one of these ways:\n  - put etcd")
}

func TestFailedDownloadCompilesTheServersOfANewState(t *testing.T) {
	f, path := newFinder(t)
	out := &strings.Builder{}
	f.Out = out
	f.BuildScript = writeScript(t, path, "build.sh", createPrograms(f.BinDir, `"$@"`))
	writeScript(t, path, "micromamba", "echo progress\n"+strings.Repeat("echo\n", condaErrorLines)+"echo 'Could not resolve host' >&2; exit 1")

	wantServersFrom(t, f, f.BinDir)

	if got := out.String(); !strings.Contains(got, "Could not resolve host") || strings.Contains(got, "progress") {
		t.Errorf("output = %q, want only the client's last lines", got)
	}

	// The next start retains the compiled servers, although conda-forge works again and `make clean` has run.
	writeFakePrograms(t, f.StateDir, "etcd")
	writeWorkingConda(t, f, path)

	f.BinDir = t.TempDir()
	writeScript(t, path, "build.sh", createPrograms(f.BinDir, `"$@"`))
	wantServersFrom(t, f, f.BinDir)
}

func TestFailedDownloadDoesNotSwitchTheServersOfAnExistingState(t *testing.T) {
	f, path := newFinder(t)
	f.BuildScript = writeScript(t, path, "build.sh", createPrograms(f.BinDir, `"$@"`))
	writeWorkingConda(t, f, path)

	if _, err := f.Find(t.Context()); err != nil {
		t.Fatal(err)
	}

	writeFakePrograms(t, f.StateDir, "etcd")
	writeFakePrograms(t, path, "micromamba")
	t.Setenv("XDG_CACHE_HOME", t.TempDir())

	wantError(t, f, "was created with servers from conda-forge: install the servers with "+path+"/micromamba: exit status 3")
}

// writeWorkingConda creates a micromamba that installs fake servers in its --prefix.
func writeWorkingConda(t *testing.T, f BinaryFinder, dir string) {
	t.Helper()
	writeScript(t, dir, "micromamba", createPrograms(`"$3/bin"`, strings.Join(f.programs(temporal.CLI), " ")))
}

// createPrograms returns shell commands that create empty executables. Both arguments are shell words.
func createPrograms(dir, names string) string {
	return "PATH=/usr/bin:/bin; mkdir -p " + dir + " && cd " + dir + " && touch " + names + " && chmod +x " + names
}

// writeScript creates a shell script, and returns its path.
func writeScript(t *testing.T, dir, name, commands string) string {
	t.Helper()

	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+commands+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}

	return path
}

// newFinder returns a BinaryFinder with empty directories. It also sets PATH to one empty directory, and returns that
// directory.
func newFinder(t *testing.T) (BinaryFinder, string) {
	testutil.NeedsLinux(t)

	path := t.TempDir()
	t.Setenv("PATH", path)
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("MAMBA_EXE", "")
	t.Setenv("CONDA_EXE", "")

	return BinaryFinder{StateDir: t.TempDir(), BinDir: t.TempDir(), Kubernetes: true, Temporal: true, Out: io.Discard}, path
}

// writeFakePrograms creates executables that exit with status 3.
func writeFakePrograms(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		writeScript(t, dir, name, "exit 3")
	}
}

func wantServersFrom(t *testing.T, f BinaryFinder, want string) {
	t.Helper()
	dir, err := f.Find(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if got, err := filepath.EvalSymlinks(filepath.Join(dir, "etcd")); err != nil || filepath.Dir(got) != want {
		t.Errorf("etcd is %s (%v), want the one in %s", got, err, want)
	}
}

func wantError(t *testing.T, f BinaryFinder, want string) {
	t.Helper()
	if _, err := f.Find(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("Find returned %v, want an error containing %q", err, want)
	}
}
