package bolt

import (
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// checkInterval is how long checkThrottled reuses the result of the last file check.
const checkInterval = time.Second

// openedFile detects that the open file was moved, replaced or truncated. Truncation matters because reading
// past the end of a mapped file crashes the process.
type openedFile struct {
	path string
	info os.FileInfo
	// size is the size at the last check. bbolt never shrinks a file.
	size      int64
	checkedAt time.Time
	// lost is the sticky error of the first failed check.
	lost error
}

// open wraps os.OpenFile and records the file's identity.
func (f *openedFile) open(name string, flag int, mode os.FileMode) (*os.File, error) {
	opened, err := os.OpenFile(filepath.Clean(name), flag, mode)
	if err == nil {
		f.info, err = opened.Stat()
	}
	if err == nil {
		f.size = f.info.Size()
	}
	return opened, err
}

// checkThrottled runs check at most once per checkInterval.
func (f *openedFile) checkThrottled() error {
	if time.Since(f.checkedAt) < checkInterval {
		return f.lost
	}
	return f.check()
}

// check returns an error if the file has been moved, replaced or truncated. A successful check does not protect
// the next write, because the file can be moved in between. To detect that, check again after the write.
func (f *openedFile) check() error {
	if f.lost != nil {
		return f.lost
	}
	f.checkedAt = time.Now()
	current, err := os.Stat(f.path)
	switch {
	case err != nil:
		f.lost = fmt.Errorf("lease file %s was moved away or removed while it was open: stop fairlead api before changing the file: %w", f.path, err)
	case !os.SameFile(f.info, current):
		f.lost = fmt.Errorf("lease file %s was replaced by another one while it was open: stop fairlead api before changing the file", f.path)
	case current.Size() < f.size:
		f.lost = fmt.Errorf("lease file %s was truncated while it was open, from %d bytes to %d: stop fairlead api before changing the file, and restore it from a backup", f.path, f.size, current.Size())
	default:
		f.size = current.Size()
	}
	return f.lost
}
