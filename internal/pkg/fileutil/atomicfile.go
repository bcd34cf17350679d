package fileutil

import (
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

	"github.com/google/renameio/v2"
)

// This file writes files so that a crash, a power failure or a full disk never leaves a partial one.

// WriteAtomic creates or replaces the file at path, with mode less the umask. If it fails, the previous content is retained.
func WriteAtomic(path string, data []byte, mode fs.FileMode) error {
	return StreamAtomic(path, mode, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// StreamAtomic is WriteAtomic for content that a function writes.
func StreamAtomic(path string, mode fs.FileMode, write func(io.Writer) error) error {
	f, err := renameio.NewPendingFile(path, renameio.WithTempDir(filepath.Dir(path)), renameio.WithPermissions(mode))
	if err == nil {
		defer func() { _ = f.Cleanup() }() // it does nothing after the rename

		err = write(f)
	}

	if err == nil {
		err = f.CloseAtomicallyReplace()
	}

	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}

	return nil
}
