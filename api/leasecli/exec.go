package leasecli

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

	"example.com/fairlead/api/cli"
	"example.com/fairlead/api/client"
)

const (
	// releaseTimeout is the timeout for releasing the lease.
	releaseTimeout = 10 * time.Second
	// execWait is how long exec waits for a proxy by default.
	execWait = 30 * time.Second

	// Shell exit codes for a program that cannot be run, and the offset added to a fatal signal's number.
	codeNotExecutable = 126
	codeNotFound      = 127
	codeSignal        = 128
)

// Ended is the error of `lease exec` when its command fails. It carries the exit code; the cause has already
// been printed.
type Ended struct{ Code int }

func (e *Ended) Error() string { return fmt.Sprintf("the command exited with code %d", e.Code) }

// execOptions holds the flags of `exec`.
type execOptions struct {
	*connection
	request client.Request
}

func (c *connection) execCommand() *cobra.Command {
	e := execOptions{connection: c}
	cmd := &cobra.Command{
		Use:   "exec [flags] -- COMMAND [ARGUMENT...]",
		Short: "Run a command with a leased proxy in its environment",
		Long: `Leases a proxy and runs the command with HTTP_PROXY and HTTPS_PROXY set, in upper and lower
case. A SOCKS proxy is exported as socks5h://, and also as ALL_PROXY. NO_PROXY is unchanged.
` + EnvLease + `, ` + EnvURL + ` and ` + EnvTokenFile + ` let the command report results.

The lease is renewed while the command runs and released when it exits. Signals are forwarded
to the command, and its exit code is returned. If the lease is lost, a warning is printed and
the command keeps running.`,
		Example: `  fairlead lease exec -- curl -s https://shop.example/
  fairlead lease exec --target shop.example --selector region=eu --wait 5m -- python3 crawl.py
  fairlead lease exec -- sh -c 'fetch-all || fairlead lease report "$FAIRLEAD_LEASE" banned'`,
		Args: cli.Needs(0, "missing command: fairlead lease exec [flags] -- COMMAND [ARGUMENT...]"),
		RunE: c.runEWithRequest(&e.request, e.run),
	}
	cmd.Flags().SetInterspersed(false) // flags after the command name belong to the command
	addRequestFlags(cmd.Flags(), &e.request, execWait)
	return cmd
}

func (e *execOptions) run(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error {
	program, err := exec.LookPath(args[0])
	if err != nil {
		return startFailed(cmd, args[0], err)
	}
	stop := e.progress.wait(e.request.Wait)
	lease, err := api.Acquire(ctx, e.request)
	stop()
	if err != nil {
		return err
	}
	e.progress.printMovedSessions(lease)
	child := exec.Command(program, args[1:]...) // #nosec G204 -- the user's own command
	child.Args[0] = args[0]
	child.Env = e.environment(os.Environ(), lease)
	child.Stdin, child.Stdout, child.Stderr = cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr()
	err = supervise(ctx, child, lease, cmd.PrintErrln)

	release, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTimeout)
	defer cancel()
	if err := lease.Close(release); err != nil {
		cmd.PrintErrln("fairlead:", e.Explain(err))
	}
	if child.Process == nil && ctx.Err() == nil {
		return startFailed(cmd, args[0], err)
	}
	return err
}

// startFailed prints why a program cannot be run, and returns the exit code that a shell would.
func startFailed(cmd *cobra.Command, name string, err error) error {
	cmd.PrintErrf("fairlead: run %s: %v\n", name, err)
	if errors.Is(err, os.ErrPermission) {
		return &Ended{codeNotExecutable}
	}
	return &Ended{codeNotFound}
}

// supervise runs child until it exits, forwarding signals to it. The signal handler is installed before the child
// starts. Otherwise an early signal could kill this process and leave the child running.
func supervise(ctx context.Context, child *exec.Cmd, lease *client.Lease, warn func(...any)) error {
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2)
	defer signal.Stop(signals)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err := child.Start(); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- child.Wait() }()
	leaseDone := lease.Done()
	for {
		select {
		case err := <-ended:
			return exitError(child, err)
		case s := <-signals:
			if !fromTerminal(s) {
				_ = child.Process.Signal(s) // the child may have exited
			}
		case <-leaseDone:
			warn("fairlead: the lease was lost, but the command keeps running:", lease.Err())
			leaseDone = nil
		}
	}
}

// exitError returns the child's exit code as an *Ended, or nil for 0.
func exitError(child *exec.Cmd, err error) error {
	var failed *exec.ExitError
	if err != nil && !errors.As(err, &failed) {
		return fmt.Errorf("run %s: %w", child.Path, err)
	}
	if status, ok := child.ProcessState.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return &Ended{codeSignal + int(status.Signal())}
	}
	if code := child.ProcessState.ExitCode(); code != 0 {
		return &Ended{code}
	}
	return nil
}
