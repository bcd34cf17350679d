package local

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

const lockName = "lock"

// restoredMarker is a directory that every backup of a server has. It identifies a state directory that
// `fairlead restore --files-only` has filled, whose other files can have any name.
const restoredMarker = "last-valid"

// configuration matches what an operator may put into a state directory before its first use, or copy from a backup.
var configuration = regexp.MustCompile(`\.(yaml|pem|crt|key|token|backup)$|^backups$`)

// owner describes the process that holds a state directory's lock.
type owner struct {
	PID        int       `json:"pid"`
	Since      time.Time `json:"since"`
	Kubernetes string    `json:"kubernetes"`
	HTTP       string    `json:"http"`
}

// AlreadyRunningError reports that another process is using the state directory.
type AlreadyRunningError struct {
	// StateDir is the locked directory.
	StateDir string
	owner    owner
}

// Error returns the other process's pid, start time and API addresses.
func (e *AlreadyRunningError) Error() string {
	if e.owner.PID == 0 {
		return fmt.Sprintf("already running on %s (still starting)", e.StateDir)
	}
	text := fmt.Sprintf("already running on %s (pid %d since %s): Kubernetes API %s",
		e.StateDir, e.owner.PID, e.owner.Since.Format(time.DateTime), e.owner.Kubernetes)
	if e.owner.HTTP != "" {
		text += ", HTTP API http://" + e.owner.HTTP
	}
	return text
}

// lock takes an exclusive lock on a state directory, held until the returned file is closed. It rejects a
// directory that has files but no lock file, because that is not a state directory. Otherwise Options.Clean, which
// empties the state directory, could delete unrelated files. If configured is set, it accepts configuration files,
// and a restored directory.
func lock(dir string, configured bool, self owner) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, fmt.Errorf("create the state directory: %w", err)
	}
	path := filepath.Join(dir, lockName)
	if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
		entries, err := os.ReadDir(dir)
		if err != nil {
			return nil, fmt.Errorf("read the state directory: %w", err)
		}
		// A file system that is mounted on the directory brings lost+found.
		entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool {
			return e.Name() == "lost+found" || configured && configuration.MatchString(e.Name())
		})

		restored := configured && slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.IsDir() && e.Name() == restoredMarker })
		if len(entries) > 0 && !restored {
			return nil, fmt.Errorf("%s contains unrelated files (%s, …): choose an empty or new state directory", dir, entries[0].Name())
		}
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600) // #nosec G304 -- a path of the state directory
	if err != nil {
		return nil, fmt.Errorf("open the lock of the state directory: %w", err)
	}
	// The kernel releases the lock when the process exits, even after a crash.
	err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		other := readOwner(f)
		return nil, errors.Join(&AlreadyRunningError{StateDir: dir, owner: other}, f.Close())
	}
	if err == nil {
		err = writeOwner(f, self)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("lock the state directory: %w", err), f.Close())
	}
	return f, nil
}

// readOwner returns the zero value if the owner has not finished writing the file.
func readOwner(f *os.File) owner {
	var o owner
	data, err := io.ReadAll(f)
	if err != nil || json.Unmarshal(data, &o) != nil {
		return owner{}
	}
	return o
}

func writeOwner(f *os.File, o owner) error {
	data, err := json.Marshal(o)
	if err != nil {
		return fmt.Errorf("encode owner: %w", err)
	}
	if err := f.Truncate(0); err != nil {
		return fmt.Errorf("write owner: %w", err)
	}
	if _, err := f.WriteAt(data, 0); err != nil {
		return fmt.Errorf("write owner: %w", err)
	}
	return nil
}
