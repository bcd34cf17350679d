package worker

import (
	"context"
	"sync"

	sdkworker "go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/proxy"
	"example.com/fairlead/activities/sweep"
	"example.com/fairlead/temporal/wire"
	workflows "example.com/fairlead/workflows/sweep"
)

// SweepOptions configure the sweeps.
type SweepOptions struct {
	// Cache holds the Proxies.
	Cache     client.Reader
	Workflows sweep.Workflows
	Orphans   sweep.Orphans
	Checks    sweep.Checks
	Metrics   *sweep.Metrics
}

// registerSweeps adds the provider sweep workflow, the object sweep workflow and the object sweep activity to
// the worker of the main task queue.
func registerSweeps(main sdkworker.Worker, o Options) {
	if o.Sweeps == nil {
		return
	}
	main.RegisterWorkflowWithOptions(workflows.Provider, workflow.RegisterOptions{Name: wire.WorkflowSweep})
	main.RegisterWorkflowWithOptions(workflows.Objects, workflow.RegisterOptions{Name: wire.WorkflowObjectSweep})
	objects := &sweep.Objects{Cache: o.Sweeps.Cache, Live: o.Kubernetes, Workflows: o.Sweeps.Workflows, Providers: o.Providers, Shared: len(o.Sweeps.Orphans.Namespaces) > 0, Log: o.Log}
	register(main, wire.ActivitySweepObjects, andUnstarted(o, wire.ProxyOperations(), objects.Sweep))
}

// registerProviderSweep registers a provider's sweep activities and returns its health monitor.
func registerProviderSweep(w sdkworker.Worker, o Options, name string, p provider.Provider) (monitor func(context.Context)) {
	if o.Sweeps == nil {
		return func(context.Context) {}
	}
	acts := &sweep.Provider{
		Name: name, Type: o.Providers.Type(name), Provider: p,
		Cache: o.Sweeps.Cache, Live: o.Kubernetes, Workflows: o.Sweeps.Workflows,
		Cluster: o.Cluster, Orphans: o.Sweeps.Orphans, Checks: o.Sweeps.Checks, Metrics: o.Sweeps.Metrics, Log: o.Log,
		OfferTurn: (&proxy.Objects{Client: o.Kubernetes, Cache: o.Sweeps.Cache, Providers: o.Providers}).OfferTurn,
	}
	register(w, wire.ActivitySweep, acts.Sweep)
	register(w, wire.ActivityDeleteOrphan, acts.DeleteOrphan)
	return acts.Monitor
}

// deleteMetrics deletes the sweep metrics of a provider that was removed or reconfigured.
func (o *SweepOptions) deleteMetrics(name string) {
	if o != nil {
		o.Metrics.Forget(name)
	}
}

// monitoredWorker stops a provider's health monitor together with its worker.
type monitoredWorker struct {
	sdkworker.Worker
	cancel  context.CancelFunc
	monitor sync.WaitGroup
}

func withMonitor(w sdkworker.Worker, monitor func(context.Context)) sdkworker.Worker {
	ctx, cancel := context.WithCancel(context.Background())
	m := &monitoredWorker{Worker: w, cancel: cancel}
	m.monitor.Go(func() { monitor(ctx) })
	return m
}

func (m *monitoredWorker) Stop() {
	m.cancel()
	m.Worker.Stop()
	m.monitor.Wait()
}
