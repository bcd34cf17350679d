package harness

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func newProgram(t *testing.T, script string) *Program {
	t.Helper()
	p := &Program{
		Name: "program", Command: []string{"/bin/sh", "-c", script}, Log: filepath.Join(t.TempDir(), "log"),
		OnExit: func(err error) { t.Errorf("unexpected exit: %v", err) },
	}
	t.Cleanup(p.Kill)
	return p
}

func start(t *testing.T, p *Program) (pid int) {
	t.Helper()
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	pid, err := p.signal(0)
	if err != nil {
		t.Fatal(err)
	}
	return pid
}

func noPause() time.Duration { return 0 }

func TestKilledProgramIsGoneAndCanStartAgain(t *testing.T) {
	p := newProgram(t, "exec sleep 1000")
	first := start(t, p)
	p.Kill()
	if err := syscall.Kill(first, 0); !errors.Is(err, syscall.ESRCH) {
		t.Errorf("signal to the killed process = %v, want ESRCH", err)
	}
	start(t, p)
}

func TestSuperviseRestartsAfterEachKillAndKillsAtTheEnd(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	p := newProgram(t, "echo started; exec sleep 1000")
	var supervising sync.WaitGroup
	supervising.Go(func() { p.Supervise(ctx, noPause) })
	for n := 1; n <= 5; n++ {
		eventually.Until(t, "the program has started", func() bool {
			log, err := os.ReadFile(p.Log)
			return err == nil && strings.Count(string(log), "started") == n
		})
		if n < 5 {
			p.Kill()
		}
	}
	pid, err := p.signal(0)
	if err != nil {
		t.Fatal(err)
	}
	cancel()
	supervising.Wait()
	if err := syscall.Kill(pid, 0); !errors.Is(err, syscall.ESRCH) || p.Starts() != 5 {
		t.Errorf("signal to the last process = %v after %d starts, want ESRCH after 5", err, p.Starts())
	}
}

func TestUnexpectedExitIsReportedWithItsStatus(t *testing.T) {
	for script, want := range map[string]int{"exit 0": 0, "exit 3": 3} {
		ctx, cancel := context.WithCancelCause(t.Context())
		p := newProgram(t, script)
		p.OnExit = cancel
		p.Supervise(ctx, noPause)
		err := context.Cause(ctx)
		if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != want || !strings.Contains(err.Error(), "program exited unexpectedly") {
			t.Errorf("error = %v, want an unexpected exit with status %d", err, want)
		}
	}
}

func TestFailedStartIsReported(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	p := newProgram(t, "")
	p.Command, p.OnExit = []string{filepath.Join(t.TempDir(), "missing")}, cancel
	p.Supervise(ctx, noPause)
	if err := context.Cause(ctx); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("error = %v, want a missing file", err)
	}
}

func TestProgramIsPausedAndResumed(t *testing.T) {
	p := newProgram(t, "while :; do :; done")
	pid := start(t, p)
	if err := p.Pause(t.Context()); err != nil {
		t.Fatal(err)
	}
	if paused, err := stopped(pid); !paused || err != nil {
		t.Errorf("stopped = %t, %v, want true", paused, err)
	}
	if err := p.Resume(); err != nil {
		t.Fatal(err)
	}
	eventually.Until(t, "the process resumes", func() bool {
		paused, err := stopped(pid)
		return err == nil && !paused
	})
}
