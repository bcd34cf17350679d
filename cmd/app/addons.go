package app

import (
	"context"
	"crypto/rand"
	"fmt"
	"path/filepath"
	"time"

	"github.com/spf13/pflag"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon"
	"example.com/fairlead/activities/addon/watch"
	"example.com/fairlead/activities/events"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/charts"
	"example.com/fairlead/internal/addons/charts/registrylogin"
	"example.com/fairlead/internal/addons/cluster"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/git/giturl"
	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/preview"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/starter"
	"example.com/fairlead/worker"
)

// addonSettings configure the add-on controller.
type addonSettings struct {
	// system is the value of --system-namespace. That namespace holds Fairlead's own state, such as stored
	// renders and the activity timeline. It also holds referenced Secrets and the add-on service account.
	system     string
	gitBaseURL string
	// cacheDir caches charts and git repositories. Empty selects the user's cache directory.
	cacheDir string
	// remoteHosts are the hosts that kustomizations may fetch from.
	remoteHosts []string
	sops        sopsSettings
	// workerURL is the URL of a worker that reads live objects for the API. If it is empty, the API reads them
	// itself.
	workerURL string
}

func defaultAddonSettings() addonSettings {
	return addonSettings{system: "fairlead-system", gitBaseURL: giturl.DefaultBase}
}

const (
	// FlagCacheDir names the flag that sets the cache directory for charts and git repositories.
	FlagCacheDir = "cache-dir"

	flagSystem = "system-namespace"
)

func (s *addonSettings) addFlags(f *pflag.FlagSet) {
	s.addSystemFlag(f)
	f.StringVar(&s.cacheDir, FlagCacheDir, "", "cache `directory` for charts and git repositories; each process needs its own (default: fairlead in the user's cache directory)")
	s.addRenderFlags(f)
	s.sops.addFlags(f)
}

// addRenderFlags registers the settings that the worker needs for syncs, and the API for pull requests.
func (s *addonSettings) addRenderFlags(f *pflag.FlagSet) {
	isolate.AddFlags(f)
	isolate.AddBudgetFlag(f)
	f.StringVar(&s.gitBaseURL, "git-base-url", s.gitBaseURL, "base `URL` for git repositories written as owner/name; empty disables the short form")
	f.StringSliceVar(&s.remoteHosts, "allow-remote-hosts", nil, "`hosts` from which kustomizations may fetch bases and files, such as github.com or *.example.com")
}

// addSystemFlag registers --system-namespace, which must have the same value on all components.
func (s *addonSettings) addSystemFlag(f *pflag.FlagSet) {
	f.StringVar(&s.system, flagSystem, s.system, "`namespace` for stored renders, the activity timeline, the Secrets and ConfigMaps that Addons reference, and the add-on service account")
}

// identity returns the user name of the service account that is impersonated to manage add-ons.
func (s *addonSettings) identity() string {
	return fmt.Sprintf("system:serviceaccount:%s:%s", s.system, addons.ServiceAccount)
}

// addonSetupAdvice is added to the error when the system namespace or the add-on RBAC rules are missing.
const addonSetupAdvice = "kubectl apply -f deploy/rbac, or disable add-ons with --only " + onlyProxies

// addonOptions builds the worker's add-on activities and adds their watchers to the manager.
func (r *runner) addonOptions(ctx context.Context, workflows *starter.Signaller) (*worker.AddonOptions, error) {
	s := r.addons
	if err := checkSystemNamespace(ctx, r.live, s.system); err != nil {
		return nil, err
	}
	c, err := r.openAddonCluster()
	if err != nil {
		return nil, err
	}
	if err := checkIdentity(ctx, c.Client, s.identity()); err != nil {
		return nil, err
	}

	own, err := r.ownInstallation(ctx)
	if err != nil {
		return nil, err
	}

	sets, err := storage.OpenBlobs(ctx, storage.BlobOptions{
		Client: r.live, Namespace: s.system, Clock: clock.RealClock{}, Random: rand.Reader, CacheFor: setCacheTTL,
	})
	if err != nil {
		return nil, err
	}

	store := storage.Store{Blobs: sets}
	if err := r.serveInspector(c, own, store.Hash); err != nil {
		return nil, err
	}
	sources, err := r.addonSources(c, store)
	if err != nil {
		return nil, err
	}
	r.sources.Store(sources)

	cached := &watch.SnapshotReader{Reader: r.mgr.GetClient(), Informers: r.mgr.GetCache(), Deleted: sources.Forget}
	directory := &preview.Directory{Live: r.live, Cache: cached, Store: store, Sources: sources}
	previewer := &preview.Previewer{Sources: sources, Cluster: c, Store: store, Directory: directory, Now: time.Now, Self: own}

	drift := &watch.Drift{Cache: cached, Live: r.live, Previewer: previewer, Signal: workflows.AddonDrifted, Log: r.log}
	if err := r.mgr.Add(anyReplica(func(ctx context.Context) error {
		drift.Events = events.NewRecorder(r.live, r.log)
		defer drift.Events.Close(ctx)
		drift.Run(ctx)
		return nil
	})); err != nil {
		return nil, fmt.Errorf("add the drift watcher: %w", err)
	}
	// The watcher uses c.Metadata, which impersonates the add-on service account. The worker's own account may not
	// be allowed to watch Secrets and ConfigMaps.
	values := &watch.Values{Metadata: c.Metadata, Namespace: s.system, Cache: r.mgr.GetClient(), Workflows: workflows, Log: r.log}
	if err := r.mgr.Add(anyReplica(func(ctx context.Context) error {
		values.Run(ctx)
		return nil
	})); err != nil {
		return nil, fmt.Errorf("add the valuesFrom watcher: %w", err)
	}
	return &worker.AddonOptions{
		Activities: addon.Activities{
			Client: r.live, Previewer: previewer, Store: store, System: s.system, Workflows: workflows, Log: r.log, Now: time.Now,
			Drift: drift, Values: values, Waiter: request.Waiter{Cache: r.mgr.GetClient(), Live: r.live, Informers: r.mgr.GetCache()},
		},
		Sweep: &addon.Sweep{
			Client: r.mgr.GetClient(), Previewer: previewer, Workflows: workflows, EnsureKey: store.EnsureKey, CheckDrift: drift.Check,
			Unchanged: previewer, Parallel: sweepConcurrency, Log: r.log,
		},
	}, nil
}

// ownInstallation returns what this worker depends on. It asks the API server which user the worker is.
func (r *runner) ownInstallation(ctx context.Context) (plan.Installation, error) {
	var review authenticationv1.SelfSubjectReview

	switch err := r.live.Create(ctx, &review); {
	case apierrors.IsForbidden(err): // by default, every user may ask
		r.log.Warn("cannot find the worker's own ServiceAccount, so an add-on may delete it", "error", err)
	case err != nil:
		return plan.Installation{}, fmt.Errorf("start the add-on controller: find this process's Kubernetes user: %w", err)
	}

	return plan.NewInstallation(r.addons.system, r.temporalOptions.Address, r.addons.identity(), review.Status.UserInfo.Username), nil
}

// openAddonCluster returns the clients that act for add-ons. They refuse a request whose context names no identity.
func (r *runner) openAddonCluster() (*cluster.Cluster, error) {
	config := rest.CopyConfig(r.rest)
	config.Wrap(account.Require)
	return cluster.Open(config, r.addons.identity())
}

// setCacheTTL is how long a set (an add-on's render, plan or inventory) is served from memory after this process
// has stored it in a Secret. It is long enough for the steps of one sync, and short enough to notice that the
// Secret was deleted.
const setCacheTTL = 30 * time.Second

// sweepConcurrency is the number of add-ons that a sweep checks in parallel.
const sweepConcurrency = 8

// addonSources sets up fetching and rendering.
func (r *runner) addonSources(c *cluster.Cluster, store storage.Store) (*source.Sources, error) {
	dir, err := r.openCache()
	if err != nil {
		return nil, err
	}

	return &source.Sources{
		Charts:    &charts.Fetcher{Dir: filepath.Join(dir, "charts")},
		Git:       &git.Reader{Dir: filepath.Join(dir, "git")},
		Renderer:  render.IsolatedRenderer{},
		Cluster:   c,
		Client:    r.live,
		Namespace: r.addons.system,
		GitBase:   r.addons.gitBaseURL,
		Hash:      store.Hash,

		Identity:             registrylogin.New(charts.NewTransport(), time.Now),
		RemoteHosts:          r.addons.remoteHosts,
		KeyService:           r.addons.sops.client,
		KeyServiceNamespaces: r.addons.sops.namespaces,
	}, nil
}

func checkSystemNamespace(ctx context.Context, live client.Reader, name string) error {
	err := live.Get(ctx, types.NamespacedName{Name: name}, &corev1.Namespace{})
	if apierrors.IsNotFound(err) {
		return fmt.Errorf("start the add-on controller: namespace %q does not exist (--%s): %s", name, flagSystem, addonSetupAdvice)
	}
	// Ignore other errors: this process may be allowed to use the namespace but not to read the Namespace object.
	return nil
}

// checkIdentity verifies that this process is allowed to impersonate identity, by sending a SelfSubjectReview
// through the impersonating client.
func checkIdentity(ctx context.Context, impersonating client.Client, identity string) error {
	err := impersonating.Create(account.Unconfined(ctx), &authenticationv1.SelfSubjectReview{})
	switch {
	case apierrors.IsForbidden(err):
		return fmt.Errorf("start the add-on controller: this process is not allowed to impersonate %s (--%s): %s: %w", identity, flagSystem, addonSetupAdvice, err)
	case err != nil:
		return fmt.Errorf("start the add-on controller: impersonate %s: %w", identity, err)
	}
	return nil
}
