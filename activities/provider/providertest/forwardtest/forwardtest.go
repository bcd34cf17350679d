// Package forwardtest lets a test binary re-execute itself as a forward proxy.
package forwardtest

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

// Main runs `fairlead proxy` until SIGTERM and returns the exit code.
func Main(args []string) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	return exitCode(Run(ctx, args))
}

// Stubborn is like Main but ignores SIGTERM.
func Stubborn(args []string) int {
	signal.Ignore(syscall.SIGTERM)
	return exitCode(Run(context.Background(), args))
}

func exitCode(err error) int {
	if err != nil {
		fmt.Fprintln(os.Stderr, "Error:", err)
		return 3
	}
	return 0
}

// Run parses the flags of `fairlead proxy` and serves until ctx is done.
func Run(ctx context.Context, args []string) error {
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
