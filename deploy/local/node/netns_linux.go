package node

import (
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// inside calls f on a thread in the node's network namespace. The thread stays locked, so it exits with the
// goroutine and runs no other code. The main thread is avoided: it cannot exit, and it represents the process
// in /proc.
func (n *Node) inside(f func() error) error {
	ended := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		if unix.Gettid() == unix.Getpid() {
			defer runtime.UnlockOSThread()
			ended <- n.inside(f)
			return
		}
		ns, err := os.Open(n.namespaceFile())
		if err != nil {
			ended <- fmt.Errorf("open network namespace: %w", err)
			return
		}
		defer func() { _ = ns.Close() }()
		if err := unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET); err != nil {
			ended <- fmt.Errorf("enter network namespace %s: %w", n.name, err)
			return
		}
		ended <- f()
	}()
	return <-ended
}
