package forward_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"example.com/fairlead/activities/provider/process/forward"
)

// lockFileEnv makes this test binary run holdLock on the named file.
const lockFileEnv = "LIFE_TEST_FILE"

func TestMain(m *testing.M) {
	if path := os.Getenv(lockFileEnv); path != "" {
		os.Exit(holdLock(path))
	}
	os.Exit(m.Run())
}

// holdLock locks path, and then advances one state per line of input. It prints each state.
func holdLock(path string) int {
	l, err := forward.LockLiveness(path)
	if err != nil {
		printLine(err.Error())
		return 3
	}
	defer func() { _ = l.End() }()
	printLine("alive")
	in := bufio.NewScanner(os.Stdin)
	in.Scan()
	if err := l.Listening(); err != nil {
		printLine(err.Error())
		return 4
	}
	printLine("listening")
	in.Scan()
	return 0
}

func printLine(line string) { _, _ = fmt.Fprintln(os.Stdout, line) } // The parent fails if a line is missing.

// process is a subprocess that runs holdLock.
type process struct {
	*exec.Cmd
	in  io.Writer
	out *bufio.Scanner
}

func startHolder(t *testing.T, path string) *process {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), lockFileEnv+"="+path)
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	return &process{cmd, in, bufio.NewScanner(out)}
}

func (p *process) readLine(t *testing.T) string {
	t.Helper()
	if !p.out.Scan() {
		t.Fatalf("the process ended: %v", p.out.Err())
	}
	return p.out.Text()
}

func lockFile(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "life")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func readSigns(t *testing.T, path string) forward.Liveness {
	t.Helper()

	s, err := forward.ReadLiveness(path)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestLookReportsProcessState(t *testing.T) {
	path := lockFile(t)
	if s := readSigns(t, path); s != (forward.Liveness{}) {
		t.Errorf("before any process: signs = %+v", s)
	}
	p := startHolder(t, path)
	p.readLine(t)

	boot, err := forward.BootID()
	if err != nil {
		t.Fatal(err)
	}
	s := readSigns(t, path)
	if s.PID != p.Process.Pid || s.Listening || s.BootID != boot || s.Started.IsZero() {
		t.Errorf("starting process: signs = %+v", s)
	}
	if _, err := fmt.Fprintln(p.in); err != nil {
		t.Fatal(err)
	}
	p.readLine(t)
	if s := readSigns(t, path); s.PID != p.Process.Pid || !s.Listening {
		t.Errorf("listening process: signs = %+v", s)
	}
	if err := p.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_, _ = p.Process.Wait()
	if s := readSigns(t, path); s.PID != 0 || s.Listening || s.BootID != boot {
		t.Errorf("killed process: signs = %+v", s)
	}
}

func TestOnlyOneProcessHoldsTheLock(t *testing.T) {
	path := lockFile(t)
	first := startHolder(t, path)
	first.readLine(t)

	if got := startHolder(t, path).readLine(t); got == "alive" {
		t.Error("two processes hold the lock")
	}

	if _, err := forward.SeizeLiveness(path); !errors.Is(err, forward.ErrAlive) {
		t.Errorf("seizing the file of a living process gave %v", err)
	}
}

func TestBeginFailsOnASeizedFile(t *testing.T) {
	path := lockFile(t)

	release, err := forward.SeizeLiveness(path)
	if err != nil {
		t.Fatal(err)
	}

	if s := readSigns(t, path); s.PID != 0 { // ReadLiveness must not release the lock either.
		t.Errorf("a seized file shows process %d", s.PID)
	}

	if got := startHolder(t, path).readLine(t); got == "alive" {
		t.Error("a process locked a seized file")
	}
	if err := release(); err != nil {
		t.Fatal(err)
	}

	if got := startHolder(t, path).readLine(t); got != "alive" {
		t.Errorf("after the release a process says %q", got)
	}
}

func TestMissingLockFileIsAnError(t *testing.T) {
	path := lockFile(t)
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}

	if got := startHolder(t, path).readLine(t); got == "alive" {
		t.Error("a process started without a lock file")
	}

	if _, err := forward.ReadLiveness(path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Look on a missing file returned %v", err)
	}
}
