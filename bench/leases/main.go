package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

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
	f := flag.NewFlagSet("chaos-lease", flag.ExitOnError)
	f.IntVar(&o.kills, "kills", 50, "number of times to kill the single, file-backed API process")
	f.IntVar(&o.rounds, "blows", 20, "rounds of killing, pausing and partitioning the leader of three PostgreSQL-backed replicas; requires root")
	f.Uint64Var(&o.seed, "seed", 0, "random seed; 0 picks one")
	f.DurationVar(&o.serving, "serving", 2*time.Second, "maximum recovery `time` after a kill")
	f.DurationVar(&o.failover, "failover", 5*time.Second, "maximum failover `time`")
	f.StringVar(&o.binDir, "bin-dir", ".bin", "`directory` of etcd, kube-apiserver and fairlead, which make builds")
	f.Usage = func() {
		_, _ = fmt.Fprint(f.Output(), "chaos-lease kills the lease API under load; see docs/development/chaos.md.\n\n  make chaos-lease N=50 M=20 SEED=7\n\n")
		f.PrintDefaults()
	}
	_ = f.Parse(args) // exits on error
	if o.kills < 0 || o.rounds < 0 || o.kills+o.rounds == 0 || f.NArg() > 0 {
		_, _ = fmt.Fprintf(out, "chaos-lease: -kills %d -blows %d %v: counts must not be negative, one must be positive, and no arguments are accepted\n", o.kills, o.rounds, f.Args())
		return 2
	}
	if o.seed == 0 {
		o.seed = rand.Uint64() >> 32 // #nosec G404 -- a seed, which is printed
	}
	ctrllog.SetLogger(logr.Discard()) // controller-runtime warns if no logger is set
	got, err := runInTempDir(ctx, o)
	if err != nil {
		_, _ = fmt.Fprintf(out, "chaos-lease: seed %d: %s\n", o.seed, err)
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

// runInTempDir calls runAll with a temporary directory, which it retains for debugging if the run fails. A run
// also fails if the API took longer to recover than the flag -serving or -failover allows.
func runInTempDir(ctx context.Context, o options) (*result, error) {
	got := &result{}
	var err error
	if o.binDir, err = filepath.Abs(o.binDir); err != nil { // a bare name would be looked up on PATH
		return got, fmt.Errorf("resolve -bin-dir: %w", err)
	}
	if o.dir, err = os.MkdirTemp("", "fairlead-chaos-lease-"); err != nil {
		return got, fmt.Errorf("create the run's directory: %w", err)
	}
	_, _ = fmt.Fprintf(o.out, "chaos-lease: repeat this run with make chaos-lease N=%d M=%d SEED=%d\n", o.kills, o.rounds, o.seed)
	got, err = runAll(ctx, o)
	if what := got.exceededLimits(o.serving, o.failover); err == nil && len(what) > 0 {
		err = errors.New(strings.Join(what, ", and "))
	}
	if err != nil {
		return got, fmt.Errorf("%w (logs: %s)", err, o.dir)
	}
	return got, os.RemoveAll(o.dir)
}
