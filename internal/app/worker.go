package app

import (
	"context"
	"fmt"

	sdkworker "go.temporal.io/sdk/worker"

	"example.com/fairlead/starter"
	"example.com/fairlead/worker"
)

// cachedWorkflows is the size of the sticky workflow cache, at about 30 KB per entry. An evicted
// workflow replays one short run when it is next signaled.
const cachedWorkflows = 2000

func (p *runner) addWorker(ctx context.Context) error {
	sdkworker.SetStickyWorkflowCacheSize(cachedWorkflows) // for the whole process
	if err := p.mgr.AddReadyzCheck("temporal", temporalReady(p.temporal, p.temporalOptions.Namespace)); err != nil {
		return fmt.Errorf("add the Temporal readiness check: %w", err)
	}
	work := worker.Options{Temporal: p.temporal, Kubernetes: p.live, Log: p.log, OnPolling: p.onPolling}
	signaller := &starter.Signaller{Temporal: p.temporal}
	work.Queues = append(work.Queues, p.notificationQueue())
	if p.manager.managesProxies() {
		if err := p.managePools(&work); err != nil {
			return err
		}
		if err := p.manageProxies(&work, signaller); err != nil {
			return err
		}
	}
	if p.manager.managesAddons() {
		var err error
		if work.Addons, err = p.addonOptions(ctx, signaller); err != nil {
			return err
		}
		work.Queues = append(work.Queues, p.gitSyncQueue(work.Addons))
	}
	if err := p.mgr.Add(anyReplica(func(ctx context.Context) error { return p.runWorker(ctx, work) })); err != nil {
		return fmt.Errorf("add the worker: %w", err)
	}
	return nil
}

// runWorker waits until Temporal is available and then polls for tasks. The prober runs independently and does
// not wait.
func (p *runner) runWorker(ctx context.Context, work worker.Options) error {
	check, err := dial(ctx, p.temporalOptions)
	if err != nil {
		return err
	}
	check.Close()
	return worker.Run(ctx, work)
}

// manageProxies enables the Proxy workflows and adds their background tasks.
func (p *runner) manageProxies(work *worker.Options, signaller *starter.Signaller) error {
	providers, err := p.providers()
	if err != nil {
		return err
	}
	if err := p.leases.Check(); err != nil {
		return err
	}
	work.Providers, work.API, work.Cluster, work.LegacyFinalizer = providers, p.leases, p.cluster, p.legacyFinalizer
	if work.ProviderMetrics, err = worker.NewProviderMetrics(p.metrics); err != nil {
		return err
	}
	if work.Sweeps, err = p.sweepOptions(signaller); err != nil {
		return err
	}
	if err := p.addProber(signaller); err != nil {
		return err
	}
	wake := worker.WakeOptions{Cache: p.mgr.GetClient(), Wake: signaller, Providers: providers, Log: p.log}
	if err := p.mgr.Add(anyReplica(func(ctx context.Context) error {
		worker.WakeMoved(ctx, wake)
		return nil
	})); err != nil {
		return fmt.Errorf("watch the providers file: %w", err)
	}
	return nil
}
