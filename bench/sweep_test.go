package bench

import (
	"slices"
	"testing"
	"time"

	temporalclient "go.temporal.io/sdk/client"

	"example.com/fairlead/internal/pkg/ports"
	"example.com/fairlead/temporal/wire"
)

// sweepRounds is how many sweeps are measured.
const sweepRounds = 20

// newFleet returns an empty fleet with the named process providers, which record their calls in c.
func (w *world) newFleet(c *calls, providers ...string) *fleet {
	w.tb.Helper()
	file, dirs := w.providersFile(providers...)
	free, err := ports.Reserve(1)
	w.must("find a free port", err)
	w.tb.Cleanup(free.Release)
	return &fleet{world: w, providers: file, registry: w.registry(file, c), stateDirs: dirs, port: int32(free.Ports[0])} // #nosec G115 -- a TCP port
}

// BenchmarkSweep1000 runs the sweep workflow 20 times on a provider with 1,000 instances, all of which match their
// Proxies. It reports the provider's List calls, and the median and longest duration. The instances are real records
// of the process provider, backed by one shared process.
func BenchmarkSweep1000(b *testing.B) {
	providerCalls := newCalls()
	f := newWorld(b).newFleet(providerCalls, "process")
	f.seed(*sweepSize, func(int) string { return "process" })
	f.startInstances()
	f.runFairlead(f.registry, nil)
	f.sweepOnce() // fills caches
	before := providerCalls.of("List")
	var took []time.Duration
	for b.Loop() {
		for range sweepRounds {
			took = append(took, f.sweepOnce())
		}
	}
	slices.Sort(took)
	b.ReportMetric(0, "ns/op") // would cover all rounds
	b.ReportMetric(float64(providerCalls.of("List")-before)/float64(len(took)), "lists/sweep")
	if lists := providerCalls.of("List") - before; lists != len(took) {
		b.Errorf("%d sweeps made %d List calls", len(took), lists)
	}
	b.ReportMetric(millis(percentile(took, 50)), "ms/sweep")
	b.ReportMetric(millis(percentile(took, 99)), "ms-max/sweep")
}

// sweepOnce runs the workflow of a sweep and returns how long it took.
func (f *fleet) sweepOnce() time.Duration {
	f.tb.Helper()
	start := time.Now()
	run, err := f.temporal.ExecuteWorkflow(f.ctx, temporalclient.StartWorkflowOptions{
		ID: wire.SweepID("process"), TaskQueue: wire.QueueMain,
	}, wire.WorkflowSweep, wire.SweepInput{Provider: "process"})
	f.must("start a sweep", err)
	var seen wire.SweepResult
	f.must("sweep", run.Get(f.ctx, &seen))
	took := time.Since(start)
	want := len(f.proxies)
	if seen.Instances != want || seen.Proxies != want || seen.Woken > 0 || seen.Problem != "" || len(seen.Suspects) > 0 {
		f.tb.Fatalf("unexpected result for a sweep of %d unchanged instances: %+v", want, seen)
	}
	return took
}
