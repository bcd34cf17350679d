package addonapi

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/go-chi/chi/v5"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/utils/clock"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/status/timeline"
	"example.com/fairlead/temporal/temporalui"
)

// CodeNoAddons is the error code of all routes on an API server that does not manage add-ons.
const CodeNoAddons = "no_addons"

// Options holds the dependencies of the routes. If Cache is nil, add-ons are disabled.
type Options struct {
	Addons

	TemporalUI temporalui.UI
	// Identity returns this cluster's name and the URL of its console. It may be nil.
	Identity func(context.Context) (name, consoleURL string)

	Timeline Timeline
	// Record adds an entry to the timeline.
	Record func(api.Activity)
	Clock  clock.PassiveClock
	Log    *slog.Logger
}

// Timeline reads the stored entries of the timeline.
type Timeline interface {
	Entries(ctx context.Context) ([]*api.Activity, error)
}

// Routes serves the add-on routes.
type Routes struct {
	options Options
	store   store
	syncs   gitSyncs
	// rollout is set by Register.
	rollout rollouts
}

// New returns the routes.
func New(o Options) *Routes {
	waiter := request.Waiter{Cache: o.Cache, Live: o.Objects, Informers: o.Informers}

	return &Routes{options: o, store: store{o.Cache, o.Objects, waiter}, syncs: gitSyncs{o.Live, o.Objects, o.Log, o.GitBase}}
}

// Register adds the routes to r, which must authenticate the caller. serve responds to the errors that remain.
func (a *Routes) Register(r chi.Router, serve func(httpapi.Handler) http.HandlerFunc) {
	o := a.options
	route := func(pattern string, h httpapi.Handler) { r.Handle(pattern, serve(a.guard(h))) }

	view := views{a.store, a.syncs, o.Charts, o.TemporalUI, new(atomic.Pointer[map[string]*addons.GitSync])}
	route("GET /v1/addons", view.listAddons)
	route("GET /v1/addons/{name}", view.getAddon)
	route("GET /v1/chart-versions", view.listChartVersions)

	inspect := inspection{a.store, a.syncs, o.Inspector, o.Timeline}
	route("GET /v1/addons/{name}/objects", inspect.listObjects)
	route("GET /v1/addons/{name}/objects/{kind}/{object}", inspect.getObject)
	route("GET /v1/addons/{name}/logs", inspect.getLogs)
	route("GET /v1/addons/{name}/diff", inspect.compareReleases)
	route("GET /v1/addons/{name}/uninstall", inspect.planUninstall)
	route("GET /v1/images", inspect.listImages)

	route("GET /v1/addons/{name}/plan", plans{a.store, o.Sets, make(chan struct{}, maxPlanDownloads)}.getPlan)
	route("POST /v1/addons/{name}/sync", approvals{o.Objects, o.Sets, o.Log}.syncAddon)
	route("POST /v1/addons/{name}/fetch", view.fetchAddon)
	route("POST /v1/addons/{name}/refresh", a.store.refreshAddon)
	route("PUT /v1/addons/{name}/pause", a.store.pauseAddon)
	route("DELETE /v1/addons/{name}/pause", a.store.pauseAddon)

	rollback := rollbacks{a.store, o.Log}
	route("POST /v1/addons/{name}/releases/{number}/rollback", rollback.planRollback)
	route("DELETE /v1/addons/{name}/rollback", rollback.cancelRollback)

	removal := removals{a.store, o.Git, o.Sets, o.Inspector, o.Log}
	route("DELETE /v1/addons/{name}", removal.deleteAddon)
	route("POST /v1/addons/{name}/eject", removal.ejectAddon)

	definition := definitions{o.Git, o.CatalogFile}
	route("GET /v1/catalog", definition.getCatalog)
	route("PUT /v1/addons/{name}", withGitRequest(o.Git, definition.putAddon))
	route("PATCH /v1/addons/{name}", withGitRequest(o.Git, definition.patchAddon))
	route("POST /v1/addons/{name}/rollback", withGitRequest(o.Git, definition.rollbackAddon))
	route("GET /v1/addons/{name}/definition", withGitRequest(o.Git, definition.getDefinition))
	route("GET /v1/addons/{name}/draft", withGitRequest(o.Git, definition.getDraft))
	route("GET /v1/addons/{name}/proposal", withGitRequest(o.Git, definition.getProposal))
	route("GET /v1/addons/{name}/revisions", withGitRequest(o.Git, definition.getRevisions))

	route("GET /v1/gitsyncs", a.syncs.listGitSyncs)
	route("GET /v1/gitsyncs/{name}/reach", withGitRequest(o.Git, definition.getInstallReach))
	route("POST /v1/gitsyncs/{name}/sync", a.syncs.syncGit)

	a.rollout = rollouts{
		store: a.store, syncs: a.syncs, namespace: o.Namespace, freeze: o.Live, identity: o.Identity, clock: o.Clock, reports: cache.NewExpiring(),
		unreachable: new(atomic.Pointer[map[string]string]), started: o.Clock.Now(),
	}
	route("GET /v1/rollouts", a.rollout.getRollouts)
	route("GET /v1/clusters", a.rollout.listClusters)

	freeze := freezes{o.Live, o.Namespace, o.Record, o.Log}
	route("GET /v1/freeze", freeze.getFreeze)
	route("PUT /v1/freeze", freeze.freeze)
	route("DELETE /v1/freeze", freeze.unfreeze)
}

// Webhooks returns the handler for deliveries from the git host in the path parameter "host". It needs no token.
func (a *Routes) Webhooks() httpapi.Handler {
	return (&webhooks{syncs: a.syncs, namespace: a.options.Namespace, clock: a.options.Clock}).deliver
}

// RecentSyncs returns the timeline entries that are in the statuses of Addons.
func (a *Routes) RecentSyncs(ctx context.Context) (entries []*api.Activity, err error) {
	if a.store.cache == nil {
		return nil, nil
	}
	all, err := a.store.list(ctx)
	if meta.IsNoMatchError(err) {
		return nil, nil
	}
	for i := range all {
		syncs := timeline.Syncs(&all[i])
		for j := range slices.Backward(syncs) {
			entries = append(entries, &syncs[j])
		}
	}
	return entries, err
}

// guard checks that the caller may view add-ons and that they are enabled, and converts the errors of next.
func (a *Routes) guard(next httpapi.Handler) httpapi.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if err := cmp.Or(httpapi.ReaderOnly(r, "view add-ons"), httpapi.AllNamespacesOnly(r, httpapi.CallerOf(r).Namespaces(access.ScopeRead), "view add-ons")); err != nil {
			return err
		}
		if a.store.cache == nil {
			return httpapi.NewError(http.StatusServiceUnavailable, CodeNoAddons, "add-ons are disabled on this API server; see --only, or the chart's addons.enabled")
		}
		err := next(w, r)
		switch {
		case respondGitError(w, r, err):
			return nil
		case errors.Is(err, errUnknownAddon):
			return httpapi.NewError(http.StatusNotFound, "unknown_addon", "add-on "+httpapi.PathParam(r, "name")+" not found; see fairlead addon list, "+
				"or fairlead activity --action removal for the objects that a removed one left")
		case meta.IsNoMatchError(err):
			return httpapi.NewError(http.StatusServiceUnavailable, CodeNoAddons, "the Addon CRD is not installed; apply deploy/crds")
		}
		return err
	}
}
