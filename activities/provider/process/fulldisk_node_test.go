//go:build node

package process_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/process"
	"example.com/fairlead/deploy/local/localtest"
)

func TestNodeFullDiskIsAQuotaError(t *testing.T) {
	b := newBackend(t)
	var p *process.Provider
	var req provider.Request
	dir := fullDisk(t, func(dir string) {
		p = b.open(func(o *process.Options) { o.StateDir = dir })
		req = request(t.Context(), p, "a")
	})
	if _, err := p.Create(t.Context(), req); !errors.Is(err, provider.ErrQuotaExceeded) || !strings.Contains(err.Error(), dir) {
		t.Errorf("create: %v", err)
	}
	if s := p.Check(t.Context())[0]; s.Ready || s.Reason != "StateDirNotWritable" {
		t.Errorf("the verdict is %+v", s)
	}
}

// fullDisk mounts a small file system, calls before, and then fills the file system.
func fullDisk(t *testing.T, before func(dir string)) string {
	t.Helper()
	localtest.Alone(t) // other tests check for leaked mounts
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=16k"); err != nil {
		t.Fatalf("mount a small file system (this test needs root): %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	before(dir)
	fill, err := os.Create(filepath.Join(dir, "fill"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = fill.Close() }()
	for {
		if _, err := fill.Write(make([]byte, 1024)); err != nil {
			return dir
		}
	}
}
