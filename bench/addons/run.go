package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/client-go/discovery"
	"k8s.io/client-go/metadata"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/bench/internal/harness"
	"example.com/fairlead/internal/pkg/kube"
)

type options struct {
	// lifecycles is the number of times to take an add-on from install to uninstall. In each lifecycle the worker
	// is killed once, at a kill point: just before or just after one of its Kubernetes API writes. 0 means one
	// lifecycle for every kill point.
	lifecycles int
	// interruptions is the number of further lifecycles, in which an operation or its parent is terminated or
	// canceled. 0 means half of lifecycles or, if that is 0 too, one for every write of an operation.
	interruptions int
	// slots is the number of concurrent lifecycles.
	slots int
	seed  uint64
	// dir is an empty directory for state and logs. binDir contains the executables.
	dir, binDir string
	out         io.Writer
}

// errViolation is the error of a run whose violations have already been printed.
var errViolation = errors.New("an invariant was violated")

// run holds the state that all lifecycles share.
type run struct {
	options
	start   time.Time
	log     *slog.Logger
	canary  string
	secrets [][]byte // encodings of canary, the secret value that must not leak
	stack   *stack
	client  client.WithWatch
	kinds   discovery.DiscoveryInterface
	objects metadata.Interface
	cluster *cluster
	stop    func(error)
	hits    harness.InterruptionTally

	mu           sync.Mutex
	result       *result
	killsByWrite map[string]int // keyed by the write's description, such as "create secrets"
}

// runAll runs the lifecycles and stops at the first violation.
func runAll(ctx context.Context, o options) (*result, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	r := &run{
		options: o, start: time.Now(), log: slog.New(slog.DiscardHandler), canary: fmt.Sprintf("CANARY%016x", o.seed),
		stop: stop, killsByWrite: map[string]int{}, result: &result{counts: map[verdict]int{}, steps: map[int]bool{}},
	}
	r.secrets = harness.Disguises(r.canary)
	err := r.run(ctx)
	if why := context.Cause(ctx); why != nil {
		err = why // any other error is a consequence of this one
	}
	if v := new(violation); errors.As(err, &v) {
		err = errViolation // already printed
	}
	r.summarize()
	return r.result, err
}

func (r *run) run(ctx context.Context) (err error) {
	if r.stack, err = startStack(ctx, r.options); err != nil {
		return fmt.Errorf("start the servers: %w", err)
	}
	defer func() { err = errors.Join(err, r.stack.stop()) }()
	if err := r.connect(); err != nil {
		return err
	}
	ctx, end := context.WithCancel(ctx)
	r.cluster = &cluster{client: r.client, stop: r.stop}
	defer r.cluster.work.Wait()
	defer end()
	if err := r.cluster.run(ctx); err != nil {
		return err
	}
	if err := r.runSlots(ctx); err != nil {
		return err
	}
	return r.searchLogs()
}

func (r *run) connect() error {
	scheme, err := kube.Scheme()
	if err != nil {
		return err
	}
	if r.client, err = client.NewWithWatch(r.stack.kube, client.Options{Scheme: scheme}); err != nil {
		return fmt.Errorf("create the Kubernetes client: %w", err)
	}
	if r.kinds, err = discovery.NewDiscoveryClientForConfig(r.stack.kube); err != nil {
		return fmt.Errorf("create the Kubernetes client: %w", err)
	}
	if r.objects, err = metadata.NewForConfig(r.stack.kube); err != nil {
		return fmt.Errorf("create the Kubernetes client: %w", err)
	}
	return nil
}

// runSlots opens the slots, and runs all lifecycles in them.
func (r *run) runSlots(ctx context.Context) (err error) {
	var slots []*slot
	ctx, end := context.WithCancel(ctx)
	defer func() {
		end()
		for _, s := range slots {
			err = errors.Join(err, s.close())
		}
	}()
	for i := range r.slots {
		s, err := r.openSlot(ctx, i)
		if err != nil {
			return err
		}
		slots = append(slots, s)
	}

	faults, err := r.drawFaults(ctx, slots[0])
	if err != nil {
		return err
	}

	if err := r.runFaults(ctx, slots, faults); err != nil {
		return err
	}

	if missing := r.hits.Missing(); len(missing) > 0 {
		return fmt.Errorf("interruptions that never hit: %s", strings.Join(missing, "; "))
	}

	return nil
}

// drawFaults runs one lifecycle without a fault to count its writes, and returns the faults of the others.
func (r *run) drawFaults(ctx context.Context, s *slot) ([]fault, error) {
	first := s.newLifecycle(0, fault{})
	if err := first.execute(ctx); err != nil {
		return nil, err
	}

	inOperations := first.operations.snapshot().writes
	if len(inOperations) == 0 {
		return nil, errors.New("no write came from a child workflow; is the fairlead in -bin-dir up to date?")
	}

	writes := len(s.gate.stats().writes)
	points := drawKillPoints(r.seed, writes, r.lifecycles)
	faults := drawInterruptions(r.seed, inOperations, cmp.Or(r.interruptions, (r.lifecycles+1)/2))
	r.printf("a lifecycle has %d writes, %d of them in operations; running %d lifecycles with one interruption each and %d with one kill, %d at a time",
		writes, len(inOperations), len(faults), len(points), r.slots)

	for _, point := range points {
		faults = append(faults, fault{kill: point})
	}

	return faults, nil
}

func (r *run) runFaults(ctx context.Context, slots []*slot, faults []fault) error {
	next := make(chan int)
	var working sync.WaitGroup
	for _, s := range slots {
		working.Go(func() {
			for i := range next {
				if err := s.newLifecycle(i+1, faults[i]).execute(ctx); err != nil {
					r.stop(err)
					return
				}
			}
		})
	}
	defer working.Wait()
	defer close(next)

	for i := range faults {
		select {
		case next <- i:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// drawKillPoints returns n kill points in random order. Each write has two possible points: just before it and
// just after it. If n exceeds the number of points, the order repeats. If n is 0, each point is returned once.
func drawKillPoints(seed uint64, writes, n int) (points []killPoint) {
	var all []killPoint
	for i := range writes {
		all = append(all, killPoint{i + 1, false}, killPoint{i + 1, true})
	}

	d := harness.NewDice(seed, "blows")
	for i := len(all) - 1; i > 0; i-- {
		j := d.Below(i + 1)
		all[i], all[j] = all[j], all[i]
	}
	if n == 0 {
		return all
	}
	for i := range n {
		points = append(points, all[i%len(all)])
	}
	return points
}

// count adds a finished lifecycle to the result.
func (r *run) count(point killPoint, t gateStats) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.lifecycles++
	if t.killedWrite != "" {
		r.result.kills++
		r.result.steps[point.step] = true
		r.killsByWrite[t.killedWrite]++
	}
	if r.result.lifecycles%10 == 0 {
		r.printf("%d lifecycles", r.result.lifecycles)
	}
	if t.recovery > 0 {
		r.result.recoveries = append(r.result.recoveries, t.recovery)
	}
}

// fail records a violation.
func (r *run) fail(v *violation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.counts[v.verdict]++
	if r.result.counts[v.verdict] == 1 { // print only the first of each kind: one violation often causes others
		r.printf("VIOLATION, seed %d: %s", r.seed, v)
	}
}

func (r *run) printf(format string, args ...any) {
	_, _ = fmt.Fprintf(r.out, "%6.1fs  %s\n", time.Since(r.start).Seconds(), fmt.Sprintf(format, args...))
}

// summarize prints how often the worker was killed at each kind of write, and the interruptions that hit.
func (r *run) summarize() {
	r.mu.Lock()
	defer r.mu.Unlock()
	var parts []string
	for _, what := range slices.Sorted(maps.Keys(r.killsByWrite)) {
		parts = append(parts, fmt.Sprintf("%s %d", what, r.killsByWrite[what]))
	}
	if len(parts) > 0 {
		r.printf("kills at: %s", strings.Join(parts, ", "))
	}

	r.printf("%s", &r.hits)
}
