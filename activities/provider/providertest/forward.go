package providertest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"example.com/fairlead/activities/provider/process/forward"
)

// This file lets a test binary re-execute itself as a forward proxy.

// ForwardMain runs `fairlead proxy` until SIGTERM and returns the exit code.
func ForwardMain(args []string) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	return exitCode(RunForward(ctx, args))
}

// StubbornForwardMain is like ForwardMain but ignores SIGTERM.
func StubbornForwardMain(args []string) int {
	signal.Ignore(syscall.SIGTERM)
	return exitCode(RunForward(context.Background(), args))
}

func exitCode(err error) int {
	if err != nil {
		fmt.Fprintln(os.Stderr, "Error:", err)
		return 3
	}
	return 0
}

// RunForward parses the flags of `fairlead proxy` and serves until ctx is done.
func RunForward(ctx context.Context, args []string) error {
	o := forward.Options{Out: os.Stderr}
	fs := pflag.NewFlagSet("proxy", pflag.ContinueOnError)
	o.AddFlags(fs)
	if err := fs.Parse(args); err != nil {
		return err
	}
	return forward.Run(ctx, o)
}

// ownerPollInterval is how often FollowOwner checks that the process it watches still exists.
const ownerPollInterval = 2 * time.Second

// FollowOwner exits this program soon after the process with the given PID exits. Otherwise proxies would
// outlive the test that started them.
func FollowOwner(pid string) error {
	owner, err := strconv.Atoi(pid)
	if err != nil {
		return fmt.Errorf("the owner's pid: %w", err)
	}
	go func() {
		for range time.Tick(ownerPollInterval) {
			if errors.Is(syscall.Kill(owner, 0), syscall.ESRCH) {
				os.Exit(1)
			}
		}
	}()
	return nil
}
