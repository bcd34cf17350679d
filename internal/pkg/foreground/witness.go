package foreground

import (
	"context"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"time"
)

// broadcastWindow is how far apart the copies of a signal to several processes may arrive.
const broadcastWindow = 200 * time.Millisecond

// witness finds out whether a signal was sent to this process alone, or also to the child. systemd signals a unit's
// whole control group, a shell the process group, and pkill -f every command line that matches. A copy from this process
// would then be a second signal, after which Scrapy and others exit without cleaning up.
//
// The witness is an idle shell beside the child, with the child's command line among its arguments. Such a signal ends it.
type witness struct {
	deaths chan time.Time
	cancel context.CancelFunc
}

func startWitness(args []string) *witness {
	ctx, cancel := context.WithCancel(context.Background())
	w := &witness{deaths: make(chan time.Time, 1), cancel: cancel}

	go func() {
		defer close(w.deaths)

		for runWitness(ctx, args) {
			select {
			case <-w.deaths: // nobody has asked about the previous one
			default:
			}

			w.deaths <- time.Now()
		}
	}()

	return w
}

// runWitness runs one shell, and reports whether a signal of another process has ended it.
func runWitness(ctx context.Context, args []string) bool {
	// #nosec G204 -- the script does not use its arguments
	shell := exec.CommandContext(ctx, "/bin/sh", slices.Concat([]string{"-c", "trap '' QUIT USR1 USR2; read -r _"}, args)...)
	shell.Dir = "/"

	// The pipe closes when this process dies.
	if _, err := shell.StdinPipe(); err != nil || shell.Start() != nil {
		return false
	}

	// The status is unknown if a reaper of orphans was faster.
	_ = shell.Wait()

	return ctx.Err() == nil && (shell.ProcessState == nil || !shell.ProcessState.Exited())
}

// reachedChild reports whether the process with the given ID has got its own copy of a signal that has just arrived.
func (w *witness) reachedChild(s os.Signal, child int) bool {
	group, _ := syscall.Getpgid(child)
	if group != syscall.Getpgrp() || s != syscall.SIGTERM && s != syscall.SIGINT && s != syscall.SIGHUP {
		return false
	}

	for timeout := time.After(broadcastWindow); ; {
		select {
		case died, running := <-w.deaths:
			if !running || time.Since(died) < broadcastWindow {
				return running
			}
		case <-timeout:
			return false
		}
	}
}

func (w *witness) stop() {
	w.cancel()

	for range w.deaths { //nolint:revive // the channel closes when the last shell has exited
	}
}
