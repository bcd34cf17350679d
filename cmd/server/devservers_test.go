package server

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// installServers writes programs that only print their versions, and returns their directory.
func installServers(t *testing.T, etcd, kubernetes string) string {
	t.Helper()
	dir := t.TempDir()
	for name, output := range map[string]string{
		"etcd": "etcd Version: " + etcd, "kube-apiserver": "Kubernetes v" + kubernetes, "kube-controller-manager": "", "temporal": "Server 1.31.0",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\necho "+output), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestDevUpgradesItsDataWhenPathHasNewerServers(t *testing.T) {
	older, newer := installServers(t, "3.4.16", "1.34.3"), installServers(t, "3.4.17", "1.37.0")
	f := BinaryFinder{StateDir: t.TempDir(), BinDir: t.TempDir(), Kubernetes: true, Temporal: true, Out: io.Discard}
	path := os.Getenv("PATH")
	start := func(dir string, wantCopies int) error {
		t.Helper()
		t.Setenv("PATH", dir+":"+path)
		_, err := UpgradeServers(t.Context(), f)
		if copies := backups(t, f.StateDir); len(copies) != wantCopies {
			t.Errorf("copies = %v, want %d", copies, wantCopies)
		}
		return err
	}

	// Release 0.5.0 only linked the servers.
	t.Setenv("PATH", older)
	if _, err := f.Find(t.Context()); err != nil {
		t.Fatal(err)
	}
	write(t, f.StateDir, "etcd/member/snap/db", "objects")
	write(t, f.StateDir, "temporal/temporal.db", "work")

	for range 2 {
		if err := start(newer, 1); err != nil {
			t.Fatal(err)
		}
	}
	saved := filepath.Join(f.StateDir, backupsDir, backups(t, f.StateDir)[0], etcdDir, retainedProgram)
	if got, err := readVersion(t.Context(), saved); got != "3.4.16" {
		t.Errorf("the copy's etcd = %q (%v), want 3.4.16", got, err)
	}

	if !isPresent(filepath.Join(f.StateDir, "temporal/temporal.db")) {
		t.Error("Temporal's database was deleted, although its version is the same")
	}
	if err := start(older, 1); err == nil || !strings.Contains(err.Error(), "last used by kube-apiserver 1.37.0") {
		t.Errorf("error of a downgrade = %v", err)
	}
}
