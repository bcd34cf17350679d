package child

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	// defaultGrace is how long a child may take to exit after SIGTERM.
	defaultGrace = 20 * time.Second
	// failedGrace is the grace period after another child has failed. It is short because some servers then
	// hang: kube-apiserver does not exit while etcd is down.
	failedGrace = 2 * time.Second
)

// Spec describes a child process.
type Spec struct {
	// Name must be unique in the group. The log file is named after it.
	Name string
	// Command is the program and its arguments.
	Command []string
	// Env is added to the inherited environment, which excludes OTEL_* and TEMPORAL_*.
	Env []string
	// Grace is how long the child may take to exit after SIGTERM; default 20 s.
	Grace time.Duration
	// KeepsNothing marks a child that loses no data when it is killed. Having to kill such a child after Grace is
	// not an error. If the parent process dies, the child receives SIGKILL instead of SIGTERM.
	KeepsNothing bool
	// MaxAge, if set, makes the group kill the child and start it again when the wall clock is that far past its
	// start, or has been set back to before its start. The group need not be supervised.
	MaxAge time.Duration
	// Damage, if set, matches the output with which the child reports that its data is damaged. The group then
	// kills the child, calls Repair and starts the child again, even if the group is not supervised.
	Damage *regexp.Regexp
	// Repair returns a description of what it did. An error fails the group.
	Repair func() (string, error)
	// Check, if set, returns an error unless the child answers a request. A supervised group calls it periodically,
	// and restarts a child that keeps failing it. It must not fail merely because another child is down.
	Check func(context.Context) error
	// CheckEvery is the interval and the timeout of Check; default 10 s.
	CheckEvery time.Duration
}

func (s Spec) damaged(logFile string) bool {
	return s.Damage != nil && s.Damage.Match(readEnd(logFile, tailBytes))
}

func (s Spec) expired(started time.Time) bool {
	age := time.Since(started.Round(0)) // Round drops the monotonic reading
	return s.MaxAge > 0 && (age > s.MaxAge || age < -time.Minute)
}

// Process is a started child.
type Process struct {
	name       string
	logFile    string
	recordFile string
	grace      time.Duration
	safeToKill bool // see Spec.KeepsNothing
	pid        int
	started    time.Time
	program    string
	executable os.FileInfo // of program, when the child started
	done       chan struct{}
	waitErr    error // valid once done is closed
}

func (g *Group) launch(spec Spec) (*Process, error) {
	p := &Process{
		name:       spec.Name,
		logFile:    filepath.Join(g.logDir, spec.Name+".log"),
		recordFile: filepath.Join(g.runDir, spec.Name+recordSuffix),
		grace:      spec.Grace,
		safeToKill: spec.KeepsNothing,
		done:       make(chan struct{}),
	}
	if p.grace == 0 {
		p.grace = defaultGrace
	}
	log, err := openLog(p.logFile)
	if err != nil {
		return nil, err
	}
	defer func() { _ = log.Close() }() // the child has its own descriptor

	cmd := exec.Command(spec.Command[0], spec.Command[1:]...) // #nosec G204 -- running given programs is this package's purpose
	cmd.Env = append(inheritedEnv(), spec.Env...)
	cmd.Stdout, cmd.Stderr = log, log

	cmd.SysProcAttr = Attributes(syscall.SIGTERM)
	if p.safeToKill {
		cmd.SysProcAttr = Attributes(syscall.SIGKILL)
	}

	p.started, p.program = time.Now(), cmd.Path
	p.executable, _ = os.Stat(p.program) // if this fails, so does the start
	started := make(chan error)
	go p.run(cmd, started)
	if err := <-started; err != nil {
		return nil, fmt.Errorf("start %s: %w", spec.Name, err)
	}
	if err := writeRecord(p.recordFile, p.pid); err != nil {
		return nil, errors.Join(err, p.kill())
	}
	return p, nil
}

// inheritedEnv omits variables that are meant for Fairlead but that the servers also read.
// Temporal, for example, refuses to start with OTEL_TRACES_EXPORTER=console.
func inheritedEnv() []string {
	return slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return strings.HasPrefix(variable, "OTEL_") || strings.HasPrefix(variable, "TEMPORAL_")
	})
}

// run starts cmd and waits for it on one OS thread, which must live as long as the child. Linux sends the child
// its parent-death signal (Pdeathsig) when the thread that forked it exits, even if the parent process lives on.
func (p *Process) run(cmd *exec.Cmd, started chan<- error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := cmd.Start(); err != nil {
		started <- err
		return
	}
	p.pid = cmd.Process.Pid
	started <- nil
	p.waitErr = cmd.Wait()
	close(p.done)
}

// PID returns the child's process ID.
func (p *Process) PID() int { return p.pid }

// Done returns a channel that is closed when the child has exited.
func (p *Process) Done() <-chan struct{} { return p.done }

// Exit returns the child's exit status and last log lines. Call it only after Done is closed.
func (p *Process) Exit() *ExitError {
	return &ExitError{Name: p.name, LogFile: p.logFile, Cause: p.waitErr, Tail: tail(p.logFile)}
}

func (p *Process) running() bool {
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

// replaced reports whether the child's executable has changed since the child started.
func (p *Process) replaced() bool {
	now, err := os.Stat(p.program)
	return err == nil && p.executable != nil && (now.Size() != p.executable.Size() || !now.ModTime().Equal(p.executable.ModTime()))
}

// errKilled reports a child that did not exit after SIGTERM.
var errKilled = errors.New("the process ignored SIGTERM and was killed")

// stop sends SIGTERM to the child, and kills it after grace or when ctx is done. It waits for the child to
// exit.
func (p *Process) stop(ctx context.Context, grace time.Duration) error {
	if !p.running() {
		return nil
	}
	if err := signalGroup(p.pid, syscall.SIGTERM); err != nil {
		return fmt.Errorf("stop %s: %w", p.name, err)
	}
	timer := time.NewTimer(grace)
	defer timer.Stop()
	select {
	case <-p.done:
		return nil
	case <-timer.C:
	case <-ctx.Done():
	}
	if err := p.kill(); err != nil || p.safeToKill {
		return err
	}
	return fmt.Errorf("stop %s (log %s): %w", p.name, p.logFile, errKilled)
}

func (p *Process) kill() error {
	if err := signalGroup(p.pid, syscall.SIGKILL); err != nil {
		return fmt.Errorf("kill %s: %w", p.name, err)
	}
	<-p.done
	return nil
}

// signalGroup sends a signal to a process group. It ignores a group that no longer exists.
func signalGroup(pid int, signal syscall.Signal) error {
	if err := syscall.Kill(-pid, signal); err != nil && !errors.Is(err, syscall.ESRCH) {
		return fmt.Errorf("signal process group %d: %w", pid, err)
	}
	return nil
}
