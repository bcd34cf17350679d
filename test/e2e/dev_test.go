package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider/process"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/ports"
)

// Timeouts for starting and stopping the stack.
const (
	upTimeout   = 3 * time.Minute
	downTimeout = time.Minute
)

// stack is `fairlead dev` with a state directory and ports of its own.
type stack struct {
	t          *testing.T
	program    string
	dir        string
	kubeconfig string
	flags      []string
	http       string
	ui         string
	echo       string
	out        *output
	cmd        *exec.Cmd
	kube       client.WithWatch
	// env has further environment variables for the stack and its commands.
	env []string
	// temporalAddress and temporalNamespace are where the workflows run.
	temporalAddress, temporalNamespace string
	// exited is closed after the program has exited and err is set.
	exited chan struct{}
	err    error
}

func newStack(t *testing.T) *stack {
	t.Helper()
	free, err := ports.Reserve(6)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(free.Release)
	p := free.Ports
	s := &stack{t: t, program: program, dir: filepath.Join(t.TempDir(), "state")}
	s.kubeconfig = filepath.Join(s.dir, "kubeconfig")
	s.http, s.ui, s.echo = fmt.Sprintf("http://127.0.0.1:%d", p[5]), fmt.Sprintf("http://127.0.0.1:%d", p[3]), fmt.Sprintf("http://127.0.0.1:%d", p[4])
	s.temporalAddress, s.temporalNamespace = fmt.Sprintf("127.0.0.1:%d", p[2]), "default"
	s.flags = []string{
		"dev", "--state-dir", s.dir, "--bin-dir", localtest.Dir(t), "--http-address", strings.TrimPrefix(s.http, "http://"),
		fmt.Sprintf("--kubernetes-port=%d", p[0]), fmt.Sprintf("--etcd-port=%d", p[1]), fmt.Sprintf("--temporal-port=%d", p[2]),
		fmt.Sprintf("--temporal-ui-port=%d", p[3]), fmt.Sprintf("--echo-port=%d", p[4]),
	}
	t.Cleanup(s.cleanup)
	return s
}

// newStackOnSharedTemporal returns a stack that uses a namespace of the package's Temporal server, which is cheaper
// than starting one.
func newStackOnSharedTemporal(t *testing.T) *stack {
	t.Helper()
	// The namespace comes first, so that the stack has stopped when the cleanup deletes its Schedules.
	address, namespace := localtest.Temporal(t)
	s := newStack(t)
	s.temporalAddress, s.temporalNamespace = address, namespace
	s.flags = append(s.flags, "--temporal-address", address, "--temporal-namespace", namespace)
	return s
}

// step runs a scenario as a subtest. A failure ends the test, because the later scenarios use the same stack.
func (s *stack) step(name string, scenario func()) {
	parent := s.t
	passed := parent.Run(name, func(t *testing.T) {
		s.t = t
		scenario()
	})
	s.t = parent

	if !passed {
		parent.FailNow()
	}
}

// start runs the stack and waits for its banner.
func (s *stack) start() {
	s.t.Helper()
	s.out, s.kube = &output{ready: make(chan struct{})}, nil
	s.cmd = exec.Command(s.program, s.flags...) // #nosec G204 -- the program under test
	s.cmd.Env = append(os.Environ(), s.env...)
	s.cmd.Stdout, s.cmd.Stderr = s.out, s.out
	s.cmd.WaitDelay = time.Second // a surviving child must not keep the pipe open
	if err := s.cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	exited := make(chan struct{})
	s.exited = exited
	go func() {
		s.err = s.cmd.Wait()
		close(exited)
	}()
	select {
	case <-s.out.ready:
	case <-s.exited:
		s.t.Fatalf("fairlead dev exited: %v\n%s", s.err, s.out)
	case <-time.After(upTimeout):
		s.t.Fatalf("fairlead dev is not ready after %s\n%s", upTimeout, s.out)
	}
}

func (s *stack) kill() {
	s.t.Helper()
	if err := s.cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		s.t.Fatal(err)
	}
	<-s.exited
}

// stop shuts the stack down as Ctrl-C does.
func (s *stack) stop() {
	s.t.Helper()
	if err := s.cmd.Process.Signal(syscall.SIGINT); err != nil && !errors.Is(err, os.ErrProcessDone) {
		s.t.Error(err)
	}
	select {
	case <-s.exited:
		if s.err != nil {
			s.t.Errorf("fairlead dev exited with %v\n%s", s.err, s.out)
		}
	case <-time.After(downTimeout):
		s.t.Errorf("fairlead dev did not exit within %s; killing it\n%s", downTimeout, s.out)
		s.kill()
	}
}

// running reports whether the program has started and not exited.
func (s *stack) running() bool {
	if s.exited == nil {
		return false
	}
	select {
	case <-s.exited:
		return false
	default:
		return true
	}
}

// cleanup stops the stack and the proxies that it left running.
func (s *stack) cleanup() {
	if s.running() {
		s.stop()
	}
	if s.t.Failed() && s.out != nil {
		s.t.Logf("fairlead dev printed:\n%s", s.out)
	}
	ctx, cancel := context.WithTimeout(context.Background(), downTimeout)
	defer cancel()
	if err := stopProxies(ctx, s.dir); err != nil {
		s.t.Errorf("stop the proxies: %v", err)
	}
}

func proxiesDir(stateDir string) string { return filepath.Join(stateDir, "proxies") }

// stopProxies stops the proxy processes of a state directory.
func stopProxies(ctx context.Context, stateDir string) error {
	p, err := process.New(process.Options{Settings: process.Settings{StateDir: proxiesDir(stateDir)}, ClusterID: "any"})
	if err != nil {
		return err
	}
	return p.DeleteAll(ctx)
}
