package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	temporalclient "go.temporal.io/sdk/client"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/process"
	"example.com/fairlead/activities/provider/providertest"
	"example.com/fairlead/activities/proxy"
	"example.com/fairlead/activities/sweep"
	"example.com/fairlead/cmd/app"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/starter"
	"example.com/fairlead/temporal/conn"
	"example.com/fairlead/worker"
)

// This program re-executes itself to run the worker, the starter and the proxies. The first argument of the child
// process is one of these roles.
const (
	roleWorker  = "chaos-worker"
	roleStarter = "chaos-starter"
	roleProxy   = "chaos-proxy"
)

// roleSettings configures a worker or a starter.
type roleSettings struct {
	Seed       uint64
	Cloud      string
	Kubeconfig string
	// Temporal is the address of the server.
	Temporal  string
	Namespace string
	// Providers is the path of the providers file.
	Providers string
	CallLog   string
	// ProbeURL is the health check target.
	ProbeURL string
	// Owner is the pid of the chaos process. The proxies exit when it does.
	Owner int
}

// runRole runs the role that args names. isRole is false if args names none.
func runRole(args []string) (code int, isRole bool) {
	if len(args) < 3 {
		return 0, false
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	var err error
	switch args[1] {
	case roleWorker:
		err = runComponent(ctx, args[2], addWorker)
	case roleStarter:
		err = runComponent(ctx, args[2], addStarter)
	case roleProxy:
		err = runProxy(ctx, args[2], args[3:])
	default:
		return 0, false
	}
	if err != nil && ctx.Err() == nil {
		fmt.Fprintln(os.Stderr, "Error:", err)
		return 1, true
	}
	return 0, true
}

// runProxy is `fairlead proxy`, except that it exits with the owner process.
func runProxy(ctx context.Context, owner string, args []string) error {
	if err := providertest.FollowOwner(owner); err != nil {
		return err
	}
	return providertest.RunForward(ctx, args)
}

// component holds the dependencies of a worker or a starter.
type component struct {
	roleSettings
	// live bypasses the cache of mgr.
	live      client.Client
	mgr       manager.Manager
	temporal  temporalclient.Client
	signaller *starter.Signaller
	cluster   string
	log       *slog.Logger
}

func runComponent(ctx context.Context, file string, add func(context.Context, *component) error) error {
	c := &component{log: slog.New(slog.NewTextHandler(os.Stderr, nil))}
	slog.SetDefault(c.log)
	ctrl.SetLogger(logr.FromSlogHandler(c.log.Handler()))
	data, err := os.ReadFile(file) // #nosec G304 G703 -- written by the parent process
	if err != nil {
		return fmt.Errorf("read the role's settings: %w", err)
	}
	if err := json.Unmarshal(data, &c.roleSettings); err != nil {
		return fmt.Errorf("read the role's settings: %w", err)
	}
	rest, err := kube.Load(c.Kubeconfig)
	if err != nil {
		return fmt.Errorf("read the kubeconfig: %w", err)
	}
	scheme, err := kube.Scheme()
	if err != nil {
		return err
	}
	if c.live, err = client.New(rest, client.Options{Scheme: scheme}); err != nil {
		return fmt.Errorf("create the Kubernetes client: %w", err)
	}
	c.mgr, err = ctrl.NewManager(rest, ctrl.Options{Scheme: scheme, Cache: cache.Options{ByObject: starter.CacheByObject()}, Metrics: server.Options{BindAddress: "0"}})
	if err != nil {
		return fmt.Errorf("set up the manager: %w", err)
	}
	if c.temporal, err = conn.Dial(ctx, conn.Options{Address: c.Temporal, Namespace: c.Namespace, Log: c.log}); err != nil {
		return err
	}
	defer c.temporal.Close()
	c.signaller = &starter.Signaller{Temporal: c.temporal}
	err = retry(ctx, "read the cluster's identity", func(ctx context.Context) error {
		var err error
		c.cluster, err = proxy.Cluster("").ID(ctx, c.live)
		return err
	})
	if err != nil {
		return err
	}
	if err := add(ctx, c); err != nil {
		return err
	}
	return c.mgr.Start(ctx)
}

// addWorker sets up `fairlead worker` with fault-injecting providers. Orphan detection is off, because deleting
// orphaned instances would hide a leak from the test.
func addWorker(_ context.Context, c *component) error {
	providers, err := c.faultyProviders()
	if err != nil {
		return err
	}
	metrics, err := sweep.NewMetrics(prometheus.NewRegistry())
	if err != nil {
		return err
	}
	work := worker.Options{
		Temporal: c.temporal, Kubernetes: c.live, Providers: providers, Log: c.log,
		Sweeps: &worker.SweepOptions{Cache: c.mgr.GetClient(), Workflows: c.signaller, Orphans: sweep.Orphans{Mode: sweep.Off}, Metrics: metrics},
	}
	probes := worker.ProbeOptions{Cache: c.mgr.GetClient(), Signaller: c.signaller, DefaultURL: c.ProbeURL, Log: c.log}
	return errors.Join(
		c.mgr.Add(manager.RunnableFunc(func(ctx context.Context) error { return worker.Run(ctx, work) })),
		c.mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
			worker.Probe(ctx, probes)
			return nil
		})),
		c.mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
			if c.Cloud != "" { // A cloud may fail to list its zones, and only this retries the Proxy.
				worker.WakeMoved(ctx, worker.WakeOptions{Cache: c.mgr.GetClient(), Wake: c.signaller, Providers: providers, Log: c.log})
			}
			return nil
		})),
	)
}

func (c *component) faultyProviders() (*provider.Registry, error) {
	calls, err := openCallLog(c.CallLog)
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find the program that runs proxies: %w", err)
	}
	inner := process.Builder(process.Options{ClusterID: c.cluster, Command: []string{self, roleProxy, strconv.Itoa(c.Owner)}})
	kind := process.Type
	if c.Cloud != "" {
		kind = c.Cloud
		inner = app.CloudBuilders(c.cluster)[c.Cloud]
	}
	build := func(name string, settings json.RawMessage) (provider.Provider, error) {
		inside, err := inner(name, settings)
		if err != nil {
			return nil, err
		}
		return &injector{Provider: inside, name: name, seed: c.Seed, calls: calls, live: c.live, margin: time.Second}, nil
	}
	return provider.Load(c.Providers, map[string]provider.Builder{kind: build}, c.log)
}

// addStarter sets up `fairlead starter`. It omits leader election, so that two starters can run at once. It also
// creates no Temporal Schedules, because the chaos process starts the sweeps itself.
func addStarter(ctx context.Context, c *component) error {
	return starter.AddProxies(ctx, c.mgr, c.signaller)
}
