package app

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/pflag"
	temporalclient "go.temporal.io/sdk/client"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/proxy"
	apiclient "example.com/fairlead/api/client"
	"example.com/fairlead/cmd/app/chartsecrets"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/pkg/kube/unreadable"
	"example.com/fairlead/internal/pkg/settingstore"
	"example.com/fairlead/internal/proxies/gateway"
	"example.com/fairlead/temporal/conn"
	"example.com/fairlead/temporal/runs"
)

// settings are shared by the components of one process.
type settings struct {
	rest            *rest.Config
	temporal        temporalclient.Client
	temporalOptions conn.Options
	log             *slog.Logger

	// suspects is filled by the Temporal client, and temporalFlags select its namespace in the Temporal CLI.
	suspects      *runs.StallSuspects
	temporalFlags string
	// writes is filled by the Temporal client.
	writes *conn.Writes

	// stateDir is set if all components run in this process. The API can then change their configuration.
	stateDir string
	// alone is true if no other process can run a component of this installation.
	alone bool
	// retention, if set, is how long the starter makes Temporal retain closed runs.
	retention time.Duration

	providersFile   string
	defaultProbeURL string
	legacyFinalizer string
	traceProbes     bool
	leaseAPI        proxy.DrainOptions
	poolListHosts   []string

	// cluster is the value of --cluster-id. Its ID method returns the ID that proxy instances are tagged with.
	cluster proxy.Cluster

	manager managerSettings
	api     apiSettings
	sweeps  sweepSettings
	addons  addonSettings
	notify  notifySettings
	stored  storeSettings
	console ConsoleSettings
	// generator has the flags with which a starter generates the chart's Secrets.
	generator chartsecrets.Keeper
	// checkedGateway is the address at which the API checks the gateways. It is a pointer, because Combined learns
	// the address after it has copied its settings.
	checkedGateway *string
	// separateGateway is what an API without a gateway in its process reports to clients.
	separateGateway apiclient.Gateway
	// gatewayOptions are those of the gateway in this process. They are empty if it has none.
	gatewayOptions *gateway.Options
	// machineHealth, if set, reports the state of the servers and resources that Combined runs on.
	machineHealth func() []apiclient.Component
	// onPolling, if set, is called once the worker serves all its queues.
	onPolling func()
	// duringOutage, if set, is called when the Kubernetes API is unavailable at startup. Its context is
	// canceled once the Kubernetes API responds.
	duringOutage func(*runner, context.Context) error
}

func defaultSettings() settings {
	return settings{api: defaultAPISettings(), sweeps: defaultSweepSettings(), addons: defaultAddonSettings(), checkedGateway: new(string), gatewayOptions: &gateway.Options{}, suspects: &runs.StallSuspects{}, writes: &conn.Writes{}}
}

func (s *settings) addProvidersFile(f *pflag.FlagSet) {
	f.StringVar(&s.providersFile, "providers", "providers.yaml", "providers `file`; reloaded when it changes")
}

func (s *settings) addProviderFlags(f *pflag.FlagSet) {
	s.addProvidersFile(f)
	f.StringVar(&s.defaultProbeURL, "default-probe-url", "", "`URL` to probe through proxies whose healthCheck sets none")
	f.StringVar(&s.legacyFinalizer, "legacy-finalizer", "", "`finalizer` of the operator that previously managed the Proxies; removed together with Fairlead's own")
}

func (s *settings) addTraceFlag(f *pflag.FlagSet) {
	f.BoolVar(&s.traceProbes, "trace-health-probes", false, "record a span for every health probe when tracing is enabled by OTEL_* variables")
}

func addClusterFlag(f *pflag.FlagSet, cluster *proxy.Cluster) {
	f.StringVar((*string)(cluster), "cluster-id", "", "cluster `ID` recorded on instances (default: the ID that was restored, or the UID of namespace kube-system)")
}

// addLeaseFlags registers the flags with which the worker reaches the API.
func (s *settings) addLeaseFlags(f *pflag.FlagSet) {
	f.StringVar(&s.leaseAPI.URL, proxy.FlagAPIURL, "", "`URL` of the API, queried for active leases; without it a replacement waits for the full drainTimeout")
	f.StringVar(&s.leaseAPI.TokenFile, proxy.FlagAPITokenFile, "", "`file` containing an API token with the read scope; read on every request")
}

// runner runs the components of one process on a shared object cache.
type runner struct {
	settings
	mgr manager.Manager
	// watches tracks the cache of mgr.
	watches *kube.WatchTracker
	// live is a client that bypasses the cache.
	live      client.Client
	clusterID string
	// metrics is the Prometheus registry of this process.
	metrics *prometheus.Registry
	// registry holds the providers. It is loaded on first use.
	registry *provider.Registry
	// store is nil without --settings-secret.
	store *settingstore.Store
	// sources renders add-ons. It is nil unless this process runs the add-on worker.
	sources atomic.Pointer[source.Sources]
}

// adder adds one component to the manager.
type adder func(r *runner, ctx context.Context) error

// run runs the components until ctx is canceled.
func run(ctx context.Context, s settings, add ...adder) error {
	s.log = slog.Default()
	scheme, err := kube.Scheme()
	if err != nil {
		return err
	}
	r := &runner{settings: s}
	if r.metrics, err = processMetrics(); err != nil {
		return err
	}

	// This is for the live client and the cache. The add-on engine uses r.rest, and sees objects as they are stored.
	s.rest = unreadable.Config(s.rest)

	if r.live, err = client.New(s.rest, client.Options{Scheme: scheme}); err != nil {
		return fmt.Errorf("create the Kubernetes client: %w", err)
	}

	r.watches = kube.NewWatchTracker(r.live, kube.WatchCheckInterval, r.log)

	if err := r.openStore(); err != nil {
		return err
	}

	if r.clusterID, err = r.connect(ctx); err != nil {
		return err
	}

	r.mgr, err = newManager(ctx, s, scheme, r.live, r.watches)
	if err != nil {
		return err
	}

	for _, a := range append([]adder{(*runner).followStore}, add...) {
		if err := a(r, ctx); err != nil {
			return err
		}
	}
	if err := r.mgr.Start(ctx); err != nil {
		return fmt.Errorf("run: %w", err)
	}
	return nil
}

// limitHeapGrowth lowers the default GOGC of a process that is mostly idle. The heap of a burst stays in use,
// fragmented, long afterwards.
func limitHeapGrowth() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(50)
	}
}

// anyReplica is a manager.Runnable that runs in every replica, without leader election.
type anyReplica func(ctx context.Context) error

func (f anyReplica) Start(ctx context.Context) error { return f(ctx) }
func (anyReplica) NeedLeaderElection() bool          { return false }
