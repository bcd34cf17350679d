package app

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/pflag"
	"go.temporal.io/api/workflowservice/v1"
	temporalclient "go.temporal.io/sdk/client"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/metrics"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"

	addons "example.com/fairlead/api/addons/v1alpha1"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/pkg/ports"
	"example.com/fairlead/starter"
)

// managerSettings configure the controller-runtime manager.
type managerSettings struct {
	// Listen addresses; empty disables the endpoint.
	metricsAddress, healthAddress string

	// Namespaces of the Proxies; empty for all.
	namespaces []string
	// proxyNamespace reports whether a namespace was selected with --proxy-namespace.
	proxyNamespace bool
	// only is the value of --only: the controllers to run. Empty means both proxies and add-ons, except that with
	// --namespace it means just proxies.
	only []string

	leaderElect       bool
	electionNamespace string
}

const (
	flagMetricsAddress = "metrics-address"
	flagHealthAddress  = "health-address"
)

// addScopeFlags registers the flags that must be equal on all components of an installation.
func (s *managerSettings) addScopeFlags(f *pflag.FlagSet) {
	f.StringSliceVar(&s.namespaces, "namespace", nil, "comma-separated `namespaces` to watch for Proxies (default: all); use the same value on all components, and one Temporal namespace per installation")
	f.Func("proxy-namespace", "like --namespace, but orphans in the `namespace` are deleted only with --gc-allow-namespaced; empty means all", func(name string) error {
		s.proxyNamespace = s.proxyNamespace || name != ""
		return f.Set("namespace", name)
	})
}

// Values of --only.
const (
	onlyProxies = "proxies"
	onlyAddons  = "addons"
)

func (s *managerSettings) addOnlyFlag(f *pflag.FlagSet) {
	f.StringSliceVar(&s.only, "only", nil, "`controllers` to run: proxies, addons (default: both, or only proxies with --namespace)")
}

func (s *managerSettings) managesProxies() bool {
	return len(s.only) == 0 || slices.Contains(s.only, onlyProxies)
}

// managesAddons reports whether the add-on controller runs. Addons are cluster-scoped, so an installation with
// --namespace manages them only if --only names them.
func (s *managerSettings) managesAddons() bool {
	return len(s.only) == 0 && len(s.namespaces) == 0 || slices.Contains(s.only, onlyAddons)
}

// kinds returns the kinds whose caches must be synced for readiness.
func (s *managerSettings) kinds() []client.Object {
	var kinds []client.Object
	if s.managesProxies() {
		kinds = append(kinds, &crawl.Proxy{})
	}
	if s.managesAddons() {
		kinds = append(kinds, &addons.Addon{})
	}
	return kinds
}

// electionID names the Kubernetes Lease with which the starter's replicas elect a leader. The ConfigMap that
// stores the active alerts is named after it too.
func (s *managerSettings) electionID() string {
	if s.managesProxies() {
		return s.scopedName("fairlead-starter")
	}
	return "fairlead-starter-addons"
}

// scopedName appends a hash of the watched namespaces to name, so that installations with different --namespace
// values do not share a leader election Lease or the stored timeline of recent activity. It returns name unchanged
// if all namespaces are watched.
func (s *managerSettings) scopedName(name string) string {
	if len(s.namespaces) == 0 {
		return name
	}
	namespaces := slices.Compact(slices.Sorted(slices.Values(s.namespaces)))
	sum := sha256.Sum256([]byte(strings.Join(namespaces, ",")))
	return fmt.Sprintf("%s-%x", name, sum[:5])
}

// addServingFlags registers the metrics and health flags of components without an HTTP API.
func (s *managerSettings) addServingFlags(f *pflag.FlagSet) {
	f.StringVar(&s.metricsAddress, flagMetricsAddress, "", "`host:port` to serve Prometheus metrics on at /metrics, such as :9102 (default: disabled)")
	f.StringVar(&s.healthAddress, flagHealthAddress, "", "`host:port` to serve /healthz and /readyz on, such as :9103 (default: disabled)")
}

// check validates the flags. It also tries the listen addresses, because the manager binds them
// late and its error does not name the flag.
func (s *managerSettings) check() error {
	if slices.Contains(s.namespaces, "") { // to the cache, an empty name means all namespaces
		return errors.New("--namespace has an empty name: omit the flag to watch all namespaces")
	}
	for _, what := range s.only {
		if what != onlyProxies && what != onlyAddons {
			return fmt.Errorf("--only %q: must be %s or %s", what, onlyProxies, onlyAddons)
		}
	}
	if s.metricsAddress != "" && s.metricsAddress == s.healthAddress {
		return fmt.Errorf("--%s and --%s are both %s: use different addresses", flagMetricsAddress, flagHealthAddress, s.healthAddress)
	}
	var errs []error
	for _, l := range []struct{ flag, address string }{{flagMetricsAddress, s.metricsAddress}, {flagHealthAddress, s.healthAddress}} {
		if l.address != "" {
			errs = append(errs, ports.Check(l.address, "--"+l.flag))
		}
	}
	return errors.Join(errs...)
}

// scope returns the namespaces to cache, or nil for all.
func (s *managerSettings) scope() map[string]cache.Config {
	if len(s.namespaces) == 0 {
		return nil
	}
	scope := map[string]cache.Config{}
	for _, ns := range s.namespaces {
		scope[ns] = cache.Config{}
	}
	return scope
}

const flagElectionNamespace = "leader-election-namespace"

func (s *managerSettings) addElectionFlags(f *pflag.FlagSet) {
	f.BoolVar(&s.leaderElect, "leader-elect", false, "enable leader election, so that only one starter replica is active")
	s.addElectionNamespaceFlag(f)
}

func (s *managerSettings) addElectionNamespaceFlag(f *pflag.FlagSet) {
	f.StringVar(&s.electionNamespace, flagElectionNamespace, "", "`namespace` of the leader election Lease (default: the pod's namespace, or \"default\")")
}

// newManager creates the manager. To save memory, its cache drops managedFields and holds only the Secrets that
// have the cloud-init label.
func newManager(ctx context.Context, s settings, scheme *runtime.Scheme, live client.Reader, tracker *kube.WatchTracker) (manager.Manager, error) {
	byObject := starter.CacheByObject()
	byObject[&corev1.Secret{}] = cache.ByObject{Label: labels.SelectorFromSet(labels.Set{crawl.LabelCloudInit: "true"})}
	grace := 30 * time.Second
	o := manager.Options{
		Scheme:                  scheme,
		Cache:                   cache.Options{ByObject: byObject, DefaultNamespaces: s.manager.scope(), DefaultTransform: cache.TransformStripManagedFields()},
		Metrics:                 server.Options{BindAddress: cmp.Or(s.manager.metricsAddress, "0")},
		HealthProbeBindAddress:  s.manager.healthAddress,
		LeaderElection:          s.manager.leaderElect,
		LeaderElectionID:        s.manager.electionID(),
		GracefulShutdownTimeout: &grace,

		// Releasing the Lease on shutdown is safe, because the process exits when the manager stops.
		LeaderElectionReleaseOnCancel: true,
	}
	if s.manager.leaderElect {
		var err error
		if o.LeaderElectionNamespace, err = findElectionNamespace(ctx, s.manager.electionNamespace, podNamespaceFile, live); err != nil {
			return nil, err
		}

		if err := configureElection(&o, s.rest); err != nil {
			return nil, err
		}
	}

	if err := tracker.Install(s.rest, &o); err != nil {
		return nil, fmt.Errorf("set up the object cache: %w", err)
	}

	mgr, err := ctrl.NewManager(s.rest, o)
	if err != nil {
		return nil, fmt.Errorf("set up the manager: %w", err)
	}

	return mgr, errors.Join(mgr.Add(anyReplica(tracker.Run)), addHealth(mgr, s.manager.kinds()))
}

// podNamespaceFile is mounted with the service account token.
const podNamespaceFile = "/var/run/secrets/kubernetes.io/serviceaccount/namespace"

// findElectionNamespace returns the namespace for election Leases. That is `given` if it is set, and otherwise the
// pod's namespace, or "default" outside a pod. It checks that the namespace exists, because an election in a
// missing namespace retries forever.
func findElectionNamespace(ctx context.Context, given, podFile string, live client.Reader) (string, error) {
	name := given
	if name == "" {
		data, err := os.ReadFile(podFile) // #nosec G304 -- the file that Kubernetes mounts
		switch {
		case errors.Is(err, fs.ErrNotExist): // not in a pod
			name = corev1.NamespaceDefault
		case err != nil:
			return "", fmt.Errorf("read the pod's namespace (override with --%s): %w", flagElectionNamespace, err)
		default:
			name = strings.TrimSpace(string(data))
		}
	}
	if err := live.Get(ctx, types.NamespacedName{Name: name}, &corev1.Namespace{}); apierrors.IsNotFound(err) {
		return "", fmt.Errorf("leader election: namespace %q does not exist: create it or set --%s", name, flagElectionNamespace)
	} // ignore other errors: the election works even if this process may not read Namespace objects
	return name, nil
}

// readyTimeout is below the kubelet's default probe timeout.
const readyTimeout = 900 * time.Millisecond

func addHealth(mgr manager.Manager, kinds []client.Object) error {
	return errors.Join(
		mgr.AddHealthzCheck("process", healthz.Ping),
		mgr.AddReadyzCheck("cache", func(r *http.Request) error {
			ctx, cancel := context.WithTimeout(r.Context(), readyTimeout)
			defer cancel()
			for _, kind := range kinds {
				if _, err := mgr.GetCache().GetInformer(ctx, kind); err != nil {
					return fmt.Errorf("sync the object cache: %w", err)
				}
			}
			if !mgr.GetCache().WaitForCacheSync(ctx) {
				return errors.New("the object cache has not synced yet")
			}
			return nil
		}),
	)
}

// temporalReady returns a readiness check for Temporal. It calls DescribeNamespace, because Temporal Cloud does
// not allow API keys to call CheckHealth.
func temporalReady(c temporalclient.Client, namespace string) healthz.Checker {
	return func(r *http.Request) error {
		ctx, cancel := context.WithTimeout(r.Context(), readyTimeout)
		defer cancel()
		if _, err := c.WorkflowService().DescribeNamespace(ctx, &workflowservice.DescribeNamespaceRequest{Namespace: namespace}); err != nil {
			return fmt.Errorf("describe Temporal namespace %s: %w", namespace, err)
		}
		return nil
	}
}

// processMetrics returns controller-runtime's registry, which all components of a process share.
func processMetrics() (*prometheus.Registry, error) {
	r, ok := metrics.Registry.(*prometheus.Registry)
	if !ok {
		return nil, fmt.Errorf("the metrics of controller-runtime are a %T, not a registry", metrics.Registry)
	}
	return r, nil
}
