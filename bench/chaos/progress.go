package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

const progressEvery = 5 * time.Second

// Names of the progress counters.
const (
	lifecyclesStarted = "lifecycles started"
	objectsCreated    = "objects created"
	objectsFinished   = "objects finished"
	childrenRead      = "children read"
	runsRead          = "runs read"
	eventsRead        = "events read"
)

// progress counts and prints the progress of a run.
type progress struct {
	out   io.Writer
	start time.Time

	mu sync.Mutex
	// counts holds the progress counters. events counts outages, emulator faults and sweeps.
	counts, events map[string]int
}

func newProgress(out io.Writer) *progress {
	return &progress{out: out, start: time.Now(), counts: map[string]int{}, events: map[string]int{}}
}

func (p *progress) count(what string, n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.counts[what] += n
}

func (p *progress) counted(what string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.counts[what]
}

// event counts an outage, an emulator fault or a finished sweep.
func (p *progress) event(what string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.events[what]++
}

func (p *progress) printf(format string, args ...any) {
	_, _ = fmt.Fprintf(p.out, "%5.0fs  %s\n", time.Since(p.start).Seconds(), fmt.Sprintf(format, args...))
}

// print prints a progress line periodically until ctx is done.
func (p *progress) print(ctx context.Context, r *run) {
	for sleep(ctx, progressEvery) == nil {
		p.printf("%s", p.line(r))
	}
}

func (p *progress) line(r *run) string {
	objects, instances := r.observer.sizes()
	starts, crashes := r.worker.Starts(), r.worker.crashes.Load()
	p.mu.Lock()
	defer p.mu.Unlock()
	return fmt.Sprintf("%s; %d objects, %d instances; worker %d starts, %d crashes", table(p.counts), objects, instances, starts, crashes)
}

// summary lists the injected faults and the other events.
func (p *progress) summary(o *observer) string {
	o.mu.Lock()
	defer o.mu.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	return "faults: " + table(o.faults) + "\nother events: " + table(p.events)
}

func table[K ~string](counts map[K]int) string {
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprintf("%s %d", k, counts[k]))
	}
	return strings.Join(parts, ", ")
}
