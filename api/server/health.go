package server

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"strings"

	"github.com/go-chi/chi/v5"
	"k8s.io/apimachinery/pkg/types"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/lease/desk"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/attention"
	"example.com/fairlead/internal/pkg/entryfile"
	"example.com/fairlead/internal/pkg/expiry"
	"example.com/fairlead/internal/pkg/files/reload"
	"example.com/fairlead/internal/pkg/settingstore"
	"example.com/fairlead/internal/pkg/status/health"
	"example.com/fairlead/internal/pkg/team"
	"example.com/fairlead/internal/pkg/temporalui"
)

// carriedOutLater matches the paths at which a change is only stored, for a workflow to carry out.
var carriedOutLater = regexp.MustCompile(`^/v1/(addons|gitsyncs|pools)(/|$)|^/v1/proxies/[^/]+/[^/]+/replace$|^/v1/freeze$`)

// Installation holds the API's functions that need other components.
type Installation struct {
	// RecordActivity adds a change to the timeline, such as a freeze or a cooldown. It must not block, and may be nil.
	RecordActivity func(api.Activity)
	// Components reports the state of the other components. It may be nil.
	Components func(context.Context) []api.Component
	// TestNotifications sends a test notification to each receiver in a caller's name. It may be nil.
	TestNotifications func(ctx context.Context, who string) ([]api.NotificationTest, error)
	// Findings judges the Kubernetes objects and the notification receivers. The result is shared. It may be nil.
	Findings func(context.Context) attention.Observation
	// Certificates returns the certificates that this process can read. It may be nil.
	Certificates func(context.Context) []expiry.Certificate
	// SeparateGateway describes a gateway in another process, if it has a URL.
	SeparateGateway api.Gateway
	// GatewayURL returns the proxy URL for a client that has reached the API at host, or "". It may be nil.
	GatewayURL func(host string) string
	// ProbeUsage returns the bytes of health probes in the last days, by day and pool. It may be nil.
	ProbeUsage func(context.Context) ([]api.UsageRow, error)
	// OwnTokenFile holds the token of the other components, if they run in this process. Only then does the API change
	// the tokens and targets files, which otherwise belong to the chart and may have a copy in each replica.
	OwnTokenFile string
	// Settings, if set, holds the tokens and site entries that the API adds to those of the chart's files.
	Settings *settingstore.Store
	// GeneratedTokens names the Secret in which the chart has generated a token for each scope, if it has.
	GeneratedTokens types.NamespacedName
	// Providers and Receivers manage the providers and the receivers of notifications. They may be nil.
	Providers Providers
	Receivers entryfile.Collection[api.ReceiverSpec, api.Receiver, api.AddedReceiver]
	// Identity returns the cluster's name and the URL of its console, for other clusters. Either may be "", and it may be nil.
	Identity func(context.Context) (name, consoleURL string)
	// TemporalUI links workflows. Its zero value links none.
	TemporalUI temporalui.UI
}

// ProbeFollowed checks the clusters that the GitSyncs follow until ctx is canceled, so that this cluster's rollout report
// can name those that are unreachable.
func (a *API) ProbeFollowed(ctx context.Context) { a.server.addons.ProbeFollowed(ctx) }

func (s *server) healthRoutes(r chi.Router) {
	r.Get("/v1/health", s.getHealth)
	r.Get("/v1/attention", s.listAttention)
	r.Post("/v1/notifications/test", s.testNotifications)
}

// warnIfStalled sets api.HeaderWarning on the response to a change that cannot be carried out now, and to a read of
// add-ons, whose status is then out of date. The change is still accepted, because it will run after the outage.
func (s *server) warnIfStalled(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.warnIfIncomplete(w, r)

		// Every lease request passes here, so the cheap checks come first.
		if s.Installation.Components != nil && !strings.HasPrefix(r.URL.Path, leasesPath) && !isGatewayCall(r) && waitsForWorkflow(r) {
			if stalled := health.Stalled(s.Installation.Components(r.Context())); stalled != "" {
				w.Header().Set(api.HeaderWarning, stalled)
			}
		}
		next.ServeHTTP(w, r)
	})
}

func waitsForWorkflow(r *http.Request) bool {
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		return strings.HasPrefix(r.URL.Path, "/v1/addons")
	}
	return carriedOutLater.MatchString(r.URL.Path)
}

func (s *server) getHealth(w http.ResponseWriter, r *http.Request) {
	p := httpapi.ParametersOf(r, "check")
	check := p.Boolean("check")
	if p.Err != nil {
		s.fail(w, r, p.Err)
		return
	}
	h := api.Health{Components: s.components(r.Context())}
	if err := h.Check(); err != nil && check != nil && *check {
		s.fail(w, r, httpapi.NewError(http.StatusServiceUnavailable, "component_down", err.Error()))
		return
	}
	h.Stalled = health.Stalled(h.Components)
	if httpapi.ReaderOnly(r, "") == nil && httpapi.CallerOf(r).Namespaces(team.ScopeRead) == nil {
		h.GitSyncs = s.addons.GitSyncStates(r.Context(), h.Stalled != "")
	} else {
		for i := range h.Components {
			h.Components[i].Message = "" // it may name the installation's hosts
			h.Components[i].Warning = ""
		}
	}
	httpapi.Respond(w, http.StatusOK, h)
}

func (s *server) components(ctx context.Context) (all []api.Component) {
	if s.Installation.Components != nil {
		all = s.Installation.Components(ctx)
	}
	all = append(all, s.leaseStoreState())
	if s.hasTokensFile() {
		all = append(all, fileState(health.TokensFile, &s.Tokens.file.File))
	}
	if s.Targets != nil {
		all = append(all, fileState(health.TargetsFile, &s.Targets.file.File))
	}

	if s.Installation.Settings != nil {
		all = append(all, s.settingsState())
	}

	return all
}

func (s *server) leaseStoreState() api.Component {
	_, err := s.Desk.Engine()
	follower, follows := errors.AsType[*desk.NotLeadingError](err)
	switch {
	case err == nil, follows && follower.URL != "":
		return api.Component{Name: health.LeaseStore, State: api.ComponentUp}
	case follows:
		return health.Down(health.LeaseStore, "no API replica is the leader")
	}
	return health.Down(health.LeaseStore, publicMessage(err))
}

func fileState[T any](name string, f *reload.File[T]) api.Component {
	f.Current() // checks the file, if that is due
	if err := f.Err(); err != nil {
		return health.Down(name, err.Error())
	}
	return api.Component{Name: name, State: api.ComponentUp}
}

func (s *server) testNotifications(w http.ResponseWriter, r *http.Request) {
	err := httpapi.OperatorOnly(r, "send a test notification")
	var results []api.NotificationTest
	if err == nil && s.Installation.TestNotifications != nil {
		results, err = s.Installation.TestNotifications(r.Context(), httpapi.CallerOf(r).Name)
	}
	if err == nil && len(results) == 0 {
		err = httpapi.NewError(http.StatusConflict, "no_receivers", "no receiver is configured: run `fairlead notify add`, start the starter with --notify, or set the chart value notifications.secrets")
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	httpapi.Respond(w, http.StatusOK, map[string][]api.NotificationTest{"results": results})
}
