package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	sdkworker "go.temporal.io/sdk/worker"

	"example.com/fairlead/internal/status/attention"
	"example.com/fairlead/starter"
	"example.com/fairlead/temporal/heartbeat"
	"example.com/fairlead/worker"
)

// cachedWorkflows is the size of Temporal's sticky workflow cache, at about 30 KB per entry. Eviction is cheap:
// when the workflow is next signaled, it replays only the history of its current run, which is short.
const cachedWorkflows = 2000

func (r *runner) addWorker(ctx context.Context) error {
	sdkworker.SetStickyWorkflowCacheSize(cachedWorkflows) // for the whole process
	limitHeapGrowth()
	if err := r.mgr.AddReadyzCheck("temporal", temporalReady(r.temporal, r.temporalOptions.Namespace)); err != nil {
		return fmt.Errorf("add the Temporal readiness check: %w", err)
	}
	work := worker.Options{Temporal: r.temporal, Kubernetes: r.live, Log: r.log, Skew: &heartbeat.SkewMeter{}}
	polling := make(chan struct{})
	work.OnPolling = func() {
		close(polling)

		if r.onPolling != nil {
			r.onPolling()
		}
	}

	signaller := &starter.Signaller{Temporal: r.temporal}
	work.Queues = append(work.Queues, r.notificationQueue())
	if r.manager.managesProxies() {
		if err := r.managePools(&work); err != nil {
			return err
		}
		if err := r.manageProxies(&work, signaller); err != nil {
			return err
		}
		if err := r.addResumer(ctx); err != nil {
			return err
		}
	}
	if r.manager.managesAddons() {
		var err error
		if work.Addons, err = r.addonOptions(ctx, signaller); err != nil {
			return err
		}
		work.Queues = append(work.Queues, r.gitSyncQueue(r.sources.Load(), work.Addons.Activities.Previewer))
	}

	crds := &crdCheck{config: r.rest, log: r.log}
	if err := r.mgr.AddReadyzCheck("crds", crds.ready); err != nil {
		return fmt.Errorf("add the CRD readiness check: %w", err)
	}

	if err := r.mgr.Add(anyReplica(func(ctx context.Context) error { return r.runWorker(ctx, work, crds) })); err != nil {
		return fmt.Errorf("add the worker: %w", err)
	}

	warning := func() string { return cmp.Or(crds.warning(), work.Skew.Warning()) }

	return errors.Join(r.mgr.Add(anyReplica(r.heartbeat(attention.Workers, warning))), r.addWorkflowRepair(signaller, polling))
}

// runWorker waits until the CRDs are recent enough and Temporal is available, and then polls for tasks. The wait does not
// delay health probes, because the manager runs the prober separately.
func (r *runner) runWorker(ctx context.Context, work worker.Options, crds *crdCheck) error {
	if r.manager.managesAddons() && !crds.await(ctx) {
		return nil
	}

	check, err := dial(ctx, r.temporalOptions)
	if err != nil {
		return err
	}
	check.Close()
	return worker.Run(ctx, work)
}

// manageProxies enables the Proxy workflows and adds their background tasks.
func (r *runner) manageProxies(work *worker.Options, signaller *starter.Signaller) error {
	providers, err := r.providers()
	if err != nil {
		return err
	}
	if err := r.leaseAPI.Check(); err != nil {
		return err
	}
	work.Providers, work.API, work.Cluster, work.LegacyFinalizer = providers, r.leaseAPI, r.cluster, r.legacyFinalizer
	if work.ProviderMetrics, err = worker.NewProviderMetrics(r.metrics); err != nil {
		return err
	}
	if work.Sweeps, err = r.sweepOptions(signaller); err != nil {
		return err
	}
	if err := r.addProber(signaller); err != nil {
		return err
	}
	wake := worker.WakeOptions{Cache: r.mgr.GetClient(), Wake: signaller, Providers: providers, Log: r.log}
	if err := r.mgr.Add(anyReplica(func(ctx context.Context) error {
		worker.WakeMoved(ctx, wake)
		return nil
	})); err != nil {
		return fmt.Errorf("watch the providers file: %w", err)
	}
	return nil
}
