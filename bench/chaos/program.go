package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"time"

	"example.com/fairlead/bench/internal/dice"
)

// program supervises one child process. Like Kubernetes, it restarts the process whenever it exits.
type program struct {
	role     string
	settings string // file path
	log      string // file path
	// pauses is the random source for the delay before each restart.
	pauses *dice.Dice

	mu      sync.Mutex
	process *os.Process // nil when not running
	starts  int
	crashes int // exits caused by an injected crash
	done    chan struct{}
}

// startProgram runs a role (worker or starter) in a child process until ctx is done.
func startProgram(ctx context.Context, dir, name, role string, s roleSettings) (*program, error) {
	p := &program{
		role:     role,
		settings: filepath.Join(dir, name+".json"),
		log:      filepath.Join(dir, name+".log"),
		pauses:   dice.New(s.Seed, "pauses", name),
		done:     make(chan struct{}),
	}
	data, err := json.Marshal(s)
	if err != nil {
		return nil, fmt.Errorf("write the settings of %s: %w", name, err)
	}
	if err := os.WriteFile(p.settings, data, 0o600); err != nil {
		return nil, fmt.Errorf("write the settings of %s: %w", name, err)
	}
	go p.supervise(ctx)
	return p, nil
}

func (p *program) supervise(ctx context.Context) {
	defer close(p.done)
	// p.run sets Pdeathsig, which kills the child as soon as the thread that started it exits. Lock this goroutine
	// to its thread, so that the thread lives as long as the child.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	for ctx.Err() == nil {
		p.run(ctx)
		if sleep(ctx, p.pauses.Between(50*time.Millisecond, 2*time.Second)) != nil {
			return
		}
	}
}

// run runs the child once.
func (p *program) run(ctx context.Context) {
	self, err := os.Executable()
	if err != nil {
		slog.Error("cannot start the "+p.role, "error", err)
		return
	}
	log, err := os.OpenFile(p.log, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		slog.Error("cannot start the "+p.role, "error", err)
		return
	}
	defer func() { _ = log.Close() }()                        // the child has its own descriptor
	cmd := exec.CommandContext(ctx, self, p.role, p.settings) // #nosec G204 -- this executable
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		_, _ = fmt.Fprintln(log, "start:", err)
		return
	}
	p.mu.Lock()
	p.process = cmd.Process
	p.starts++
	p.mu.Unlock()
	_ = cmd.Wait() // the child is restarted whatever its exit status
	p.mu.Lock()
	defer p.mu.Unlock()
	p.process = nil
	if cmd.ProcessState.ExitCode() == exitCrashed {
		p.crashes++
	}
}

// kill sends SIGKILL to the child.
func (p *program) kill() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.process != nil {
		_ = p.process.Kill() // it may have exited already
	}
}

// counts returns the numbers of starts and of injected crashes.
func (p *program) counts() (starts, crashes int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.starts, p.crashes
}
