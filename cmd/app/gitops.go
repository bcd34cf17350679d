package app

import (
	"context"
	"crypto/rand"
	"net/http"
	"os"
	"path/filepath"

	"github.com/spf13/pflag"
	"go.temporal.io/sdk/activity"
	sdkworker "go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/activities/events"
	"example.com/fairlead/activities/gitsync"
	"example.com/fairlead/api/server/console"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/preview"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/temporal/runs"
	"example.com/fairlead/temporal/temporalui"
	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/worker"
	workflows "example.com/fairlead/workflows/gitsync"
)

// ConsoleSettings configures the web console and its catalog.
type ConsoleSettings struct {
	CatalogFile, TemporalUI, ClusterName string
	// GatewayURL is the proxy URL of crawlers, without a login, if it is known.
	GatewayURL string
	// LoginCode, if set, enables a single-use sign-in link. The browser that opens the link is signed in to the
	// console with LoginToken.
	LoginCode, LoginToken string

	oidc console.SignInSettings
	// signIn is the single sign-on client, or nil if OIDC is not configured. openTokens sets it.
	signIn *console.SignInClient
	// tokens are the API's. openTokens sets them too.
	tokens *tokenstore.Store
}

// AddFlags registers the console's flags on f.
func (s *ConsoleSettings) AddFlags(f *pflag.FlagSet) {
	f.StringVar(&s.CatalogFile, "catalog", "", "YAML `file` of additional catalog entries; changes take effect immediately")
	s.addSharedFlags(f)
	s.oidc.AddFlags(f)
}

// addSharedFlags registers the flags that the starter needs too, for its notifications.
func (s *ConsoleSettings) addSharedFlags(f *pflag.FlagSet) {
	s.addNameFlag(f)
	f.StringVar(&s.TemporalUI, "temporal-ui-url", "", "`URL` at which people open the Temporal UI, for links to workflows")
}

// addNameFlag registers the flag that the worker needs too, for its GitSyncs.
func (s *ConsoleSettings) addNameFlag(f *pflag.FlagSet) {
	f.StringVar(&s.ClusterName, "cluster-name", "", "`name` of this cluster, for the console's header, notifications, and a GitSync's warning that it reads another cluster's entry")
}

func (r *runner) temporalUI() temporalui.UI {
	return temporalui.UI{URL: r.console.TemporalUI, Namespace: r.temporalOptions.Namespace}
}

// withConsole returns a handler that serves the console, and passes API requests on to `api`.
func (r *runner) withConsole(api http.Handler) (http.Handler, error) {
	s := r.console
	if err := checkHTTPURL("temporal-ui-url", s.TemporalUI); err != nil {
		return nil, err
	}

	if _, err := definition.LoadCatalog(s.CatalogFile); err != nil {
		// A typo in the catalog must not stop leasing.
		r.log.Error("the catalog is unavailable until --catalog is fixed", "error", err)
	}

	var ca func() [][]byte
	if authority := r.gatewayOptions.Authority; authority != nil {
		ca = authority.Chain
	}
	return console.New(console.Options{
		API: api, Cluster: r.live, Namespaces: r.manager.namespaces, Log: r.log,
		Local: r.gatewayOptions.APIURL != "", GatewayCA: ca, NoProxies: !r.manager.managesProxies(),
		TemporalUI: r.temporalUI(), ClusterName: s.ClusterName,
		LastRun:   func(ctx context.Context, id string) (string, string) { return runs.LastRun(ctx, r.temporal, id) },
		LoginCode: s.LoginCode, LoginToken: s.LoginToken, SignIn: s.signIn, Tokens: s.tokens,
	})
}

// gitSyncQueue returns the task queue for GitSyncs. It shares the add-ons' git reader, so that a commit is
// fetched only once.
func (r *runner) gitSyncQueue(sources *source.Sources, previewer *preview.Previewer) worker.Queue {
	return worker.Queue{Name: wire.QueueGitSync, Register: func(registry sdkworker.Registry, recorder *events.Recorder) {
		acts := gitsync.New(r.live, r.gitSource(sources.Git))
		acts.Events = recorder
		acts.Sources = sources
		acts.Store = previewer.Store
		acts.PlanUninstall = r.inspector(previewer.Cluster, previewer.Self).PlanUninstall
		acts.ClusterName = r.console.ClusterName
		acts.Cache = r.mgr.GetClient()
		registry.RegisterWorkflowWithOptions(workflows.Workflow, workflow.RegisterOptions{Name: wire.WorkflowGitSync})
		registry.RegisterActivityWithOptions(acts.Fetch, activity.RegisterOptions{Name: wire.ActivityGitFetch})
		registry.RegisterActivityWithOptions(acts.Apply, activity.RegisterOptions{Name: wire.ActivityGitApply})
		registry.RegisterActivityWithOptions(acts.AwaitChange, activity.RegisterOptions{Name: wire.ActivityGitAwait})
	}}
}

func (r *runner) gitSource(reader *git.Reader) *checkout.Source {
	return &checkout.Source{Git: reader, Secrets: r.live, Namespace: r.addons.system, BaseURL: r.addons.gitBaseURL}
}

// temporaryGitReader returns a git reader whose cache directory is created on first use and removed at exit.
func (r *runner) temporaryGitReader() *git.Reader {
	dir := filepath.Join(os.TempDir(), "fairlead-git-"+rand.Text())
	// Ignore the error: Add fails only if the manager is already stopping, and then there is no directory to
	// remove.
	_ = r.mgr.Add(anyReplica(func(ctx context.Context) error {
		<-ctx.Done()
		_ = os.RemoveAll(dir)
		return nil
	}))

	return &git.Reader{Dir: dir, MaxCacheBytes: 64 << 20}
}
