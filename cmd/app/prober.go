package app

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"sync"
	"time"

	"go.opentelemetry.io/otel"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	apiclient "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/proxies/probe"
	"example.com/fairlead/internal/status/attention"
	"example.com/fairlead/starter"
	"example.com/fairlead/worker"
)

// Leader election timings for the prober. They are shorter than the usual 15 s, 10 s and 2 s to speed up a
// failover, during which nothing is probed. Short timings make it easier to lose the Lease by accident, but that
// restarts only the prober, not the process.
const (
	proberLeaseDuration = 10 * time.Second
	proberRenewDeadline = 7 * time.Second
	proberRetryPeriod   = time.Second
)

// addProber runs the prober in the one worker that holds its Lease.
func (r *runner) addProber(workflows *starter.Signaller) error {
	vectors, err := probe.NewVectors(r.metrics)
	if err != nil {
		return err
	}
	options := worker.ProbeOptions{
		Cache: r.mgr.GetClient(), Kubernetes: r.live, Signaller: workflows, Observed: workflows.Observed, OperationHealth: workflows.OperationHealth,
		DefaultURL: r.defaultProbeURL, Metrics: vectors, Log: r.log, Providers: r.registry,
	}

	options.Meter = &probe.UsageMeter{Kubernetes: r.live, Totals: r.probeTotals(), Log: r.log}
	if r.leaseAPI.URL != "" {
		api, err := r.leaseClient()
		if err != nil {
			return fmt.Errorf("add the prober: %w", err)
		}
		options.Meter.Limits = api.ByteLimits
	}
	if r.traceProbes {
		options.Tracer = otel.Tracer("fairlead")
	}
	run := func(ctx context.Context) {
		var beating sync.WaitGroup
		beating.Go(func() { _ = r.heartbeat(attention.Prober, nil)(ctx) }) // it returns no error
		worker.Probe(ctx, options)
		beating.Wait()
	}
	if err := r.mgr.Add(anyReplica(func(ctx context.Context) error {
		if r.alone {
			run(ctx)
			return nil
		}
		lock, err := r.proberLock(ctx)
		for err == nil && ctx.Err() == nil {
			err = whileLeading(ctx, lock, run)
		}
		return err
	})); err != nil {
		return fmt.Errorf("add the prober: %w", err)
	}
	return nil
}

// leaseClient returns a client with which the worker calls the API. It does not retry.
func (r *runner) leaseClient() (*apiclient.Client, error) {
	transport := fileutil.APITransport(&http.Transport{TLSHandshakeTimeout: 10 * time.Second, IdleConnTimeout: time.Minute})

	return apiclient.New(apiclient.Options{URL: r.leaseAPI.URL, TokenFile: r.leaseAPI.TokenFile, Patience: -1, HTTPClient: &http.Client{Transport: transport}})
}

// probeTotals names the ConfigMap through which the prober passes its bytes to the API.
func (r *runner) probeTotals() client.ObjectKey {
	return client.ObjectKey{Namespace: r.addons.system, Name: r.manager.scopedName("fairlead-probe-usage")}
}

func (r *runner) probeUsage(ctx context.Context) ([]apiclient.UsageRow, error) {
	return probe.ReadUsage(ctx, r.live, r.probeTotals())
}

func (r *runner) proberLock(ctx context.Context) (resourcelock.Interface, error) {
	namespace, err := findElectionNamespace(ctx, r.manager.electionNamespace, podNamespaceFile, r.live)
	if err != nil {
		return nil, err
	}
	config := rest.CopyConfig(r.rest)
	config.Timeout = proberRenewDeadline / 2 // a single hung request must not cause the Lease to be lost
	leases, err := coordination.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("create the client for the prober's Lease: %w", err)
	}
	host, _ := os.Hostname() // an error is harmless: the random suffix below makes the identity unique
	return &resourcelock.LeaseLock{
		LeaseMeta:  metav1.ObjectMeta{Namespace: namespace, Name: r.manager.scopedName("fairlead-prober")},
		Client:     leases,
		LockConfig: resourcelock.ResourceLockConfig{Identity: host + "_" + rand.Text()},
	}, nil
}

// whileLeading acquires lock, then calls `run` once. The context that it passes is canceled when the lock is lost
// or ctx is canceled.
func whileLeading(ctx context.Context, lock resourcelock.Interface, run func(context.Context)) error {
	leading, ended := make(chan context.Context, 1), make(chan struct{})
	elector, err := leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{
		Lock: lock, Name: "prober", ReleaseOnCancel: true,
		LeaseDuration: proberLeaseDuration, RenewDeadline: proberRenewDeadline, RetryPeriod: proberRetryPeriod,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) { leading <- ctx },
			OnStoppedLeading: func() { close(ended) },
		},
	})
	if err != nil {
		return fmt.Errorf("elect the prober: %w", err)
	}
	go elector.Run(ctrl.LoggerInto(ctx, ctrl.Log.WithName("prober")))
	select {
	case term := <-leading:
		run(term)
		<-ended
	case <-ended:
	}
	return nil
}
