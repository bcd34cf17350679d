package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"
)

// replica is one `fairlead api` process.
type replica struct {
	name string
	url  string
	// link is the number of the replica's network namespace, or 0 for the host's.
	link    int
	command []string
	log     string
	// onExit is called if the process exits without being killed.
	onExit func(error)

	mu      sync.Mutex
	process *os.Process // nil before start and after kill
	done    chan struct{}
	killed  bool
}

// start starts the process, which must not be running.
func (r *replica) start() error {
	log, err := os.OpenFile(r.log, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return fmt.Errorf("open the log of %s: %w", r.name, err)
	}
	cmd := exec.Command(r.command[0], r.command[1:]...) // #nosec G204 -- the fairlead binary under test
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	started, done := make(chan error), make(chan struct{})
	go func() {
		defer close(done)
		defer func() { _ = log.Close() }()
		r.run(cmd, started)
	}()
	if err := <-started; err != nil {
		return fmt.Errorf("start %s: %w", r.name, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.process, r.done, r.killed = cmd.Process, done, false
	return nil
}

// run starts cmd and stays on the same OS thread until cmd exits. Linux sends Pdeathsig when the thread that
// started the process exits, so that thread must outlive the process.
func (r *replica) run(cmd *exec.Cmd, started chan<- error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := cmd.Start(); err != nil {
		started <- err
		return
	}
	started <- nil
	err := cmd.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.killed {
		r.onExit(fmt.Errorf("%s exited unexpectedly: %w (log: %s)", r.name, errors.Join(err, errors.New(cmd.ProcessState.String())), filepath.Base(r.log)))
	}
}

// signal sends a signal to the process. It does nothing before start or after kill.
func (r *replica) signal(s syscall.Signal) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.process == nil {
		return nil
	}
	if err := r.process.Signal(s); err != nil {
		return fmt.Errorf("%s %s: %w", s, r.name, err)
	}
	return nil
}

// pause sends SIGSTOP and waits until all threads have stopped.
func (r *replica) pause(ctx context.Context) error {
	if err := r.signal(syscall.SIGSTOP); err != nil {
		return err
	}
	for {
		stopped, err := r.stopped()
		if stopped || err != nil {
			return err
		}
		if err := sleep(ctx, time.Millisecond); err != nil {
			return err
		}
	}
}

func (r *replica) stopped() (bool, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.process == nil {
		return false, fmt.Errorf("pause %s: the process is not running", r.name)
	}
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", r.process.Pid))
	if err != nil {
		return false, fmt.Errorf("find the threads of %s: %w", r.name, err)
	}
	for _, file := range threads {
		stat, err := os.ReadFile(file) // #nosec G304 -- a /proc file
		if err != nil {
			return false, fmt.Errorf("read the thread state of %s: %w", r.name, err)
		}
		// The line reads "PID (command) STATE ...", and state T means stopped. Search for the last ")", because
		// the command name may itself contain one.
		if _, state, _ := strings.Cut(string(stat[bytes.LastIndexByte(stat, ')'):]), " "); !strings.HasPrefix(state, "T") {
			return false, nil
		}
	}
	return true, nil
}

// kill sends SIGKILL to the process and waits for it to exit.
func (r *replica) kill(ctx context.Context) error {
	r.mu.Lock()
	process, done := r.process, r.done
	r.process, r.killed = nil, true
	r.mu.Unlock()
	if process == nil {
		return nil
	}
	if err := process.Kill(); err != nil {
		return fmt.Errorf("kill %s: %w", r.name, err)
	}
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
