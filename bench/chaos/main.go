package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/go-logr/logr"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"
)

func main() {
	if code, isRole := runRole(os.Args); isRole {
		os.Exit(code)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	os.Exit(command(ctx, os.Args[1:], os.Stdout))
}

// errViolation is the error of a run whose violations have already been printed.
var errViolation = errors.New("an invariant was violated")

// command runs the program and returns its exit code. The last line that it prints is the result.
func command(ctx context.Context, args []string, out io.Writer) int {
	o := options{out: out}
	f := flag.NewFlagSet("chaos", flag.ExitOnError)
	f.IntVar(&o.lifecycles, "lifecycles", 100, "number of lifecycles to run")
	f.Func("cloud", "use the provider of this `type` on a fake of its cloud, instead of local processes", func(name string) error {
		if _, known := cloudKinds[name]; !known && name != "" {
			return fmt.Errorf("expected one of %v", slices.Sorted(maps.Keys(cloudKinds)))
		}
		o.cloud = name
		return nil
	})
	f.Uint64Var(&o.seed, "seed", 0, "random seed; 0 picks one")
	f.StringVar(&o.binDir, "bin-dir", ".bin", "`directory` of etcd, kube-apiserver and temporal-devserver, which make builds")
	f.Usage = func() {
		_, _ = fmt.Fprint(f.Output(), "chaos runs Proxy lifecycles with injected faults. See docs/development/chaos.md.\n\n  make chaos N=1000 SEED=7\n\n")
		f.PrintDefaults()
	}
	_ = f.Parse(args) // exits on error
	if o.lifecycles < 1 || f.NArg() > 0 {
		_, _ = fmt.Fprintf(out, "chaos: -lifecycles %d %v: expected at least 1 lifecycle and no arguments\n", o.lifecycles, f.Args())
		return 2
	}
	if o.seed == 0 {
		o.seed = rand.Uint64() >> 32 // #nosec G404 -- a seed, which is printed
	}
	ctrllog.SetLogger(logr.Discard()) // controller-runtime warns if no logger is set
	got, err := runInTempDir(ctx, o)
	if err != nil {
		_, _ = fmt.Fprintf(out, "chaos: seed %d: %s\n", o.seed, err)
	}
	line := got.String()
	if err != nil && got == (result{lifecycles: got.lifecycles}) {
		line += ", and the run failed"
	}
	_, _ = fmt.Fprintln(out, line)
	if err != nil {
		return 1
	}
	return 0
}

// runInTempDir calls runAll with a temporary directory, which it retains for debugging if the run fails.
func runInTempDir(ctx context.Context, o options) (got result, err error) {
	if o.dir, err = os.MkdirTemp("", "fairlead-chaos-"); err != nil {
		return got, fmt.Errorf("create the run's directory: %w", err)
	}
	_, _ = fmt.Fprintf(o.out, "chaos: %d lifecycles; to repeat: go run ./bench/chaos -lifecycles %d -seed %d -cloud=%s\n", o.lifecycles, o.lifecycles, o.seed, o.cloud)
	got, err = runAll(ctx, o)
	if err == nil && got != (result{lifecycles: o.lifecycles}) {
		err = errViolation
	}
	if err != nil {
		return got, fmt.Errorf("%w (logs: %s)", err, o.dir)
	}
	return got, os.RemoveAll(o.dir)
}
