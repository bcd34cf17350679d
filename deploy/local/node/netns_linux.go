package node

import (
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// inNetwork calls f on an OS thread that has entered the node's network namespace. The goroutine that runs f never
// unlocks the thread. Go therefore destroys the thread when the goroutine ends, and no other code runs in the
// namespace by accident.
//
// The main thread must not be used: it cannot exit, and /proc reports its namespace as that of the whole process.
// If the goroutine lands on the main thread, it keeps that thread locked and calls inNetwork again. The second
// goroutine then has to run on another thread.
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
