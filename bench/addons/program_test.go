package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/fairlead/bench/internal/dice"
	"example.com/fairlead/internal/pkg/eventually"
)

func newProgram(t *testing.T, script string) *program {
	t.Helper()
	return &program{
		name: "it", command: []string{"/bin/sh", "-c", script}, log: filepath.Join(t.TempDir(), "log"), pauses: dice.New(1, "pauses"),
		onExit: func(err error) { t.Errorf("unexpected exit: %v", err) },
	}
}

func TestAProgramThatWasKilledIsStartedAgain(t *testing.T) {
	ctx, end := context.WithCancel(t.Context())
	p := newProgram(t, "echo begins; exec tail -f /dev/null")
	p.start(ctx)
	starts := func(n int) func() bool {
		return func() bool {
			data, err := os.ReadFile(p.log)
			return err == nil && strings.Count(string(data), "begins") == n
		}
	}
	eventually.Until(t, "it runs", starts(1))
	p.kill()
	eventually.Until(t, "it runs again", starts(2))
	end()
	p.wait()
}

func TestUnexpectedExitIsReported(t *testing.T) {
	exited := make(chan error, 1)
	p := newProgram(t, "exit 3")
	p.onExit = func(err error) { exited <- err }
	p.start(t.Context())
	p.wait()
	if err := <-exited; !strings.Contains(err.Error(), "exit status 3") {
		t.Errorf("exit error is %v", err)
	}
}
