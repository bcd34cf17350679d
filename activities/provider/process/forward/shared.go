package forward

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// This file runs many proxies in one process, so that each costs little more than its listener.
//
// The process locks each proxy's lock file, as a separate process would (see liveness.go). A proxy starts on a
// Request over a unix socket. It stops when its lock file is truncated, which needs neither that socket nor disk space.
// Later releases stop the proxies of a running process, so IsShared and StopShared must stay compatible with it.

const (
	// SharedFlag makes the proxy program call ServeShared.
	SharedFlag = "shared"
	// listenerFD is where the process inherits its socket.
	listenerFD = 3
	// markByte is the byte of a lock file that only a shared process locks. liveness.go uses the two before it.
	markByte = 2
	// stopSize is the size of a lock file whose proxy must stop. It is not 0, which is the size while a proxy starts.
	stopSize = 1
	// stopSignal makes the process check its lock files. Other Go programs ignore it.
	stopSignal = syscall.SIGUSR1
	// acceptPause is the delay after a failed accept, such as for a lack of file descriptors.
	acceptPause = 100 * time.Millisecond
)

// SharedRequest starts a proxy. The process responds with a JSON string when that proxy has stopped: its error, or "".
type SharedRequest struct {
	// Args are the flags of the proxy, which name LockFile too.
	Args     []string `json:"args"`
	LockFile string   `json:"lockFile"`
	LogFile  string   `json:"logFile"`
}

// RunFunc runs one proxy until ctx is canceled.
type RunFunc func(ctx context.Context, args []string, log io.Writer) error

// ServeShared runs the requested proxies. It returns when the last one has stopped, or ctx is canceled.
func ServeShared(ctx context.Context, run RunFunc) error {
	socket := os.NewFile(listenerFD, "socket")
	l, err := net.FileListener(socket)
	if err != nil {
		return fmt.Errorf("--%s requires a socket from the process provider: %w", SharedFlag, err)
	}
	_ = socket.Close() // The listener has its own descriptor.
	s := &server{run: run, listener: l}
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	var proxies sync.WaitGroup
	defer proxies.Wait()
	for {
		conn, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			time.Sleep(acceptPause)
			continue
		}
		if !s.count(1) {
			return conn.Close()
		}
		proxies.Go(func() {
			defer s.count(-1)
			s.handle(ctx, conn)
		})
	}
}

// IsShared reports whether a shared process runs the proxy of a lock file. Such a process must not be killed.
func IsShared(lockFile string) (bool, error) {
	f, err := os.Open(lockFile) // #nosec G304 -- a path of the state directory
	if err != nil {
		return false, fmt.Errorf("open lock file: %w", err)
	}
	defer func() { _ = f.Close() }()
	lock := mark()
	if err := unix.FcntlFlock(f.Fd(), unix.F_GETLK, lock); err != nil {
		return false, fmt.Errorf("query the lock on %s: %w", lockFile, err)
	}
	return lock.Type != unix.F_UNLCK, nil
}

// StopShared tells a shared process to stop one proxy. A proxy that is still starting can miss that, so repeat the call
// until the lock file is released.
func StopShared(process *os.Process, lockFile string) error {
	if err := os.Truncate(lockFile, stopSize); err != nil {
		return err
	}
	return process.Signal(stopSignal)
}

func mark() *unix.Flock_t {
	return &unix.Flock_t{Type: unix.F_WRLCK, Whence: io.SeekStart, Start: markByte, Len: 1}
}

type server struct {
	run      RunFunc
	listener net.Listener
	// running holds the names of the lock files, which are random.
	running sync.Map

	mu       sync.Mutex
	requests int
	closed   bool
}

// count tracks the requests in progress, and closes the listener after the last. It returns false from then on.
func (s *server) count(change int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.requests += change; s.requests == 0 {
		s.closed = true
		_ = s.listener.Close()
	}
	return !s.closed
}

func (s *server) handle(ctx context.Context, conn net.Conn) {
	defer func() { _ = conn.Close() }()
	var req SharedRequest
	err := json.NewDecoder(conn).Decode(&req)
	if err == nil {
		err = s.runProxy(ctx, req)
	}
	result := ""
	if err != nil {
		result = err.Error()
	}
	_ = json.NewEncoder(conn).Encode(result) // The caller disconnects once the proxy listens.
}

func (s *server) runProxy(ctx context.Context, req SharedRequest) error {
	// A process's record locks do not exclude each other, and closing any descriptor of a file releases them all.
	// So a repeated request must not even open the file.
	name := filepath.Base(req.LockFile)
	if _, repeated := s.running.LoadOrStore(name, true); repeated {
		return errors.New("the proxy is already running")
	}
	defer s.running.Delete(name)
	lockFile, err := os.OpenFile(req.LockFile, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { _ = lockFile.Close() }()
	if err := unix.FcntlFlock(lockFile.Fd(), unix.F_SETLK, mark()); err != nil {
		return fmt.Errorf("lock %s: %w", req.LockFile, err)
	}
	log, err := os.OpenFile(req.LogFile, os.O_WRONLY|os.O_CREATE|os.O_TRUNC|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()

	ctx, stop := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer stop()
	watching.Go(func() {
		awaitStop(ctx, lockFile)
		stop()
	})
	return s.run(ctx, req.Args, log)
}

// awaitStop returns when StopShared has truncated the lock file, or ctx is canceled.
func awaitStop(ctx context.Context, lockFile *os.File) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, stopSignal)
	defer signal.Stop(signals)
	for {
		select {
		case <-ctx.Done():
			return
		case <-signals:
		}
		if info, err := lockFile.Stat(); err == nil && info.Size() == stopSize {
			return
		}
	}
}
