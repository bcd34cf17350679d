// Package localtest starts real servers for tests: a control plane, Temporal and a node.
// Each starts on first use and is shared by the tests of a package.
// With -short, a test that asks for a server or a program is skipped.
package localtest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"example.com/fairlead/deploy/local"
	"example.com/fairlead/deploy/local/child"
)

const (
	// binEnv overrides the directory that Dir returns.
	binEnv = "FAIRLEAD_BIN"

	stopTimeout = time.Minute
)

var errNoMain = errors.New("the package's TestMain must call localtest.Main")

// environment holds the components that have been started so far.
type environment struct {
	mu    sync.Mutex
	dir   string // set by Main; empty if TestMain does not call it
	stops []func(context.Context) error

	installer installer

	bin          lazy[string]
	controlPlane lazy[*rest.Config]
	temporal     lazy[*temporalServer]
	node         lazy[*local.Cluster]
	fairlead     lazy[string]
}

// shared is global because TestMain has no other way to pass state to the tests.
var shared = environment{installer: newInstaller()}

// Main runs the tests and then stops the servers that they started. A package whose tests call ControlPlane,
// Temporal, Node or Fairlead must declare
//
//	func TestMain(m *testing.M) { os.Exit(Main(m)) }
func Main(m *testing.M) int {
	dir, err := os.MkdirTemp("", "fairlead-test-")
	if err != nil {
		fmt.Fprintln(os.Stderr, "create directory for the local stack:", err)
		return 1
	}
	shared.dir = dir
	log.SetLogger(logr.Discard()) // controller-runtime warns if no logger is set
	code := m.Run()
	if err := shared.stop(); err != nil {
		fmt.Fprintln(os.Stderr, "stop the local stack:", err)
		code = 1
	}
	if err := os.RemoveAll(dir); err != nil {
		fmt.Fprintln(os.Stderr, "remove the state of the local stack:", err)
		code = 1
	}
	return code
}

// Dir returns the directory of server executables. It is $FAIRLEAD_BIN if that is set. Otherwise Dir installs the
// servers as `make test` does, in .bin/prebuilt or .bin in the module root.
func Dir(t testing.TB) string {
	t.Helper()
	skipIfShort(t)

	if dir := os.Getenv(binEnv); dir != "" {
		return dir
	}

	return shared.bin.get(t, func() (string, error) { return shared.installer.install(t, "servers") })
}

func skipIfShort(t testing.TB) {
	t.Helper()

	if testing.Short() {
		t.Skip("-short: the test needs a server or an installed tool")
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// newGroup returns a process group that Main stops, and the path of its state directory.
func (e *environment) newGroup(name string) (*child.Group, string, error) {
	if e.dir == "" {
		return nil, "", errNoMain
	}
	dir := filepath.Join(e.dir, name)
	group, err := child.NewGroup(dir)
	if err != nil {
		return nil, "", err
	}
	e.onStop(group.Stop)
	return group, dir, nil
}

func (e *environment) onStop(stop func(context.Context) error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.stops = append(e.stops, stop)
}

// stop stops the components in reverse start order.
func (e *environment) stop() error {
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	var first error
	for i := len(e.stops) - 1; i >= 0; i-- {
		if err := e.stops[i](ctx); err != nil && first == nil {
			first = err
		}
	}
	return first
}

// lazy holds a component that is started by the first test that needs it.
type lazy[T any] struct {
	once  sync.Once
	value T
	err   error
}

func (l *lazy[T]) get(t testing.TB, start func() (T, error)) T {
	t.Helper()
	l.once.Do(func() { l.value, l.err = start() })
	if l.err != nil {
		t.Fatalf("set up the test environment: %v", l.err)
	}
	return l.value
}
