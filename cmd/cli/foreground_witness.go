package cli

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"time"
)

const (
	// broadcastWindow is how far apart the copies of a signal to several processes may be sent.
	broadcastWindow = 100 * time.Millisecond
	// echoTimeout applies to a witness that is suspended.
	echoTimeout = 3 * time.Second
)

// witness finds out whether a signal was sent to this process alone, or also to the child. systemd signals a unit's
// whole control group, and a shell or timeout(1) the process group. A copy from this process would then be a second
// signal, after which Scrapy and others exit without cleaning up.
//
// The witness is a shell that echoes lines until such a signal ends it.
type witness struct {
	child *exec.Cmd
	// shell is nil if none could be started.
	shell *exec.Cmd
	in    io.Writer
	out   io.Reader
	// broadcast is when the latest signal was found to have reached the child.
	broadcast time.Time
}

func (w *witness) start() {
	const script = "trap '' QUIT USR1 USR2; while read -r _; do echo; done"

	w.shell = exec.Command("/bin/sh", "-c", script)
	w.shell.Dir = "/"

	// Start fails if a pipe is missing.
	w.in, _ = w.shell.StdinPipe()
	w.out, _ = w.shell.StdoutPipe()

	if w.shell.Start() != nil {
		w.shell = nil
	}
}

// reachedChild reports whether the child has got its own copy of a signal that has just arrived.
func (w *witness) reachedChild(s os.Signal) bool {
	if w.shell == nil || !slices.Contains([]os.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP}, s) {
		return false
	}

	// timeout(1) signals this process, and then its group.
	if time.Since(w.broadcast) < broadcastWindow {
		return true
	}

	time.Sleep(broadcastWindow)

	if pipe, ok := w.out.(*os.File); ok {
		_ = pipe.SetReadDeadline(time.Now().Add(echoTimeout))
	}

	_, _ = io.WriteString(w.in, "\n")
	if _, err := w.out.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		return false
	}

	w.stop()
	w.start()

	// A child that has left the process group may have been missed.
	if group, _ := syscall.Getpgid(w.child.Process.Pid); group != syscall.Getpgrp() {
		return false
	}

	w.broadcast = time.Now()

	return true
}

func (w *witness) stop() {
	if w.shell != nil {
		_ = w.shell.Process.Kill()
		_ = w.shell.Wait()
	}
}
