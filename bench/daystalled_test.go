package bench

import (
	"context"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	historypb "go.temporal.io/api/history/v1"
	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/interceptor"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/gcp"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/fakes/gce"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/probe"
	"example.com/fairlead/internal/proxies/ref"
	"example.com/fairlead/starter"
	"example.com/fairlead/temporal/wire"
)

const (
	stalledDayLimit = 40_000
	// addonSweepsPerDay is the number of add-on sweeps. Each costs as much as an object sweep.
	addonSweepsPerDay = 288
)

var stalledSample = flag.Int("stalled-sample", 12, "number of proxies that BenchmarkStalledDay runs; their actions are scaled to 100")

// BenchmarkStalledDay counts the Temporal Actions of a day with a stalled rollout: the credentials of 100 VMs
// on 3 providers are rotated, no replacement becomes Ready, and latencies are noisy. The workflows and
// activities are real. The day's probe reports come from the probe engine on a fake clock, and the delays
// between activity retries are skipped.
//
// It counts as BenchmarkFleetDay does. Only -stalled-sample proxies run, and their Actions are scaled to 100.
func BenchmarkStalledDay(b *testing.B) {
	w, clock := newWorld(b), &skippingClock{}
	heartbeats := w.countHeartbeats(clock)
	f, login := w.newCloudFleet()
	reports := noisyDay(w.ctx, len(f.proxies))
	before := f.marks()
	for b.Loop() {
		attempts := clock.attempts.Load()
		login.StringData = map[string]string{crawl.SecretKeyPassword: "rotated"}
		w.must("rotate the login", w.client.Update(w.ctx, login))
		var waiting, signals atomic.Int64
		var group errgroup.Group
		for i, p := range f.proxies {
			group.Go(func() error {
				if !f.awaitStall(p) {
					return f.signalHealth(p, wire.Health{Verdict: string(probe.Dead)})
				}
				waiting.Add(1)
				signals.Add(int64(len(reports[i])))
				return f.waitOutDay(p, clock, reports[i])
			})
		}
		w.must("simulate the day", group.Wait())
		own := float64(f.actionsExceptAttempts(before)) + float64(clock.attempts.Load()-attempts+heartbeats.Load())
		own *= fleetSize / float64(len(f.proxies))
		sweeps := f.sweepActions()
		b.ReportMetric(0, "ns/op")
		b.Logf("%.0f actions, %.0f of them the proxies' own; %d proxies wait", own+sweeps, own, waiting.Load())
		b.ReportMetric(own+sweeps, "actions/day")
		b.ReportMetric(own, "proxy-actions")
		b.ReportMetric(float64(waiting.Load()), "waiting")
		b.ReportMetric(float64(signals.Load()), "latency-reports")
		if own+sweeps > stalledDayLimit || 4*int(waiting.Load()) < 3*len(f.proxies) {
			b.Errorf("%.0f actions with %d waiting proxies, want at most %d with three in four waiting", own+sweeps, waiting.Load(), stalledDayLimit)
		}
	}
}

// newCloudFleet creates Ready VMs on the emulator that share a login.
func (w *world) newCloudFleet() (*fleet, *corev1.Secret) {
	cloud, err := gce.Start(w.tb.TempDir())
	w.must("start the emulator", err)
	w.tb.Cleanup(cloud.Close)
	f, file := &fleet{world: w, providers: filepath.Join(w.tb.TempDir(), "providers.yaml"), proxies: make([]*crawl.Proxy, *stalledSample)}, "providers:\n"
	for _, name := range fleetProviders {
		file += fmt.Sprintf("- {name: %s, type: gcp, gcp: %s}\n", name, cloud.Settings())
	}
	w.must("write the providers file", os.WriteFile(f.providers, []byte(file), 0o600))
	f.registry, err = provider.Load(f.providers, map[string]provider.Builder{gcp.Type: gcp.Builder(w.clusterID)}, localtest.Quiet())
	w.must("read the providers file", err)
	login := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "login", Labels: map[string]string{crawl.LabelCloudInit: "true"}},
		StringData: map[string]string{crawl.SecretKeyUsername: "crawler", crawl.SecretKeyPassword: "first"},
	}
	w.must("create the login", w.client.Create(w.ctx, login))
	w.runFairlead(f.registry, nil)
	f.each("create a VM", func(i int) error {
		p := managed(w.namespace, numbered("p", i), fleetProviders[i%len(fleetProviders)])
		p.Spec.AuthSecretRef, p.Spec.Replacement = &crawl.LocalSecretRef{Name: login.Name}, &crawl.Replacement{DrainTimeout: &metav1.Duration{}}
		p.Spec.GCP = &crawl.GCPSettings{Zone: "europe-west1-b", MachineType: "e2-micro", Image: gce.Image}
		if err := w.client.Create(w.ctx, p); err != nil {
			return err
		}
		f.poll("the VM runs", func() bool { return f.get(p).Status.IP != "" })
		err := f.signalHealth(p, wire.Health{Healthy: true, Verdict: string(probe.Healthy)})
		f.poll("the creation has ended", func() bool { return f.isParked(ref.Of(p)) })
		f.proxies[i] = f.get(p)
		return err
	})
	return f, login
}

// poll checks done once a second with a long timeout, because up to 100 callers share one worker.
func (f *fleet) poll(what string, done func() bool) {
	pace := time.Tick(time.Second)
	eventually.Within(f.tb, what, 5*waitTimeout, func() bool { <-pace; return done() })
}

// signalHealth signals a health report about the current instance of p, and waits until the status shows that
// report.
func (f *fleet) signalHealth(p *crawl.Proxy, h wire.Health) error {
	p = f.get(p)
	h.Incarnation, h.ProbedAt = p.Status.Current().Incarnation, time.Unix(p.Status.Sequence, 0)
	if err := (&starter.Signaller{Temporal: f.temporal}).Health(f.ctx, ref.Of(p), h); err != nil {
		return err
	}
	f.poll("the report is published", func() bool {
		return f.get(p).Status.LastHealthCheckTime.Equal(&metav1.Time{Time: h.ProbedAt})
	})
	return nil
}

// awaitStall waits until p either is queued for replacement (true) or has a new instance (false).
func (f *fleet) awaitStall(p *crawl.Proxy) (waiting bool) {
	f.poll("the rollout stalls", func() bool {
		now := f.get(p).Status
		waiting = now.Condition(crawl.ConditionProvisioned).Reason == wire.ReasonReplacementPending
		return waiting || now.IP != "" && now.SpecHash != p.Status.SpecHash
	})
	return waiting
}

func (f *fleet) waitOutDay(p *crawl.Proxy, clock *skippingClock, reports []probe.Transition) error {
	wait := clock.of(wire.ProxyID(ref.Of(p)))
	for _, r := range reports {
		wait.passUntil(f.tb, time.Duration(r.At.UnixNano()))
		if err := f.signalHealth(p, wire.Health{Healthy: true, Verdict: string(r.Verdict), LatencyMillis: r.Latency.Milliseconds()}); err != nil {
			return err
		}
	}
	wait.passUntil(f.tb, day)
	return nil
}

// actionsExceptAttempts counts the Actions since before, excluding activity attempts: the history does not
// record the attempts of a canceled activity.
func (f *fleet) actionsExceptAttempts(before []mark) (n int) {
	for i, p := range f.proxies {
		events, err := historySince(f.ctx, f.temporal, wire.ProxyID(ref.Of(p)), before[i])
		f.must("read a history", err)
		n += actionsOfEvents(slices.DeleteFunc(events, func(e *historypb.HistoryEvent) bool {
			return e.GetEventType() == enumspb.EVENT_TYPE_ACTIVITY_TASK_STARTED
		}))
	}
	return n
}

func (f *fleet) sweepActions() float64 {
	f.run("the Schedules", (&starter.Schedules{Temporal: f.temporal, Providers: f.registry, Every: sweepInterval, Log: localtest.Quiet()}).Start)
	perRun, every := f.scheduled(wire.SweepObjectsID)
	total := perRun * float64(day/every+addonSweepsPerDay)
	for _, name := range fleetProviders {
		perRun, every = f.scheduled(wire.SweepID(name))
		total += perRun * float64(day/every)
	}
	return total
}

// noisyDay returns the probe reports for each of n healthy proxies, over a day that starts at the Unix epoch.
// Every five minutes, a proxy's latency moves to a random level between 50 ms and 2 s. Each sample is within
// 50% of that level.
func noisyDay(ctx context.Context, n int) [][]probe.Transition {
	ctx, cancel := context.WithCancel(ctx)
	clock, reports := clocktesting.NewFakeClock(time.Unix(0, 0)), make([][]probe.Transition, n)
	targets, draws, levels := make([]probe.Target, n), make([]*rand.Rand, n), make([]float64, n)
	for i := range targets {
		draws[i] = rand.New(rand.NewPCG(1, uint64(i))) // #nosec G115 -- not negative
		targets[i] = probe.Target{
			UID: strconv.Itoa(i), Incarnation: int64(i), Published: probe.Published{Known: true, Healthy: true, Verdict: probe.Healthy},
			Check: probe.Check{Interval: probe.DefaultInterval, SuccessThreshold: 1, FailureThreshold: 3},
		}
	}
	var probes atomic.Int64
	engine := probe.New(probe.Options{
		Clock: clock, Tick: probe.DefaultInterval, Jitter: func() float64 { return 0 },
		Targets: func(context.Context) ([]probe.Target, error) { return targets, nil },
		Probe: func(_ context.Context, t probe.Target) probe.Result {
			defer probes.Add(1)
			i := t.Incarnation
			if clock.Now().Unix()%300 == 0 {
				levels[i] = float64(50*time.Millisecond) * math.Pow(40, draws[i].Float64())
			}
			return probe.Result{Verdict: probe.Healthy, Latency: time.Duration(levels[i] * (0.5 + draws[i].Float64()))}
		},
		Report: func(_ context.Context, t probe.Transition) error {
			reports[t.Incarnation] = append(reports[t.Incarnation], t)
			return nil
		},
	})
	var running sync.WaitGroup
	running.Go(func() { engine.Run(ctx) })
	for range day / probe.DefaultInterval {
		waitBriefly(func() bool { return probes.CompareAndSwap(int64(n), 0) })
		probes.Store(0)
		clock.Step(probe.DefaultInterval)
	}
	cancel()
	running.Wait()
	return reports
}

// skippingClock is a Temporal interceptor that counts the activity attempts of Proxy workflows and their children. It
// also skips the retry delays of wire.ActivityTurn, with which a Proxy waits for its turn to be replaced.
type skippingClock struct {
	interceptor.InterceptorBase
	attempts atomic.Int64
	waits    sync.Map // *turnWait by proxy/NAMESPACE/NAME
}

// turnWait holds the simulated time of one workflow. Each denied attempt of wire.ActivityTurn sends its retry
// delay on delays. It then receives from retry whether that delay ends before the next health signal is due.
type turnWait struct {
	now    time.Duration
	delays chan time.Duration
	retry  chan bool
	// skipped is the simulated time of the current wait, in nanoseconds.
	skipped atomic.Int64
}

// of returns the same turnWait for the workflow of a Proxy and for its children.
func (c *skippingClock) of(workflowID string) *turnWait {
	proxy := strings.Join(strings.Split(workflowID, "/")[:3], "/")
	w, _ := c.waits.LoadOrStore(proxy, &turnWait{delays: make(chan time.Duration), retry: make(chan bool)})
	return w.(*turnWait)
}

func (w *turnWait) passUntil(tb testing.TB, until time.Duration) {
	for retry := true; retry; w.retry <- retry {
		select {
		case delay := <-w.delays:
			w.now = min(w.now+delay, until)
			retry = w.now < until
		case <-time.After(5 * waitTimeout):
			tb.Error("a waiting Proxy does not poll for its turn")
			return
		}
	}
}

func (c *skippingClock) InterceptActivity(_ context.Context, next interceptor.ActivityInboundInterceptor) interceptor.ActivityInboundInterceptor {
	return &skippingActivity{next, c}
}

type skippingActivity struct {
	interceptor.ActivityInboundInterceptor
	clock *skippingClock
}

func (a *skippingActivity) ExecuteActivity(ctx context.Context, in *interceptor.ExecuteActivityInput) (any, error) {
	info := activity.GetInfo(ctx)
	if info.WorkflowType.Name == wire.WorkflowProxy || wire.IsOperation(info.WorkflowType.Name) {
		a.clock.attempts.Add(1)
	}

	turn, _ := append(in.Args, nil)[0].(wire.TurnInput)
	if !turn.Wait {
		return a.ActivityInboundInterceptor.ExecuteActivity(ctx, in)
	}

	// The delay grows with the age of the wait, which must include the time that was skipped.
	wait := a.clock.of(info.WorkflowExecution.ID)
	turn.WaitingSince = turn.WaitingSince.Add(-time.Duration(wait.skipped.Load()))
	in.Args[0] = turn
	result, err := a.ActivityInboundInterceptor.ExecuteActivity(ctx, in)

	denied, ok := result.(wire.StillWaiting)
	if !ok || !strings.Contains(denied.For, "waiting for") {
		return result, err
	}

	select {
	case wait.delays <- denied.After:
		if <-wait.retry {
			wait.skipped.Add(int64(denied.After))

			return wire.StillWaiting{For: denied.For, After: time.Millisecond}, nil
		}
	case <-ctx.Done():
	}

	wait.skipped.Store(0) // a signal ends this wait

	return wire.StillWaiting{For: denied.For, After: 12 * time.Hour}, nil
}
