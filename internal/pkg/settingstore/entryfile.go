package settingstore

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"syscall"

	"github.com/google/renameio/v2"
)

// This file, with entryfile_*.go, edits a YAML file that holds a list of named entries, such as the tokens file. An
// edit changes only the bytes of one entry, so the file's comments and layout survive.

// maxAttempts limits how often an edit starts again because someone else changed the file.
const maxAttempts = 5

var (
	errChanged = errors.New("another program keeps changing it")
	// position starts a reader's error. It is useless for a version of the file that is never written.
	position = regexp.MustCompile(`^(.*?: )?line \d+: `)
)

// EntryFile describes a file of the form `List: [{Key: name, …}, …]`.
type EntryFile struct {
	Path, List, Key string
	// Validate is the check of the file's reader.
	Validate func([]byte) error
}

// Edit calls change with the file's current content, and replaces the file with the result unless dryRun is set. It
// calls change again if the file has changed meanwhile. After an error, the file is as it was.
func (f EntryFile) Edit(dryRun bool, change func(*EntryList) error) error {
	path, err := filepath.EvalSymlinks(f.Path)
	if err != nil {
		return f.unusable(err)
	}
	// The lock is on the directory, because each edit replaces the file.
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return f.unusable(err)
	}
	defer func() { _ = dir.Close() }()
	err = syscall.Flock(int(dir.Fd()), syscall.LOCK_EX) // #nosec G115 -- a descriptor is small
	if err != nil {
		return f.unusable(err)
	}
	for range maxAttempts {
		before, err := os.ReadFile(filepath.Clean(path))
		if err != nil {
			return f.unusable(err)
		}
		after, err := f.Apply(before, change)
		if err != nil || dryRun || bytes.Equal(before, after) {
			return err
		}
		switch err := replace(path, before, after); {
		case err == nil:
			_ = dir.Sync() // the change is visible, so it must not be reported as failed
			return nil
		case !errors.Is(err, errChanged):
			return f.unusable(err)
		}
	}
	return f.unusable(errChanged)
}

// Apply returns text after a change. It validates both versions, and does not access the file.
func (f EntryFile) Apply(text []byte, change func(*EntryList) error) ([]byte, error) {
	l := &EntryList{name: f.List, key: f.Key}
	if err := cmp.Or(f.Validate(text), l.parse(text)); err != nil {
		return nil, f.unusable(err)
	}
	err := change(l)
	if l.err != nil {
		return nil, f.unusable(l.err)
	}
	if err != nil {
		return nil, err
	}
	if err := f.Validate(l.text); err != nil {
		return nil, InvalidError("%s", position.ReplaceAllString(err.Error(), ""))
	}
	return l.text, nil
}

func (f EntryFile) unusable(err error) error {
	return ConflictError("unusable_file", "%s was not changed: %v", f.Path, err)
}

// replace writes after to path with the same mode and owner, or returns errChanged if path no longer holds before.
func replace(path string, before, after []byte) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}

	next, err := renameio.TempFile(filepath.Dir(path), path)
	if err != nil {
		return err
	}
	defer func() { _ = next.Cleanup() }()
	_, err = next.Write(after)
	if err := cmp.Or(err, copyAccess(next.File, info), next.Sync()); err != nil {
		return err
	}
	// Text editors take no lock, so look again after the slow steps.
	if current, err := os.ReadFile(filepath.Clean(path)); err != nil || !bytes.Equal(current, before) {
		return errChanged
	}

	return next.CloseAtomicallyReplace()
}

func copyAccess(to *os.File, from fs.FileInfo) error {
	if owner, ok := from.Sys().(*syscall.Stat_t); ok && to.Chown(int(owner.Uid), int(owner.Gid)) != nil {
		return errors.New("its owner or group cannot be retained; give the file to the server's user")
	}
	return to.Chmod(from.Mode().Perm())
}
