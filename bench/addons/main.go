package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/go-logr/logr"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	os.Exit(command(ctx, os.Args[1:], os.Stdout))
}

// command runs the program and returns its exit code. The last line that it prints is the result.
func command(ctx context.Context, args []string, out io.Writer) int {
	o := options{out: out}
	f := flag.NewFlagSet("chaos-addon", flag.ExitOnError)
	f.IntVar(&o.lifecycles, "lives", 0, "number of lifecycles with a kill; 0 kills once before and once after every write")
	f.IntVar(&o.interruptions, "interruptions", 0, "number of lifecycles that terminate or cancel a workflow, at least 4; 0 means half of -lives, or one for each write")
	f.IntVar(&o.slots, "slots", 12, "number of concurrent lifecycles")
	f.Uint64Var(&o.seed, "seed", 0, "random seed; 0 picks one")
	f.StringVar(&o.binDir, "bin-dir", ".bin", "`directory` of etcd, kube-apiserver, temporal-devserver and fairlead, which make builds")
	f.Usage = func() {
		_, _ = fmt.Fprint(f.Output(), "chaos-addon kills the worker at every write of an add-on's lifecycle. See docs/development/chaos.md.\n\n  make chaos-addon N=24 SEED=7\n\n")
		f.PrintDefaults()
	}
	_ = f.Parse(args) // exits on error
	if o.lifecycles < 0 || o.slots < 1 || f.NArg() > 0 {
		_, _ = fmt.Fprintf(out, "chaos-addon: -lives %d -slots %d %v: -lives must not be negative, -slots must be at least 1, and no arguments are accepted\n", o.lifecycles, o.slots, f.Args())
		return 2
	}
	if o.seed == 0 {
		o.seed = rand.Uint64() >> 32 // #nosec G404 -- a seed, which is printed
	}
	ctrllog.SetLogger(logr.Discard()) // controller-runtime warns if no logger is set
	got, err := runInTempDir(ctx, o)
	if err != nil {
		_, _ = fmt.Fprintf(out, "chaos-addon: seed %d: %s\n", o.seed, err)
	}
	line := got.String()
	if err != nil && len(got.counts) == 0 {
		line += ", and the run failed"
	}
	_, _ = fmt.Fprintln(out, line)
	if err != nil {
		return 1
	}
	return 0
}

// runInTempDir calls runAll with a temporary directory, which it retains for debugging if the run fails.
func runInTempDir(ctx context.Context, o options) (*result, error) {
	got := &result{}
	var err error
	if o.binDir, err = filepath.Abs(o.binDir); err != nil { // a bare name would be looked up on PATH
		return got, fmt.Errorf("resolve -bin-dir: %w", err)
	}
	if o.dir, err = os.MkdirTemp("", "fairlead-chaos-addon-"); err != nil {
		return got, fmt.Errorf("create the run's directory: %w", err)
	}
	_, _ = fmt.Fprintf(o.out, "chaos-addon: repeat this run with make chaos-addon N=%d SEED=%d\n", o.lifecycles, o.seed)
	if got, err = runAll(ctx, o); err != nil {
		return got, fmt.Errorf("%w (logs: %s)", err, o.dir)
	}
	return got, os.RemoveAll(o.dir)
}
