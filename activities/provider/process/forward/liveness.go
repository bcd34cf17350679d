package forward

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// This file detects whether a process is alive by its record locks on a file. The kernel releases the locks when the
// process exits, so PID reuse is harmless.

// ErrAlive means that the lock file is held by a running process or by a caller of SeizeLiveness.
var ErrAlive = errors.New("a process holds the lock file")

// A process locks one byte of the file when it starts, and another when it is listening. These are the offsets of
// the two bytes. A byte can be locked even if it lies beyond the end of the file.
const (
	aliveByte = iota
	listeningByte
)

// startRecord is written to the lock file by a process when it starts.
type startRecord struct {
	PID     int       `json:"pid"`
	BootID  string    `json:"bootID"`
	Started time.Time `json:"started"`
}

// LivenessLock is the lock that a running process holds.
type LivenessLock struct{ file *os.File }

// LockLiveness locks the existing file at path for this process. It returns ErrAlive if another process holds it. The
// process must not open the file again, because closing any descriptor of the file releases its locks.
func LockLiveness(path string) (*LivenessLock, error) {
	f, err := os.OpenFile(path, os.O_RDWR, 0) // #nosec G304 -- the file named on the command line
	if err != nil {
		return nil, fmt.Errorf("open lock file: %w", err)
	}

	l := &LivenessLock{file: f}
	if err := l.begin(path); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return l, nil
}

func (l *LivenessLock) begin(path string) error {
	if err := l.lock(aliveByte); err != nil {
		return fmt.Errorf("lock %s: %w", path, err)
	}
	// The file may have been removed between opening and locking it. It cannot be removed after this check: the
	// provider calls SeizeLiveness before it removes a lock file, and SeizeLiveness fails while this process holds the lock.
	if err := sameFile(l.file, path); err != nil {
		return err
	}
	boot, err := BootID()
	if err != nil {
		return err
	}
	data, err := json.Marshal(startRecord{PID: os.Getpid(), BootID: boot, Started: time.Now()})
	if err != nil {
		return fmt.Errorf("write lock file %s: %w", path, err)
	}
	if err := l.file.Truncate(0); err != nil {
		return fmt.Errorf("write lock file: %w", err)
	}
	if _, err := l.file.WriteAt(append(data, '\n'), 0); err != nil {
		return fmt.Errorf("write lock file: %w", err)
	}
	return nil
}

// Listening marks this process as ready to serve.
func (l *LivenessLock) Listening() error {
	if err := l.lock(listeningByte); err != nil {
		return fmt.Errorf("mark %s as listening: %w", l.file.Name(), err)
	}
	return nil
}

// End releases the lock. The caller must hold a reference to l until then, or the garbage collector closes the
// file and releases the lock early.
func (l *LivenessLock) End() error { return l.file.Close() }

// lock takes a POSIX record lock. Unlike an open file description lock, it reveals the holder's PID to other
// processes.
func (l *LivenessLock) lock(at int64) error {
	lock := unix.Flock_t{Type: unix.F_WRLCK, Whence: io.SeekStart, Start: at, Len: 1}
	return lockError(unix.FcntlFlock(l.file.Fd(), unix.F_SETLK, &lock))
}

func lockError(err error) error {
	if errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EACCES) {
		return ErrAlive
	}
	return err
}

func sameFile(f *os.File, path string) error {
	opened, err := f.Stat()
	if err != nil {
		return fmt.Errorf("stat lock file: %w", err)
	}
	current, err := os.Stat(path)
	if err != nil {
		return fmt.Errorf("stat lock file: %w", err)
	}
	if !os.SameFile(opened, current) {
		return fmt.Errorf("lock file %s was replaced: %w", path, os.ErrNotExist)
	}
	return nil
}

// Liveness is the state of a process, as read from its lock file.
type Liveness struct {
	// PID identifies the running process, or is 0 if there is none.
	PID int
	// Listening is true if the running process is ready to serve.
	Listening bool
	// BootID is the machine's boot ID when the last process started, or empty if none has started.
	BootID string
	// Started is when the last process started.
	Started time.Time
}

// ReadLiveness returns the state of the process whose lock file is at path.
func ReadLiveness(path string) (Liveness, error) {
	f, err := os.Open(path) // #nosec G304 -- a path of the state directory
	if err != nil {
		return Liveness{}, fmt.Errorf("open lock file: %w", err)
	}
	defer func() { _ = f.Close() }()
	pid, err := holder(f, aliveByte)
	if err != nil {
		return Liveness{}, err
	}
	listening, err := holder(f, listeningByte)
	if err != nil {
		return Liveness{}, err
	}
	s := Liveness{PID: pid, Listening: pid != 0 && listening == pid}
	data, err := io.ReadAll(f)
	if err != nil {
		return Liveness{}, fmt.Errorf("read lock file: %w", err)
	}
	var record startRecord
	if json.Unmarshal(data, &record) == nil { // Ignore an invalid record: the process may have been killed while writing it.
		s.BootID, s.Started = record.BootID, record.Started
	}
	return s, nil
}

// holder returns the PID of the process that has locked a byte, or 0.
func holder(f *os.File, at int64) (int, error) {
	lock := unix.Flock_t{Type: unix.F_WRLCK, Whence: io.SeekStart, Start: at, Len: 1}
	if err := unix.FcntlFlock(f.Fd(), unix.F_GETLK, &lock); err != nil {
		return 0, fmt.Errorf("query the lock on %s: %w", f.Name(), err)
	}
	switch {
	case lock.Type == unix.F_UNLCK:
		return 0, nil
	case lock.Pid == -1: // An open file description lock has no PID. Only SeizeLiveness takes one, so no process is running.
		return 0, nil
	case lock.Pid == 0:
		return 0, fmt.Errorf("%s is locked by a process of another pid namespace", f.Name())
	}
	return int(lock.Pid), nil
}

// SeizeLiveness clears the lock file at path and makes LockLiveness fail until release is called. It returns ErrAlive if a
// process holds the file.
func SeizeLiveness(path string) (release func() error, err error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600) // #nosec G304 -- a path of the state directory
	if err != nil {
		return nil, fmt.Errorf("open lock file: %w", err)
	}
	// Take an open file description lock. A POSIX record lock would be released as soon as this process called
	// ReadLiveness, which opens and closes the same file.
	if err := lockError(TryLock(f, aliveByte)); err != nil {
		return nil, errors.Join(fmt.Errorf("seize %s: %w", path, err), f.Close())
	}
	if err := f.Truncate(0); err != nil {
		return nil, errors.Join(fmt.Errorf("clear lock file: %w", err), f.Close())
	}
	return f.Close, nil
}

// BootID returns the kernel's boot ID, which changes with every reboot.
func BootID() (string, error) {
	data, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return "", fmt.Errorf("read the boot id: %w", err)
	}
	return strings.TrimSpace(string(data)), nil
}
