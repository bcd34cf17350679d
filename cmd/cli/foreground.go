package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
)

// This file, with foreground_*.go, runs a user's command as a shell would: with the same standard streams, signals and
// exit code.

// Shell exit codes for a program that cannot be run, and the offset added to a fatal signal's number.
const (
	codeNotExecutable = 126
	codeNotFound      = 127
	codeSignal        = 128
)

// FindProgram returns the command for args, with the streams of cmd. If there is no such program, FindProgram prints the cause,
// and returns nil and an exit code.
func FindProgram(cmd *cobra.Command, args []string) (child *exec.Cmd, code int) {
	program, err := exec.LookPath(args[0])
	child = exec.Command(program, args[1:]...) // #nosec G204 -- the user's own command
	child.Args[0] = args[0]
	child.Stdin = cmd.InOrStdin()
	child.Stdout = cmd.OutOrStdout()
	child.Stderr = cmd.ErrOrStderr()
	if err != nil {
		return nil, startFailed(child, err)
	}
	return child, 0
}

// RunForeground runs child until it exits, forwards signals to it, and returns its exit code. ctx only prevents the start.
func RunForeground(ctx context.Context, child *exec.Cmd) (code int, err error) {
	return RunForegroundWith(ctx, child, child.Start)
}

// RunForegroundWith is like RunForeground, with a function that starts child.
func RunForegroundWith(ctx context.Context, child *exec.Cmd, start func() error) (code int, err error) {
	// Install the handler first. Otherwise an early signal could kill this process and leave the child running.
	signals := make(chan os.Signal, 8)
	for _, s := range []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2} {
		if !signal.Ignored(s) { // a handler would undo nohup, also for the child
			signal.Notify(signals, s)
		}
	}
	defer signal.Stop(signals)
	if ctx.Err() != nil {
		return 0, ctx.Err()
	}

	if err := start(); err != nil {
		return startFailed(child, err), nil
	}

	w := &witness{child: child}

	w.start()
	defer w.stop()

	ended := make(chan error, 1)
	go func() { ended <- child.Wait() }()
	for {
		select {
		case err := <-ended:
			return exitCode(child, err)
		case s := <-signals:
			if !w.reachedChild(s) && !fromTerminal(s) {
				_ = child.Process.Signal(s) // the child may have exited
			}
		}
	}
}

// DieIfInterrupted kills this process with SIGINT if Ctrl-C has ended the child with the given code. A shell stops a
// loop or a script only for that, and not for the exit code 130. Call it after all clean-up.
func DieIfInterrupted(code int) {
	if code != codeSignal+int(syscall.SIGINT) || !fromTerminal(syscall.SIGINT) || signal.Ignored(syscall.SIGINT) {
		return
	}
	signal.Reset(syscall.SIGINT)
	_ = syscall.Kill(os.Getpid(), syscall.SIGINT) // otherwise the caller exits with the code
	time.Sleep(time.Second)                       // the signal is delivered asynchronously
}

// startFailed prints why a program cannot be run, and returns the exit code that a shell would.
func startFailed(child *exec.Cmd, err error) int {
	_, _ = fmt.Fprintf(child.Stderr, "fairlead: run %s: %v\n", child.Args[0], err)
	if errors.Is(err, os.ErrPermission) {
		return codeNotExecutable
	}
	return codeNotFound
}

func exitCode(child *exec.Cmd, err error) (int, error) {
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		return 0, fmt.Errorf("run %s: %w", child.Path, err)
	}
	if status, ok := child.ProcessState.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return codeSignal + int(status.Signal()), nil
	}
	return child.ProcessState.ExitCode(), nil
}

// fromTerminal reports whether s probably came from the keyboard, as with Ctrl-C. The terminal sends such a
// signal to the child process too, so forwarding it would deliver it twice. The result is a guess: while this
// process is in the foreground, it is true for any SIGINT or SIGQUIT. If such a signal was sent with kill
// instead, the child does not receive it.
func fromTerminal(s os.Signal) bool {
	if s != syscall.SIGINT && s != syscall.SIGQUIT {
		return false
	}
	terminal, err := os.Open("/dev/tty")
	if err != nil {
		return false
	}
	defer func() { _ = terminal.Close() }()
	group, err := unix.IoctlGetInt(int(terminal.Fd()), unix.TIOCGPGRP)
	return err == nil && group == unix.Getpgrp()
}
