package bench

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	clocktesting "k8s.io/utils/clock/testing"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/probe"
	"example.com/fairlead/internal/proxies/ref"
	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/worker"
)

const (
	week = 7 * 24 * time.Hour
	// sweepInterval is the default interval of both provider sweeps and object sweeps.
	sweepInterval = time.Minute
	// resyncInterval is controller-runtime's default cache resync period.
	resyncInterval = 10 * time.Hour
	// resyncQuick is the resync period that the benchmark really uses. client-go requires at least one second.
	resyncQuick = 1200 * time.Millisecond
	// providerCheckInterval is how often the worker compares the Proxies with the providers file.
	providerCheckInterval = 10 * time.Minute
)

// BenchmarkProxyWeek counts the history events and signals of a Ready proxy during an idle week. The servers, worker
// and instance are real, and any signals go to the real workflow. The week is simulated by running:
//   - 10,080 provider sweeps and object sweeps, advancing their clock a minute each time;
//   - the probe engine on a fake clock, with synthetic healthy responses whose latency varies by up to 20 ms;
//   - at least 17 resyncs of the starter's cache, and 1,008 checks of the providers file.
//
// signals/spiky-week counts the signals if 1% of probes took 200 ms longer.
func BenchmarkProxyWeek(b *testing.B) {
	w := newWorld(b)
	idle := w.newIdle()
	id := wire.ProxyID(ref.Of(idle.proxy))
	before, err := markOf(w.ctx, w.temporal, id)
	w.must("describe the workflow", err)
	span := time.Duration(*weekSize * float64(week))
	for b.Loop() {
		idle.sweep(int(span / sweepInterval))
		probes, reported := idle.probe(span, steady(), idle.report)
		idle.checkProviders(int(span / providerCheckInterval))
		idle.resync(int32(span/resyncInterval) + 1)
		events, err := historySince(w.ctx, w.temporal, id, before)
		w.must("read the history", err)
		_, spikes := idle.probe(span, spiky(), discardReport)

		b.ReportMetric(0, "ns/op") // time is simulated
		b.ReportMetric(float64(len(events)), "events/proxy-week")
		b.ReportMetric(float64(idle.signals.Load()), "signals/proxy-week")
		b.ReportMetric(float64(probes), "probes/proxy-week")
		b.ReportMetric(float64(spikes), "signals/spiky-week")
		if len(events) > 0 || reported > 0 {
			b.Errorf("an idle proxy got %d events, %d verdicts", len(events), reported)
		}
	}
	// Check that a signal does appear in the history. Otherwise a count of zero would prove nothing.
	w.must("signal the workflow", idle.signaller.Changed(w.ctx, ref.Of(idle.proxy)))
	eventually.Within(w.tb, "a signal shows in the history", waitTimeout, func() bool {
		events, err := historySince(w.ctx, w.temporal, id, before)
		w.must("read the history", err)
		return len(events) > 0
	})
}

// discardReport drops a verdict.
func discardReport(context.Context, probe.Transition) error { return nil }

// sweep runs n provider sweeps and n object sweeps, one simulated minute apart.
func (i *idle) sweep(n int) {
	i.tb.Helper()
	now := time.Now()
	i.sweeps.Now = func() time.Time { return now }
	for range n {
		now = now.Add(sweepInterval)
		seen, err := i.sweeps.Sweep(i.ctx, wire.SweepInput{Provider: i.sweeps.Name})
		i.must("sweep the provider", err)
		if want := (wire.Sweep{Instances: 1, Proxies: 1, KillBudget: i.sweeps.Orphans.KillBudget}); !cmp.Equal(seen, want) {
			i.tb.Fatalf("a sweep of one idle proxy: %s", cmp.Diff(want, seen))
		}
		all, err := i.objects.Sweep(i.ctx)
		i.must("sweep the objects", err)
		if want := (wire.ObjectSweepResult{Objects: 1}); !cmp.Equal(all, want) {
			i.tb.Fatalf("a sweep of all objects: %s", cmp.Diff(want, all))
		}
	}
	if lists := i.calls.of("List"); lists != n {
		i.tb.Errorf("%d sweeps made %d List calls", n, lists)
	}
}

// checkProviders runs the worker's comparison of the Proxies with the providers file for n intervals.
func (i *idle) checkProviders(n int) {
	ctx, cancel := context.WithCancel(i.ctx)
	defer cancel()
	checks := 0
	o := i.wake
	o.After = func(time.Duration) <-chan time.Time {
		now := make(chan time.Time, 1)
		if checks++; checks > n {
			cancel()
		} else {
			now <- time.Time{}
		}
		return now
	}
	worker.WakeMoved(ctx, o)
}

// latency generates a probe's latency from the latency published in the Proxy's status.
type latency func(published time.Duration) time.Duration

// steady returns latencies within 20 ms of the published one.
func steady() latency {
	draw := rand.New(rand.NewPCG(1, 1))
	return func(published time.Duration) time.Duration {
		return max(published+time.Duration(float64(20*time.Millisecond)*(2*draw.Float64()-1)), time.Millisecond)
	}
}

// spiky is like steady, but one probe in a hundred takes 200 ms longer.
func spiky() latency {
	draw, rest := rand.New(rand.NewPCG(2, 2)), steady()
	return func(published time.Duration) time.Duration {
		if draw.IntN(100) == 0 {
			return published + 200*time.Millisecond
		}
		return rest(published)
	}
}

// report sends a verdict to the workflow, as the worker does.
func (i *idle) report(ctx context.Context, t probe.Transition) error {
	return i.signaller.Health(ctx, ref.Of(i.proxy), wire.Health{
		Incarnation: t.Incarnation, Healthy: t.Healthy, Verdict: string(t.Verdict), Message: t.Message,
		LatencyMillis: t.Latency.Milliseconds(), ExitIP: t.ExitIP, ProbedAt: t.At,
	})
}

// probe runs the probe engine for span on a fake clock and passes its transitions to report. It returns the
// number of probes and of reports.
func (i *idle) probe(span time.Duration, took latency, report func(context.Context, probe.Transition) error) (probes, reported int) {
	i.tb.Helper()
	target, ok := probe.TargetOf(i.proxy, probe.Secrets{}, i.probeURL)
	if !ok {
		i.tb.Fatal("the Proxy has no probe target")
	}
	clock, ticked := clocktesting.NewFakeClock(time.Now()), make(chan struct{})
	var done, reports atomic.Int64
	e := probe.New(probe.Options{
		Clock: clock,
		Targets: func(ctx context.Context) ([]probe.Target, error) {
			select {
			case ticked <- struct{}{}:
			case <-ctx.Done():
			}
			return []probe.Target{target}, nil
		},
		Jitter: func() float64 { return 0 },
		Probe: func(context.Context, probe.Target) probe.Result {
			defer done.Add(1)
			return probe.Result{Verdict: probe.Healthy, Latency: took(target.Published.Latency), ExitIP: target.Published.ExitIP}
		},
		Report: func(ctx context.Context, t probe.Transition) error {
			reports.Add(1)
			return report(ctx, t)
		},
	})
	ctx, cancel := context.WithCancel(i.ctx)
	defer cancel()
	var ended sync.WaitGroup
	ended.Go(func() { e.Run(ctx) })
	<-ticked
	for elapsed := time.Duration(0); elapsed < span; elapsed += probe.DefaultTick {
		if elapsed%target.Check.Interval == 0 { // let the due probe finish before advancing the clock
			waitBriefly(func() bool { return done.Load() > int64(elapsed/target.Check.Interval) })
		}
		clock.Step(probe.DefaultTick)
		<-ticked
	}
	cancel()
	ended.Wait()
	return int(done.Load()), int(reports.Load())
}

// waitBriefly polls ok for up to 10 ms. It is for conditions that usually hold within microseconds.
func waitBriefly(ok func() bool) {
	for deadline := time.Now().Add(10 * time.Millisecond); !ok() && time.Now().Before(deadline); {
		time.Sleep(10 * time.Microsecond)
	}
}
