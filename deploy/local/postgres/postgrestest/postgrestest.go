// Package postgrestest provides tests with databases on a real PostgreSQL server.
package postgrestest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/postgres"
	"example.com/fairlead/internal/pkg/ports"
)

const (
	serverDir   = "server"
	stopTimeout = 30 * time.Second
)

// environment is the server that the tests of a package share.
type environment struct {
	dir string // set by Main; empty if the package does not call Main

	once  sync.Once
	group *child.Group
	*postgres.Server
	err error

	mu    sync.Mutex
	count int // databases created so far
}

// shared is global because TestMain has no other way to pass state to the tests.
var shared environment

// Main runs the tests and then stops the server. m is a *testing.M or a wrapper of one. Each package that uses
// postgrestest must declare
//
//	func TestMain(m *testing.M) { os.Exit(postgrestest.Main(m)) }
func Main(m interface{ Run() int }) int {
	dir, err := newDir()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	shared.dir = dir
	code := m.Run()
	if err := errors.Join(shared.stop(), remove(dir)); err != nil {
		fmt.Fprintln(os.Stderr, "remove PostgreSQL:", err)
		code = 1
	}
	return code
}

// newDir creates a temporary directory that any user can traverse, because PostgreSQL may run as a different user.
func newDir() (string, error) {
	dir, err := os.MkdirTemp("", "fairlead-postgres-")
	if err != nil {
		return "", fmt.Errorf("create directory for PostgreSQL: %w", err)
	}
	if err := os.Chmod(dir, 0o711); err != nil { // #nosec G302 -- its contents are private
		return "", fmt.Errorf("open directory for PostgreSQL: %w", err)
	}
	return dir, nil
}

// remove deletes a directory from newDir, including the server's data.
func remove(dir string) error {
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	if err := postgres.Remove(ctx, filepath.Join(dir, serverDir)); err != nil {
		return err
	}
	return os.RemoveAll(dir)
}

// Database returns the connection string of a new, empty database on the shared server.
func Database(t testing.TB) string {
	t.Helper()
	shared.once.Do(shared.start)
	if shared.err != nil {
		t.Fatalf("start PostgreSQL: %v", shared.err)
	}
	shared.mu.Lock()
	shared.count++
	name := fmt.Sprintf("test_%d", shared.count)
	shared.mu.Unlock()
	if err := shared.CreateDatabase(t.Context(), name); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := shared.DropDatabase(context.Background(), name); err != nil {
			t.Error(err)
		}
	})
	return shared.DSN(name)
}

func (e *environment) start() {
	if e.dir == "" {
		e.err = errors.New("the package's TestMain must call postgrestest.Main")
		return
	}
	free, err := ports.Reserve(1)
	if err != nil {
		e.err = err
		return
	}
	dir := filepath.Join(e.dir, serverDir)
	if e.group, e.err = child.NewGroup(dir); e.err != nil {
		return
	}
	ctx := context.Background() // the server outlives the test that starts it
	e.Server, e.err = postgres.Start(ctx, e.group, postgres.Options{Dir: dir, Port: free.Ports[0]})
}

func (e *environment) stop() error {
	if e.group == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	return e.group.Stop(ctx)
}
