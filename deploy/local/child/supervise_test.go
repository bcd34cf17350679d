package child_test

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// awaitStatus waits until the only child of g satisfies want.
func awaitStatus(t *testing.T, g *child.Group, what string, want func(child.Status) bool) {
	t.Helper()
	eventually.Sees(t, what, settleTimeout, func() (bool, string) {
		s := g.Statuses()[0]
		return want(s), fmt.Sprintf("%+v", s)
	})
}

func supervised(t *testing.T, dir string) *child.Group {
	t.Helper()
	g := newGroup(t, dir)
	g.Supervise(slog.New(slog.DiscardHandler))
	return g
}

func TestSupervisedChildIsRestarted(t *testing.T) {
	t.Parallel()
	g := supervised(t, t.TempDir())
	p := start(t, g, shell("server", "exec sleep 1000"))
	if err := syscall.Kill(p.PID(), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	awaitStatus(t, g, "the child runs again", func(s child.Status) bool { return s.Up && s.Restarts == 1 && s.LastExit == "signal: killed" })
	if err := g.Err(); err != nil {
		t.Errorf("the group failed: %v", err)
	}
}

func TestChildIsRestartedAtItsMaximumAge(t *testing.T) {
	t.Parallel()
	g, spec := newGroup(t, t.TempDir()), shell("server", "exec sleep 1000")
	spec.MaxAge = time.Second
	start(t, g, spec)
	awaitStatus(t, g, "the child runs again", func(s child.Status) bool { return s.Up && strings.Contains(s.LastExit, "maximum age") })
}

func TestCrashLoopBacksOffAndIsDown(t *testing.T) {
	t.Parallel()
	g := supervised(t, t.TempDir())
	began := time.Now()
	start(t, g, shell("server", "exit 3"))
	awaitStatus(t, g, "the child is down", func(s child.Status) bool { return !s.Up && s.Restarts >= 4 && s.LastExit == "exit status 3" })
	if elapsed, least := time.Since(began), (250+500+1000)*time.Millisecond; elapsed < least {
		t.Errorf("three restarts took %s, want at least %s", elapsed, least)
	}
	if err := g.Stop(t.Context()); err != nil {
		t.Errorf("Stop during a backoff: %v", err)
	}
}

func TestReplacedExecutableIsNotRestarted(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	program := filepath.Join(dir, "server")
	if err := os.Symlink("/bin/sleep", program); err != nil {
		t.Fatal(err)
	}
	g := supervised(t, dir)
	p := start(t, g, child.Spec{Name: "server", Command: []string{program, "1000"}})
	if err := os.Remove(program); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("/bin/sh", program); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(p.PID(), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	<-g.Done()
	if err := g.Err(); !strings.Contains(err.Error(), "the executable of server was replaced") {
		t.Errorf("error = %v", err)
	}
}

func TestDamagedDataIsRepairedEvenAtStartup(t *testing.T) {
	t.Parallel()
	for name, then := range map[string]string{"the child exits": "exit 1", "the child keeps running": "exec sleep 1000"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			repaired := filepath.Join(dir, "repaired")
			spec := shell("server", fmt.Sprintf("[ -e '%s' ] && exec sleep 1000; echo malformed; %s", repaired, then))
			spec.Damage = regexp.MustCompile("malformed")
			spec.Repair = func() (string, error) { return "set aside", os.WriteFile(repaired, nil, 0o600) }
			g := newGroup(t, dir)
			start(t, g, spec)
			awaitStatus(t, g, "the child runs again", func(s child.Status) bool { return s.Up && s.Restarts == 1 && s.LastExit == "set aside" })
		})
	}
}

func TestResetRepairsAndRestarts(t *testing.T) {
	t.Parallel()
	g := newGroup(t, t.TempDir())
	start(t, g, shell("server", "exec sleep 1000"))
	if err := g.Reset("server", func() (string, error) { return "emptied", nil }); err != nil {
		t.Fatal(err)
	}
	awaitStatus(t, g, "the child runs again", func(s child.Status) bool { return s.Up && s.Restarts == 1 && s.LastExit == "emptied" })
}

func TestLogIsBounded(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	start(t, newGroup(t, dir), shell("server", "head -c 20000000 /dev/zero; echo last; exec sleep 1000"))
	log := filepath.Join(dir, "log", "server.log")
	eventually.Sees(t, "the log is rotated", settleTimeout, func() (bool, string) {
		current, _ := os.ReadFile(log)
		previous, _ := os.ReadFile(log + ".1")
		retained := strings.HasSuffix(string(previous)+string(current), "last\n")
		return retained && len(current) < 8<<20 && len(previous) <= 8<<20, fmt.Sprint(len(current), len(previous))
	})
}

func TestRecordTornByAPowerFailureDoesNotStopTheStart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	g := newGroup(t, dir)
	if err := os.WriteFile(filepath.Join(dir, "run", "etcd.json"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := g.EndLeftovers(t.Context()); err != nil {
		t.Error(err)
	}
}
