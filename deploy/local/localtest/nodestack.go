package localtest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/deploy/local/node"
)

// This file supports the tests that start a whole stack with a node.

// AloneWithStack calls Alone, and returns the path for the stack's state directory, which does not exist yet.
//
// The path is always the same, because a node's network and cgroups are named after it. If a test binary is killed, the
// next call can therefore remove its node, whose routes would otherwise block the subnet until a reboot.
func AloneWithStack(t testing.TB) (stateDir string) {
	t.Helper()
	Alone(t)

	stateDir = filepath.Join(os.TempDir(), "fairlead-test-stack")
	if err := remove(t.Context(), stateDir); err != nil {
		t.Fatalf("remove the stack of an interrupted test: %v", err)
	}

	t.Cleanup(func() {
		if err := remove(context.Background(), stateDir); err != nil {
			t.Errorf("remove the stack: %v", err)
		}
	})

	return stateDir
}

// remove cleans up as a stack does after a crash, and deletes the state directory.
func remove(ctx context.Context, stateDir string) error {
	if err := killOwner(stateDir); err != nil {
		return err
	}

	group, err := child.NewGroup(stateDir)
	if err != nil {
		return err
	}

	if err := group.EndLeftovers(ctx); err != nil {
		return err
	}

	if err := node.Clean(ctx, node.Options{Dir: stateDir}); err != nil {
		return err
	}

	return os.RemoveAll(stateDir)
}

// killOwner kills the process that holds the state directory's lock. A stack outlives the test binary that started it.
func killOwner(stateDir string) error {
	lock, err := os.Open(filepath.Join(stateDir, "lock")) // #nosec G304 -- a path of the test
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}

	if err != nil {
		return err
	}

	defer func() { _ = lock.Close() }()

	// If the lock is free, the pid in it may have been reused.
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); !errors.Is(err, unix.EWOULDBLOCK) {
		return err
	}

	var owner struct {
		PID int `json:"pid"`
	}

	if err := json.NewDecoder(lock).Decode(&owner); err != nil {
		return fmt.Errorf("read %s: %w", lock.Name(), err)
	}

	// A test that fails may not have stopped the stack in its own process.
	if owner.PID == os.Getpid() {
		return nil
	}

	if err := unix.Kill(owner.PID, unix.SIGKILL); err != nil && !errors.Is(err, unix.ESRCH) {
		return fmt.Errorf("kill process %d: %w", owner.PID, err)
	}

	// The kernel releases the lock once the process has exited.
	return unix.Flock(int(lock.Fd()), unix.LOCK_EX)
}
