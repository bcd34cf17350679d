package bench

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	historypb "go.temporal.io/api/history/v1"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/ref"
	"example.com/fairlead/temporal/wire"
)

const (
	// bulkWaitTimeout bounds waits that depend on the size of the fleet.
	bulkWaitTimeout = 30 * time.Minute
	// One in managedShare proxies is Managed.
	managedShare = 10
	// wakeSample is the number of workflows woken at the end, to verify that the seeded state matches what a
	// real run would have left.
	wakeSample = 20
)

// BenchmarkParked10000 measures the memory of one worker with 10,000 Ready proxies, 1,000 of them Managed, and then
// restarts the worker and the starter. Both run the real binary with --only proxies, with sweeps, and with a probe of
// each proxy every 30 s. A single process serves all the proxies. Statuses and workflows are seeded, because
// provisioning them would take most of an hour; a sample is reconciled to check that nothing is left to do.
//
// The metrics are:
//   - MiB, cores: the worker's RSS and CPU after 150 s idle, with a full cache of 2,000 workflows and no forced GC.
//   - MiB-peak, MiB-restarted: the peak RSS, and the idle RSS after the restart.
//   - restart-seconds: the time from restarting both components until a new Proxy is Ready.
//   - signals/restart: the signals received up to one round of sweeps and probes after the restart.
//   - health-signals/restart: the latency updates in that period, counted separately because a busy host causes them.
//   - provider-calls/restart: the provider activities run by the proxies' workflows, without the sweeps.
func BenchmarkParked10000(b *testing.B) {
	f := newWorld(b).newFleet(newCalls(), "process")
	for b.Loop() {
		f.seed(*parkedSize, func(i int) string {
			if i%managedShare == 0 {
				return "process"
			}
			return ""
		})
		f.startInstances()
		probed := f.echo()
		worker := f.startWorker(probed)
		f.park()
		f.awaitAllParked(worker)
		starter := f.startStarter()
		f.awaitSweeps(1)
		cores := f.settle("before the restart", worker)
		first, starterMemory := f.memory(worker), f.memory(starter)

		before := f.marks()
		f.must("stop the starter", starter.stop())
		f.must("stop the worker", worker.stop())
		restarted := time.Now()
		worker = f.startWorker(probed)
		f.startStarter()
		f.firstReady("after-restart")
		took := time.Since(restarted)
		f.awaitSweeps(1)
		f.settle("after the restart", worker)
		events := f.eventsSince(before)
		second := f.memory(worker)
		f.wakeSome()

		b.ReportMetric(0, "ns/op") // would include the set-up
		b.ReportMetric(first.resident, "MiB")
		b.ReportMetric(max(first.peak, second.peak), "MiB-peak")
		b.ReportMetric(second.resident, "MiB-restarted")
		b.ReportMetric(cores, "cores")
		b.ReportMetric(starterMemory.peak, "starter-MiB-peak")
		b.ReportMetric(took.Seconds(), "restart-seconds")
		b.ReportMetric(float64(events.signals), "signals/restart")
		b.ReportMetric(float64(events.health), "health-signals/restart")
		b.ReportMetric(float64(events.providerCalls), "provider-calls/restart")
		if events.providerCalls > 0 || events.signals > 0 {
			b.Errorf("the restart caused %d provider calls and %d signals for unchanged proxies", events.providerCalls, events.signals)
		}
	}
}

// startWorker runs `fairlead worker`.
func (f *fleet) startWorker(probeURL string) *running {
	f.tb.Helper()
	return f.start("worker", append([]string{fairlead(f.tb), "worker", "--default-probe-url", probeURL}, f.flags()...))
}

// startStarter runs `fairlead starter`.
func (f *fleet) startStarter() *running {
	f.tb.Helper()
	return f.start("starter", append([]string{fairlead(f.tb), "starter"}, f.flags()...))
}

func (f *fleet) flags() []string {
	return []string{
		"--only", "proxies", "--kubeconfig", localtest.Kubeconfig(f.tb, f.rest), "--providers", f.providers, "--log-level", "warn",
		"--temporal-address", f.temporalAddress, "--temporal-namespace", f.temporalNamespace,
	}
}

// awaitAllParked waits until every workflow is parked. It fails at once if the worker has already exited.
func (f *fleet) awaitAllParked(worker *running) {
	f.tb.Helper()
	select {
	case <-worker.Done():
		f.tb.Fatal(worker.Exit())
	default:
	}
	f.each("wait until a workflow parks", func(i int) error {
		eventually.Within(f.tb, "a workflow parks", bulkWaitTimeout, func() bool { return f.isParked(ref.Of(f.proxies[i])) })
		return nil
	})
}

// awaitSweeps waits for n more runs of each Schedule.
func (f *fleet) awaitSweeps(n int64) {
	f.tb.Helper()
	for _, id := range []string{wire.SweepObjectsID, wire.SweepID("process")} {
		query := fmt.Sprintf("TemporalScheduledById = '%s' AND ExecutionStatus = 'Completed'", id)
		want := int64(-1)
		eventually.Within(f.tb, "Schedule "+id+" runs", bulkWaitTimeout, func() bool {
			have := f.countWorkflows(query)
			if want < 0 {
				want = have + n
			}
			return have >= want
		})
	}
}

// firstReady creates a Proxy and waits until it is Ready.
func (f *fleet) firstReady(name string) {
	f.tb.Helper()
	p := external(f.namespace, name, address(len(f.proxies)), f.port)
	f.must("create a Proxy", f.client.Create(f.ctx, p))
	eventually.Within(f.tb, "a new Proxy is Ready", bulkWaitTimeout, func() bool { return f.get(p).Status.IsTrue(crawl.ConditionReady) })
}

// settle leaves the worker idle for -rest and returns its mean CPU usage in cores. The default outlasts Go's
// periodic garbage collection and a round of probes.
func (f *fleet) settle(when string, worker *running) (cores float64) {
	f.tb.Helper()
	f.tb.Logf("%s: idling for %s", when, *idleTime)
	start, before := time.Now(), f.cpuTime(worker)
	time.Sleep(*idleTime)
	return float64(f.cpuTime(worker)-before) / float64(time.Since(start))
}

// eventCounts counts workflow history events by kind.
type eventCounts struct{ signals, health, providerCalls int64 }

// eventsSince counts the events of all workflows after the given marks.
func (f *fleet) eventsSince(before []mark) eventCounts {
	f.tb.Helper()
	var n eventCounts
	f.each("count a workflow's new events", func(i int) error {
		id := wire.ProxyID(ref.Of(f.proxies[i]))
		now, err := markOf(f.ctx, f.temporal, id)
		if err != nil || now == before[i] {
			return err
		}
		events, err := historySince(f.ctx, f.temporal, id, before[i])
		for _, e := range events {
			n.add(e)
		}
		return err
	})
	return n
}

// add counts an event. It is safe for concurrent use.
func (n *eventCounts) add(e *historypb.HistoryEvent) {
	switch e.GetEventType() {
	case enumspb.EVENT_TYPE_WORKFLOW_EXECUTION_SIGNALED:
		if e.GetWorkflowExecutionSignaledEventAttributes().GetSignalName() == wire.SignalHealth {
			atomic.AddInt64(&n.health, 1)
		} else {
			atomic.AddInt64(&n.signals, 1)
		}
	case enumspb.EVENT_TYPE_ACTIVITY_TASK_SCHEDULED:
		if strings.HasPrefix(e.GetActivityTaskScheduledEventAttributes().GetTaskQueue().GetName(), wire.ProviderQueue("")) {
			atomic.AddInt64(&n.providerCalls, 1)
		}
	}
}

// wakeSome signals a sample of the workflows and checks that they run no activity except Claim.
func (f *fleet) wakeSome() {
	f.tb.Helper()
	some := *f
	some.proxies = f.proxies[:min(wakeSample, len(f.proxies))]
	before := some.marks()
	some.each("wake a workflow", func(i int) error {
		return f.temporal.SignalWorkflow(f.ctx, wire.ProxyID(ref.Of(f.proxies[i])), "", wire.SignalChanged, nil)
	})
	some.each("wait until a workflow parks again", func(i int) error {
		id := wire.ProxyID(ref.Of(f.proxies[i]))
		eventually.Within(f.tb, "a workflow parks again", bulkWaitTimeout, func() bool {
			now, err := markOf(f.ctx, f.temporal, id)
			return err == nil && now.run != before[i].run && f.isParked(ref.Of(f.proxies[i]))
		})
		events, err := historySince(f.ctx, f.temporal, id, before[i])
		for _, e := range events {
			if name := activityOf(e); name != "" && name != wire.ActivityClaim {
				f.tb.Errorf("a woken workflow ran %s: its seeded state differs from that of a real run", name)
			}
		}
		return err
	})
}
