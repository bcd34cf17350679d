// Package worker registers and runs the workflows and activities, with one task queue
// per provider. It also runs the prober and reacts to changes of the providers file.
package worker

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"go.temporal.io/sdk/activity"
	temporalclient "go.temporal.io/sdk/client"
	"go.temporal.io/sdk/interceptor"
	sdkworker "go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon/watch"
	"example.com/fairlead/activities/events"
	"example.com/fairlead/activities/provider"
	proxyactivities "example.com/fairlead/activities/proxy"
	"example.com/fairlead/temporal/conn"
	"example.com/fairlead/temporal/heartbeat"
	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/worker/planversion"
	"example.com/fairlead/workflows/proxy"
)

const (
	// stopTimeout is how long a stopping worker waits for running activities.
	stopTimeout = 20 * time.Second
	startRetry  = 10 * time.Second
	// eventsTimeout is how long a stopping worker waits for queued Events to be written.
	eventsTimeout = 2 * time.Second
	// maxHeartbeatDelay limits how long the SDK holds back a heartbeat on the task queues in Options.Queues.
	// With the default, 80% of the heartbeat timeout, a busy worker would miss the timeout.
	maxHeartbeatDelay = 3 * time.Second
)

// Options configure Run.
type Options struct {
	Temporal temporalclient.Client
	// Kubernetes is an uncached client.
	Kubernetes client.Client
	// Providers is nil to disable Proxies.
	Providers *provider.Registry
	// ProviderMetrics counts provider calls. It may be nil.
	ProviderMetrics *ProviderMetrics
	// API configures the client that queries leases and ban reports.
	API proxyactivities.DrainOptions
	// Cluster identifies the cluster that holds the objects.
	Cluster proxyactivities.Cluster
	// LegacyFinalizer, if set, is removed together with Fairlead's finalizer.
	LegacyFinalizer string
	// Sweeps is nil to disable the Proxy sweeps.
	Sweeps *SweepOptions
	// Addons is nil to disable add-ons.
	Addons *AddonOptions
	// Queues are additional task queues to serve.
	Queues []Queue
	Log    *slog.Logger
	// OnPolling, if set, is called once, after the task queue workers have started. It is called even if a
	// provider's worker failed to start; that worker is retried in the background.
	OnPolling func()
	// Skew measures the worker's clock against Temporal's. It may be nil.
	Skew *heartbeat.SkewMeter

	onFatal func(queue string, err error)
}

// Queue is the task queue of one controller.
type Queue struct {
	Name string
	// Register adds the controller's workflows and activities. It is called again
	// whenever the worker restarts.
	Register func(sdkworker.Registry, *events.Recorder)
}

// serve serves all task queues until ctx is canceled.
func serve(ctx context.Context, o Options) error {
	recorder := events.NewRecorder(o.Kubernetes, o.Log)
	defer closeEvents(recorder)
	q := queues{options: o, events: recorder, running: map[string]queue{}}
	defer q.stopAll(stopAllTimeout) // stops the workers concurrently, to fit in the pod's termination grace period
	if o.Addons != nil {
		watching, stop := context.WithCancel(ctx)
		var watcher sync.WaitGroup
		watcher.Go(func() { watch.Waits(watching, &o.Addons.Activities) })
		defer watcher.Wait()
		defer stop()
		for name, w := range addonWorkers(o, recorder) {
			if err := q.start(name, w); err != nil {
				return err
			}
		}
	}
	for _, extra := range o.Queues {
		options := workerOptions(o, extra.Name)
		options.MaxHeartbeatThrottleInterval = maxHeartbeatDelay
		w := sdkworker.New(o.Temporal, extra.Name, options)
		extra.Register(w, recorder)
		if err := q.start(extra.Name, w); err != nil {
			return err
		}
	}
	if o.Providers == nil {
		o.OnPolling()
		<-ctx.Done()
		return nil
	}
	if err := q.start(wire.QueueMain, newMainWorker(o, recorder)); err != nil {
		return err
	}
	return q.followProviders(ctx)
}

// newMainWorker returns the worker for Proxies and their sweeps.
func newMainWorker(o Options, recorder *events.Recorder) sdkworker.Worker {
	main := sdkworker.New(o.Temporal, wire.QueueMain, workerOptions(o, wire.QueueMain))
	main.RegisterWorkflowWithOptions(proxy.Workflow, workflow.RegisterOptions{Name: wire.WorkflowProxy})

	objects := &proxyactivities.Objects{Client: o.Kubernetes, Providers: o.Providers, Cluster: o.Cluster, LegacyFinalizer: o.LegacyFinalizer, Events: recorder}
	if o.Sweeps != nil {
		objects.Cache = o.Sweeps.Cache
	}
	register(main, wire.ActivityTurn, objects.AwaitTurn)
	registerProxyOperations(main, o)
	register(main, wire.ActivityClaim, objects.Claim)
	register(main, wire.ActivityPublish, objects.Publish)
	register(main, wire.ActivityRelease, objects.Release)
	register(main, wire.ActivityReplace, objects.AskForReplacement)
	leases := proxyactivities.NewDrains(o.API)
	register(main, wire.ActivityDrained, leases.AwaitDrained)
	register(main, wire.ActivityBans, leases.CountBans)
	register(main, wire.ActivityEndedLeases, leases.CountEndedLeases)
	registerSweeps(main, o)
	return main
}

// closeEvents flushes queued Events for up to eventsTimeout.
func closeEvents(recorder *events.Recorder) {
	ctx, cancel := context.WithTimeout(context.Background(), eventsTimeout)
	defer cancel()
	recorder.Close(ctx)
}

// newActivityWorker returns the worker of a task queue that has no workflows. Idle workflow pollers would wake the
// process ten times a second.
func newActivityWorker(o Options, name string, options sdkworker.Options) sdkworker.Worker {
	options.DisableWorkflowWorker = true

	return sdkworker.New(o.Temporal, name, options)
}

func workerOptions(o Options, name string) sdkworker.Options {
	return sdkworker.Options{
		Identity:          planversion.Identity(name),
		WorkerStopTimeout: stopTimeout,
		OnFatalError:      func(err error) { o.onFatal(name, err) },
		Interceptors:      []interceptor.WorkerInterceptor{cmp.Or(o.Skew, &heartbeat.SkewMeter{}), conn.Failures(classify), &stopRenders{}},
		// The default of 1 s fails workflow tasks when the process is short of CPU.
		DeadlockDetectionTimeout: 5 * time.Second,
		// During and after a burst, the SDK's default pollers can all move to the sticky queue, which only has
		// tasks of workflows that this worker has cached. New workflows then wait on the normal queue for up to a
		// minute. Autoscaling pollers always poll the normal queue too.
		WorkflowTaskPollerBehavior: sdkworker.NewPollerBehaviorAutoscaling(sdkworker.PollerBehaviorAutoscalingOptions{
			InitialNumberOfPollers: 2, MaximumNumberOfPollers: 4,
		}),
	}
}

func register(w sdkworker.Worker, name string, fn any) {
	w.RegisterActivityWithOptions(fn, activity.RegisterOptions{Name: name})
}

// queues runs the task queue workers, including one per provider in the providers file.
type queues struct {
	options Options
	events  *events.Recorder
	running map[string]queue
	// others are the workers that do not depend on the providers file.
	others []sdkworker.Worker
	// stopping tracks the workers that are shutting down.
	stopping sync.WaitGroup
}

type queue struct {
	provider provider.Provider
	worker   sdkworker.Worker
}

// start starts a worker that does not depend on the providers file.
func (q *queues) start(name string, w sdkworker.Worker) error {
	if err := w.Start(); err != nil {
		return fmt.Errorf("%w: %s: %w", errNotStarted, name, err)
	}
	q.others = append(q.others, w)
	return nil
}

// followProviders starts and stops workers as the providers file changes, until ctx is canceled.
func (q *queues) followProviders(ctx context.Context) error {
	changed := q.options.Providers.Changed()
	retry := time.NewTicker(startRetry) // retries workers that failed to start
	defer retry.Stop()
	for {
		q.reconcile()
		q.options.OnPolling() // wrapped in sync.OnceFunc, so only the first call has an effect
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-retry.C:
		}
	}
}

func (q *queues) reconcile() {
	for name, was := range q.running {
		if now, err := q.options.Providers.Get(name); err != nil || now != was.provider {
			q.stopping.Go(was.worker.Stop)
			q.options.Sweeps.deleteMetrics(name)
			delete(q.running, name)
		}
	}
	for _, name := range q.options.Providers.Names() {
		if _, ok := q.running[name]; ok {
			continue
		}
		cluster := q.options.Providers.ClusterID()
		p, err := q.options.Providers.Get(name)
		if err != nil || !q.options.Providers.Serves(cluster) {
			continue // the registry has just changed, so reconcile runs again
		}

		taskQueue := wire.ProviderQueue(name)
		w := newActivityWorker(q.options, taskQueue, workerOptions(q.options, taskQueue))
		observed := &instrumented{Provider: p, name: name, metrics: q.options.ProviderMetrics}
		acts := &proxyactivities.Instances{Client: q.options.Kubernetes, Provider: observed, ClusterID: cluster, Events: q.events}
		register(w, wire.ActivityPrepare, acts.Prepare)
		register(w, wire.ActivityCreate, acts.Create)
		register(w, wire.ActivityGet, acts.Get)
		register(w, wire.ActivityAwaitInstance, acts.AwaitInstance)
		register(w, wire.ActivityDelete, acts.Delete)
		register(w, wire.ActivityAwaitDeletion, acts.AwaitDeletion)
		monitor := registerProviderSweep(w, q.options, name, observed)
		register(w, wire.ActivityDisown, acts.Disown)
		if err := w.Start(); err != nil {
			q.options.Log.Error("cannot start the provider's worker; retrying", "provider", name, "error", err)
			continue
		}
		q.running[name] = queue{provider: p, worker: withMonitor(w, monitor)}
	}
}

func (q *queues) stopAll(within time.Duration) {
	for _, w := range q.others {
		q.stopping.Go(w.Stop)
	}
	for _, r := range q.running {
		q.stopping.Go(r.worker.Stop)
	}
	if !waitTimeout(&q.stopping, within) {
		q.options.Log.Warn("activities are still running at shutdown; Temporal will retry them", "after", within)
	}
}
