package bolt

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	berrors "go.etcd.io/bbolt/errors"
)

// Errors about the lease file.
var (
	errFormat    = errors.New("the file format is not " + format)
	errCorrupt   = errors.New("file is corrupt")
	errTruncated = errors.New("truncated")
	// errLowDisk stops a compaction when the remaining disk space is needed for commits.
	errLowDisk = fmt.Errorf("disk almost full: %w", syscall.ENOSPC)
)

// lockedError means that another process has the file open.
type lockedError struct {
	path string
	err  error
}

func (e *lockedError) Error() string { return "lease file " + e.path + ": " + e.Public() }

func (e *lockedError) Unwrap() error { return e.err }

// Public returns a message for API clients. It omits the path, which only the operator should see.
func (e *lockedError) Public() string {
	return "another fairlead api has the lease file open: stop that one, or name another file with --leases"
}

// diskFullError means that the file cannot grow.
type diskFullError struct{ error }

func (e diskFullError) Unwrap() error { return e.error }

// Public returns a message for API clients.
func (diskFullError) Public() string { return "the disk is full" }

// corrupt wraps a non-nil err with errCorrupt and the location of the value.
func corrupt(bucket, key []byte, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: value %s/%x: %w", errCorrupt, bucket, key, err)
}

// isDiskFull reports whether err means that disk space or quota is exhausted.
func isDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// explain wraps a non-nil err with the file's path and a remedy.
func explain(path string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, berrors.ErrTimeout):
		return &lockedError{path, err}
	case isDiskFull(err):
		return diskFullError{fmt.Errorf("lease file %s: free up disk space: %w", path, err)}
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("lease file %s: create its directory, or name another file with --leases: %w", path, err)
	case errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.EROFS):
		return fmt.Errorf("lease file %s: let this user read and write it and its directory, or name another file with --leases: %w", path, err)
	case errors.Is(err, errFormat), errors.Is(err, berrors.ErrInvalid), errors.Is(err, berrors.ErrVersionMismatch):
		return fmt.Errorf("%s is not a lease file of this version: move it away, or name another file with --leases: %w", path, err)
	case errors.Is(err, errCorrupt), errors.Is(err, berrors.ErrChecksum):
		return fmt.Errorf("lease file %s: restore it from a backup, or move it away to start without leases: %w", path, err)
	default:
		return fmt.Errorf("lease file %s: %w", path, err)
	}
}
