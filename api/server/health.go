package server

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"strings"

	"github.com/go-chi/chi/v5"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/proxies/lease/leader"
	"example.com/fairlead/internal/status/attention"
)

// carriedOutLater matches the paths at which a change is only stored, for a workflow to carry out.
var carriedOutLater = regexp.MustCompile(`^/v1/(addons|gitsyncs|pools)(/|$)|^/v1/proxies/[^/]+/[^/]+/replace$|^/v1/freeze$`)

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
		if s.Components != nil && !strings.HasPrefix(r.URL.Path, leasesPath) && !httpapi.IsGatewayCall(r) && waitsForWorkflow(r) {
			if stalled := attention.Stalled(s.Components(r.Context())); stalled != "" {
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

	h.Stalled = attention.Stalled(h.Components)
	if httpapi.ReaderOnly(r, "") == nil && httpapi.CallerOf(r).Namespaces(access.ScopeRead) == nil {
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
	if s.Components != nil {
		all = s.Components(ctx)
	}
	all = append(all, s.leaseStoreState())
	if s.Tokens.File() != nil {
		all = append(all, fileState(attention.TokensFile, s.Tokens.File()))
	}
	if s.Targets != nil {
		all = append(all, fileState(attention.TargetsFile, s.Targets.File()))
	}

	if s.Settings != nil {
		all = append(all, s.settingsState())
	}

	return all
}

func (s *server) leaseStoreState() api.Component {
	_, err := s.Elector.Engine()

	follower, follows := errors.AsType[*leader.NotLeadingError](err)
	switch {
	case err == nil, follows && follower.URL != "":
		return api.Component{Name: attention.LeaseStore, State: api.ComponentUp}
	case follows:
		return attention.Down(attention.LeaseStore, "no API replica is the leader")
	}

	return attention.Down(attention.LeaseStore, publicMessage(err))
}

func fileState[T any](name string, f *fileutil.Reloaded[T]) api.Component {
	f.Current() // checks the file, if that is due
	if err := f.Err(); err != nil {
		return attention.Down(name, err.Error())
	}
	return api.Component{Name: name, State: api.ComponentUp}
}

func (s *server) testNotifications(w http.ResponseWriter, r *http.Request) {
	err := httpapi.OperatorOnly(r, "send a test notification")
	var results []api.NotificationTest
	if err == nil && s.TestNotifications != nil {
		results, err = s.TestNotifications(r.Context(), httpapi.CallerOf(r).Name)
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
