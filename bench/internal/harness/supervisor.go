package harness

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"time"

	"example.com/fairlead/deploy/local/child"
)

// This file runs the processes that the chaos tests kill, pause and restart.

// Program is a command that runs as at most one process at a time. Its methods are safe for concurrent use.
type Program struct {
	Name    string
	Command []string
	// Log is the file to which the output is appended.
	Log string
	// OnExit is called if the process exits without Kill, with an error that wraps an *exec.ExitError. It is also
	// called if Supervise cannot start the process.
	OnExit func(error)

	mu      sync.Mutex
	process *os.Process // nil unless running and not killed
	exited  chan struct{}
	starts  int
}

// Supervise runs the program until ctx is done, and then kills it. Like Kubernetes, it restarts the program
// whenever it exits, each time after a delay that it gets from pause.
func (p *Program) Supervise(ctx context.Context, pause func() time.Duration) {
	defer p.Kill()
	for ctx.Err() == nil {
		exited, err := p.start()
		if err != nil {
			p.OnExit(err)
		}
		select {
		case <-ctx.Done():
		case <-exited:
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause()):
		}
	}
}

// Start runs the program once. It must not be running.
func (p *Program) Start() error {
	_, err := p.start()
	return err
}

// start returns a channel that is closed once the process has exited or has failed to start.
func (p *Program) start() (<-chan struct{}, error) {
	started, exited := make(chan error), make(chan struct{})
	go func() {
		defer close(exited)
		// Linux sends Pdeathsig when the thread that started the process exits, so that thread must outlive it.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		cmd, err := p.spawn(exited)
		started <- err
		if err == nil {
			p.wait(cmd)
		}
	}()
	return exited, <-started
}

func (p *Program) spawn(exited chan struct{}) (*exec.Cmd, error) {
	log, err := os.OpenFile(p.Log, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open the log of %s: %w", p.Name, err)
	}
	defer func() { _ = log.Close() }()                  // the child has its own descriptor
	cmd := exec.Command(p.Command[0], p.Command[1:]...) // #nosec G204 -- the program under test
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = child.Attributes(syscall.SIGKILL)
	// The lock covers the start, so that Kill cannot miss a process that already runs.
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", p.Name, err)
	}
	p.process, p.exited = cmd.Process, exited
	p.starts++
	return cmd, nil
}

func (p *Program) wait(cmd *exec.Cmd) {
	_ = cmd.Wait() // ProcessState has the result, and even status 0 is unexpected
	p.mu.Lock()
	killed := p.process == nil
	p.process = nil
	p.mu.Unlock()
	if !killed {
		p.OnExit(fmt.Errorf("%s exited unexpectedly: %w (log: %s)", p.Name, &exec.ExitError{ProcessState: cmd.ProcessState}, filepath.Base(p.Log)))
	}
}

// Starts returns how often the program has been started.
func (p *Program) Starts() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.starts
}

// Kill sends SIGKILL to the process, if there is one, and waits for it to exit.
func (p *Program) Kill() {
	p.mu.Lock()
	process, exited := p.process, p.exited
	p.process = nil
	p.mu.Unlock()
	if process != nil {
		_ = process.Kill() // fails only if the process has already exited
	}
	if exited != nil {
		<-exited
	}
}

// Resume continues a paused process.
func (p *Program) Resume() error {
	_, err := p.signal(syscall.SIGCONT)
	return err
}

// Pause sends SIGSTOP and waits until all threads have stopped.
func (p *Program) Pause(ctx context.Context) error {
	pid, err := p.signal(syscall.SIGSTOP)
	if err != nil {
		return err
	}
	for ctx.Err() == nil {
		if done, err := stopped(pid); done || err != nil {
			return err
		}
		time.Sleep(time.Millisecond)
	}
	return context.Cause(ctx)
}

func (p *Program) signal(s syscall.Signal) (pid int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.process == nil {
		return 0, fmt.Errorf("signal %s: it is not running", p.Name)
	}
	if err := p.process.Signal(s); err != nil {
		return 0, fmt.Errorf("signal %s: %w", p.Name, err)
	}
	return p.process.Pid, nil
}

// stopped reports whether every thread of a process has stopped.
func stopped(pid int) (bool, error) {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
	if err != nil {
		return false, fmt.Errorf("find the threads of process %d: %w", pid, err)
	}
	for _, file := range threads {
		stat, err := os.ReadFile(file) // #nosec G304 -- a /proc file
		if err != nil {
			return false, fmt.Errorf("read a thread's state: %w", err)
		}
		// The line reads "PID (command) STATE ...", and state T means stopped. Search for the last ")", because
		// the command name may itself contain one.
		if !bytes.HasPrefix(stat[bytes.LastIndexByte(stat, ')'):], []byte(") T")) {
			return false, nil
		}
	}
	return true, nil
}
