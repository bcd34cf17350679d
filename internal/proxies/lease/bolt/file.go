package bolt

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"syscall"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"
)

const (
	fileMode = 0o600
	// initialMmapSize is large because growing the mapping blocks until all readers finish.
	initialMmapSize = 256 << 20
	// minFileSize is the size of the smallest valid bbolt file.
	minFileSize = 4 * 4096
	// testWriteSize is the size of the test write that must succeed before the journal is loaded.
	testWriteSize = 64 << 10
)

// openFile locks the file and opens it for writing.
func openFile(path string) (*bbolt.DB, error) { return openFileWith(path, os.OpenFile) }

func openFileWith(path string, open func(string, int, os.FileMode) (*os.File, error)) (*bbolt.DB, error) {
	return bbolt.Open(path, fileMode, &bbolt.Options{
		OpenFile:        open,
		Timeout:         lockTimeout,
		FreelistType:    bbolt.FreelistMapType,
		NoFreelistSync:  true, // saves a write per commit; Open rebuilds the freelist
		InitialMmapSize: initialMmapSize,
	})
}

// createIfAbsent initializes the file in a temporary directory and hard-links it into place. A crash or a full
// disk thus leaves no partial file. If two processes race, the second link fails, and both use the first file.
func createIfAbsent(path string) error {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return explain(path, err)
	}
	dir := filepath.Dir(path)
	draft, err := os.MkdirTemp(dir, ".fairlead-leases-*")
	if err != nil {
		return explain(path, err)
	}
	db, err := openFile(filepath.Join(draft, "draft"))
	if err == nil {
		err = errors.Join(db.Update(initialize), db.Close())
	}
	if err == nil {
		err = os.Link(filepath.Join(draft, "draft"), path)
	}
	if errors.Is(err, fs.ErrExist) {
		err = nil
	}
	return explain(path, errors.Join(err, os.RemoveAll(draft), syncDirectory(dir)))
}

// syncDirectory makes new names in dir survive a power failure.
func syncDirectory(dir string) error {
	f, err := os.Open(dir) // #nosec G304 -- the operator chooses the path
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// inspect opens the file read-only and returns an error if any part of it is corrupt. Call it before opening the
// file for writing. When bbolt opens a file for writing, it scans the file in a goroutine of its own. A corrupt
// file can make that goroutine panic, which cannot be recovered and would crash the process.
func inspect(path string) (err error) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || info.Size() < minFileSize {
		return explain(path, errors.Join(err, berrors.ErrInvalid))
	}
	db, err := bbolt.Open(path, fileMode, &bbolt.Options{ReadOnly: true, Timeout: lockTimeout, NoStatistics: true})
	if err != nil {
		return explain(path, err)
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: %v", errCorrupt, r)
		}
		err = errors.Join(explain(path, err), db.Close())
	}()
	return db.View(func(tx *bbolt.Tx) error {
		if info, err := os.Stat(path); err != nil || info.Size() < tx.Size() {
			return errors.Join(errCorrupt, errTruncated, err)
		}
		if _, err := generation(tx); err != nil {
			return err
		}
		return tx.ForEach(func(name []byte, b *bbolt.Bucket) error {
			if string(name) == string(metaBucket) {
				return nil
			}
			return b.ForEach(func(key, value []byte) error {
				_, err := unseal(value)
				return corrupt(name, key, err)
			})
		})
	})
}

// checkWritable writes and deletes a test value.
func checkWritable(db *bbolt.DB) error {
	err := db.Update(func(tx *bbolt.Tx) error {
		return tx.Bucket(metaBucket).Put(testWriteKey, make([]byte, testWriteSize))
	})
	if err != nil {
		return err
	}
	return db.Update(func(tx *bbolt.Tx) error { return tx.Bucket(metaBucket).Delete(testWriteKey) })
}

// freeSpace returns the bytes available in the file's free pages and on its file system.
func freeSpace(db *bbolt.DB) (int64, error) {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(db.Path(), &disk); err != nil {
		return 0, fmt.Errorf("check free disk space: %w", err)
	}
	free := int64(db.Stats().FreePageN) * int64(db.Info().PageSize)
	return free + int64(disk.Bavail)*int64(disk.Bsize), nil // #nosec G115 -- a disk size fits
}
