package isolate

import (
	"bytes"
	"context"
	"encoding/gob"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"

	"example.com/fairlead/internal/pkg/fetch"
)

// exitTimeout is how long to wait for a child to exit after one of its pipes has closed.
const exitTimeout = 2 * time.Second

// Process is a running child.
type Process struct {
	// Waiting is set by a task while the child waits for it.
	Waiting atomic.Bool

	cmd    *exec.Cmd
	stdin  *os.File
	stdout *os.File
	stderr prefixBuffer
	// done is closed when the process has exited.
	done chan struct{}

	// encoder and decoder carry the frames of jobs.
	encoder *gob.Encoder
	decoder *gob.Decoder
	// abort stops the current attempt.
	abort context.CancelCauseFunc
	// heapLimit and ceiling are sent with the request of the current attempt.
	heapLimit, ceiling int64

	lowered bool // its CPU priority
	renders int
	expiry  *time.Timer // stops the process if it is idle by then
}

// start starts a child process. Its expiry timer calls expire.
func start(command []string, expire func(*Process)) (*Process, error) {
	p := &Process{cmd: exec.Command(command[0], command[1:]...), done: make(chan struct{})} // #nosec G204 -- the command is Pool.Command
	in, stdin, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("start a renderer: %w", err)
	}
	stdout, out, err := os.Pipe()
	if err != nil {
		_, _ = in.Close(), stdin.Close()
		return nil, fmt.Errorf("start a renderer: %w", err)
	}

	p.stdin = stdin
	p.stdout = stdout
	p.expiry = time.AfterFunc(defaultIdle, func() { expire(p) })
	p.encoder = gob.NewEncoder(stdin)
	p.decoder = gob.NewDecoder(stdout)
	p.cmd.Stdin, p.cmd.Stdout, p.cmd.Stderr = in, out, &p.stderr
	// Replace the environment, because a chart must not see this process's variables. GOTRACEBACK=none makes a
	// crash print only its cause.
	p.cmd.Env = []string{"GOTRACEBACK=none"}
	// The attributes give the child its own process group, which shields it from Ctrl-C in the terminal.
	p.cmd.SysProcAttr = attributes()
	started := make(chan error)
	go p.run(started)
	err = <-started
	_, _ = in.Close(), out.Close() // the child has its own copies
	if err != nil {
		_, _ = stdin.Close(), stdout.Close()
		return nil, fmt.Errorf("start a renderer: %w", err)
	}

	// A machine can run out of memory before a child reaches its limit. The kernel should then kill the child, and not
	// the process that serves everyone. This does not help at the limit of a pod's container on cgroup v2, where
	// the kernel kills every process. The file exists only on Linux.
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", p.cmd.Process.Pid), []byte("1000"), 0)

	return p, nil
}

// run starts the child and waits for it, locked to one OS thread. The thread must outlive the child. On Linux, the
// child's attributes set Pdeathsig, which kills the child as soon as the thread that started it exits, even if this
// process keeps running.
func (p *Process) run(started chan<- error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err := p.cmd.Start()
	started <- err
	if err != nil {
		return
	}

	shared.locked(func() { shared.children[p] = 0 })
	_ = p.cmd.Wait() // ProcessState holds the exit status
	shared.locked(func() { delete(shared.children, p) })
	close(p.done)
}

// running reports whether the process still exists. It asks the kernel, because done is closed only some time
// after the process has been reaped.
func (p *Process) running() bool { return p.cmd.Process.Signal(syscall.Signal(0)) == nil }

// awaitExit reports whether the process exits within exitTimeout. The wait is needed because a child's pipes
// close before it has exited.
func (p *Process) awaitExit() bool {
	select {
	case <-p.done:
		return true
	case <-time.After(exitTimeout):
		return false
	}
}

// pauseFor stops the process while work runs. A signal fails only if the process has exited.
func (p *Process) pauseFor(work func()) {
	_ = p.cmd.Process.Signal(syscall.SIGSTOP)

	work()

	_ = p.cmd.Process.Signal(syscall.SIGCONT)
}

// kill sends SIGKILL without waiting. A child starts no processes, so its group needs no signal.
func (p *Process) kill() { _ = p.cmd.Process.Kill() }

// stop kills the process, waits for it to exit, and closes its pipes.
func (p *Process) stop() {
	p.kill()
	<-p.done
	p.expiry.Stop()
	_, _ = p.stdin.Close(), p.stdout.Close()

	// Their buffers have the size of the largest frame, and the runtime releases a stopped timer only later.
	p.encoder = nil
	p.decoder = nil
}

// exitError returns the reason why the process exited on its own.
func (p *Process) exitError() error {
	if p.stderr.has("stack exceeds") {
		return fetch.Permanent("%w", ErrRecursion)
	}
	return fmt.Errorf("%w (%s)", ErrEnded, p.cmd.ProcessState)
}

// prefixBuffer retains the first maxPrefix bytes written to it. Its content is never displayed, because it may
// contain secrets.
type prefixBuffer struct{ data bytes.Buffer }

const maxPrefix = 4 << 10

func (b *prefixBuffer) Write(data []byte) (int, error) {
	b.data.Write(data[:min(len(data), maxPrefix-b.data.Len())])
	return len(data), nil
}

func (b *prefixBuffer) has(text string) bool { return bytes.Contains(b.data.Bytes(), []byte(text)) }
