package node

import (
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// inNetwork calls f on an OS thread that has entered the node's network namespace. The goroutine never unlocks
// that thread, so the thread exits with it and runs no other code.
//
// The main thread must not be used: it cannot exit, and /proc reports its namespace for the whole process. A
// goroutine that lands on the main thread holds it and retries, which forces the retry onto another thread.
func (n *Node) inNetwork(f func() error) error {
	ended := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		if unix.Gettid() == unix.Getpid() {
			defer runtime.UnlockOSThread()
			ended <- n.inNetwork(f)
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
