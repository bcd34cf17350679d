package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"example.com/fairlead/bench/internal/harness"
)

type options struct {
	// A run has two phases, named after the lease store that each one tests: a file, then PostgreSQL. kills is how
	// many times the file phase kills its only API process. rounds is how many times the PostgreSQL phase injects
	// each fault in leaderFaults into the leading replica.
	kills, rounds int
	seed          uint64
	// serving and failover are limits on the recovery time. serving applies after a kill in the file phase, and
	// failover after a fault in the PostgreSQL phase.
	serving, failover time.Duration
	// dir is an empty directory for state and logs.
	dir string
	// binDir contains the server executables and fairlead.
	binDir string
	out    io.Writer
}

// errViolation is the error of a run whose violations have already been printed.
var errViolation = errors.New("an invariant was violated")

// run holds the state that the phases share.
type run struct {
	options
	start    time.Time
	stalls   *stallMonitor
	stack    *stack
	capacity map[string]int
	stop     context.CancelCauseFunc

	mu     sync.Mutex
	result *result
	counts map[string]int // operations performed and audited
}

// runAll runs the phases and stops at the first violation.
func runAll(ctx context.Context, o options) (*result, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	r := &run{
		options: o, start: time.Now(), capacity: capacities(), stop: stop,
		result: &result{counts: map[verdict]int{}}, counts: map[string]int{},
	}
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
	background, end := context.WithCancel(ctx)
	var monitor sync.WaitGroup
	defer monitor.Wait()
	defer end()
	r.stalls = newStallMonitor(r.now, r.dir)
	monitor.Go(func() {
		if err := r.stalls.run(background); err != nil {
			r.stop(err)
		}
	})
	r.stack, err = startStack(ctx, r.options)
	if err != nil {
		return fmt.Errorf("start the servers: %w", err)
	}
	defer func() { err = errors.Join(err, r.stack.stop()) }()
	if err := r.runFilePhase(ctx); err != nil {
		return err
	}
	if err := r.runPostgresPhase(ctx); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.checked = true
	return nil
}

// runFilePhase tests a single process that stores its leases in a file.
func (r *run) runFilePhase(ctx context.Context) error {
	if r.kills == 0 {
		return nil
	}
	only := r.newReplica("api", "127.0.0.1", r.stack.ports.Ports[2], "--leases", filepath.Join(r.dir, "leases.db"))
	p := r.newPhase("file", []*replica{only})
	return p.execute(ctx, r.kills, p.killSingle)
}

// replicas is the number of processes that share the database.
const replicas = 3

// runPostgresPhase tests several processes that store their leases in PostgreSQL. Each has its own network
// namespace.
func (r *run) runPostgresPhase(ctx context.Context) error {
	if r.rounds == 0 {
		return nil
	}
	dsn, err := r.stack.startPostgres(ctx)
	if err != nil {
		return err
	}
	var several []*replica
	for i := range replicas {
		link, err := r.stack.network.add(ctx)
		if err != nil {
			return err
		}
		one := r.newReplica(fmt.Sprintf("replica-%d", i+1), r.stack.network.namespaceAddress(link), r.stack.ports.Ports[2], "--leases-postgres", dsn)
		one.link = link
		one.Command = slices.Concat(r.stack.network.prefix(link), one.Command, []string{"--advertise-url", one.url})
		several = append(several, one)
	}
	p := r.newPhase("postgres", several)
	return p.execute(ctx, r.rounds*len(leaderFaults), p.failOver)
}

// replica is one `fairlead api` process.
type replica struct {
	*harness.Program

	url string
	// link is the number of the replica's network namespace, or 0 for the host's.
	link int
}

// newReplica configures a `fairlead api` process. The parameter leases holds the flags that select the lease
// store. The process gets an unreachable Temporal address on purpose: nothing that the run checks depends on
// Temporal.
func (r *run) newReplica(name, host string, port int, leases ...string) *replica {
	address := fmt.Sprintf("%s:%d", host, port)
	command := []string{
		filepath.Join(r.binDir, "fairlead"), "api", "--kubeconfig", r.stack.kubeconfig, "--tokens", r.stack.tokens, "--targets", r.stack.targets,
		"--http-address", address, "--temporal-address", "127.0.0.1:1", "--max-lease-ttl", "2h", "--cooldown", firstBan.String(),
	}
	program := &harness.Program{Name: name, Command: append(command, leases...), Log: filepath.Join(r.dir, name+".log"), OnExit: r.stop}
	return &replica{Program: program, url: "http://" + address}
}

// measure returns the duration of an interval, and for how much of it the host was stalled, as detected by slow
// disk writes.
func (r *run) measure(from, to time.Duration) sample {
	return sample{to - from, r.stalls.stalled(span{from, to})}
}

func (r *run) now() time.Duration { return time.Since(r.start) }

// fail records a violation.
func (r *run) fail(v *violation) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.counts[v.verdict]++
	if r.result.counts[v.verdict] == 1 { // print only the first of each kind: one violation often causes others
		r.printf("VIOLATION, seed %d: %s", r.seed, v)
	}
	return v
}

func (r *run) count(what string, n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts[what] += n
}

func (r *run) printf(format string, args ...any) {
	_, _ = fmt.Fprintf(r.out, "%6.1fs  %s\n", r.now().Seconds(), fmt.Sprintf(format, args...))
}

// summarize prints the operation counts and the distribution of recovery times.
func (r *run) summarize() {
	r.mu.Lock()
	defer r.mu.Unlock()
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(r.counts)) {
		parts = append(parts, fmt.Sprintf("%s %d", k, r.counts[k]))
	}
	if len(parts) > 0 {
		r.printf("checked: %s", strings.Join(parts, ", "))
	}
	if len(r.result.serving) > 0 {
		r.printf("serving again: %s", distribution(r.result.serving))
	}
	if len(r.result.failover) > 0 {
		r.printf("failover: %s", distribution(r.result.failover))
	}
}
