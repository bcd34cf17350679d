package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"time"

	"example.com/fairlead/bench/internal/harness"
)

// program is a role (worker or starter) that runs in a child process, and is restarted whenever it exits.
type program struct {
	harness.Program

	crashes atomic.Int64 // exits caused by an injected crash
	done    chan struct{}
}

// startProgram runs a role until ctx is done.
func startProgram(ctx context.Context, dir, name, role string, s roleSettings) (*program, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find the program that runs %s: %w", name, err)
	}
	data, err := json.Marshal(s)
	if err != nil {
		return nil, fmt.Errorf("write the settings of %s: %w", name, err)
	}
	settings := filepath.Join(dir, name+".json")
	if err := os.WriteFile(settings, data, 0o600); err != nil {
		return nil, fmt.Errorf("write the settings of %s: %w", name, err)
	}
	p := &program{done: make(chan struct{})}
	p.Program = harness.Program{Name: name, Command: []string{self, role, settings}, Log: filepath.Join(dir, name+".log"), OnExit: p.exited}
	pauses := harness.NewDice(s.Seed, "pauses", name)
	go func() {
		defer close(p.done)
		p.Supervise(ctx, func() time.Duration { return pauses.Between(50*time.Millisecond, 2*time.Second) })
	}()
	return p, nil
}

func (p *program) exited(err error) {
	exit, started := errors.AsType[*exec.ExitError](err)
	if !started {
		slog.Error("cannot start the "+p.Name, "error", err)
	} else if exit.ExitCode() == exitCrashed {
		p.crashes.Add(1)
	}
}
