package forward

import (
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// TryLock locks one byte of f. It returns EAGAIN or EACCES if the byte is locked.
func TryLock(f *os.File, offset int64) error {
	lock := unix.Flock_t{Type: unix.F_WRLCK, Whence: io.SeekStart, Start: offset, Len: 1}
	return unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, &lock)
}
