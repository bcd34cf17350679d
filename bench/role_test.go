package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"

	"example.com/fairlead/activities/provider/process/forward"
	"example.com/fairlead/activities/provider/providertest"
)

// The test binary re-executes itself in one of these roles.
const (
	// roleProxy is one instance of the process provider.
	roleProxy = "bench-proxy"
	// roleFleet stands in for all seeded instances: it holds their lock files and serves all their addresses.
	roleFleet = "bench-fleet"
)

// selfCommand returns the command that runs the test binary in a role. The child exits when this process does.
func selfCommand(tb testing.TB, role string, args ...string) []string {
	tb.Helper()
	self, err := os.Executable()
	if err != nil {
		tb.Fatal(err)
	}
	return append([]string{self, role, strconv.Itoa(os.Getpid())}, args...)
}

// runRole runs the role named in args and returns its exit code. isRole is false if args name no role.
func runRole(args []string) (code int, isRole bool) {
	if len(args) < 3 || !slices.Contains([]string{roleProxy, roleFleet, roleCharts, roleGateway}, args[1]) {
		return 0, false
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()

	err := providertest.FollowOwner(args[2])
	switch {
	case err != nil:
	case args[1] == roleProxy:
		err = providertest.RunForward(ctx, args[3:])
	case args[1] == roleCharts:
		err = runCharts(ctx, args[3:])
	case args[1] == roleGateway:
		err = runProfiledGateway(ctx, args[3:])
	default:
		err = runFleet(ctx, args[3:])
	}
	if err != nil && ctx.Err() == nil {
		fmt.Fprintln(os.Stderr, "Error:", err)
		return 1, true
	}
	return 0, true
}

// runFleet implements roleFleet. Its arguments are the port to listen on, a lock file that
// signals readiness, and the state directories of the seeded instances.
func runFleet(ctx context.Context, args []string) error {
	if len(args) < 2 {
		return errors.New("want port, lock file and state directories")
	}

	var locks []*forward.LivenessLock // keep the locks reachable, or the garbage collector closes their files
	for _, dir := range args[2:] {
		files, err := filepath.Glob(filepath.Join(dir, "*", lifeFile))
		if err != nil {
			return err
		}
		for _, path := range files {
			l, err := forward.LockLiveness(path)
			if err != nil {
				return err
			}
			if err := l.Listening(); err != nil {
				return err
			}
			locks = append(locks, l)
		}
	}
	// Only the wildcard address covers the whole of 127.0.0.0/8.
	err := forward.Run(ctx, forward.Options{Listen: "0.0.0.0:" + args[0], LoopbackClients: true, LockFile: args[1], Out: os.Stderr})
	for _, l := range locks {
		err = errors.Join(err, l.End())
	}
	return err
}
