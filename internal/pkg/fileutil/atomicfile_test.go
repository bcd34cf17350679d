//go:build unix

package fileutil

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestWriteAppliesTheUmask(t *testing.T) {
	path := filepath.Join(t.TempDir(), "ca.crt")
	for umask, want := range map[int]fs.FileMode{0o022: 0o644, 0o077: 0o600} {
		previous := syscall.Umask(umask)
		err := WriteAtomic(path, []byte("text"), 0o644)
		syscall.Umask(previous)
		if err != nil {
			t.Fatal(err)
		}
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		if info.Mode() != want {
			t.Errorf("mode with umask %03o = %s, want %s", umask, info.Mode(), want)
		}
	}
}
