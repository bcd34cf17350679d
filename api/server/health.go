package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"time"

	"github.com/go-chi/chi/v5"
	"k8s.io/apimachinery/pkg/api/meta"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/lease/desk"
	"example.com/fairlead/internal/pkg/health"
	"example.com/fairlead/internal/pkg/reload"
)

// carriedOutLater matches the paths at which a change is only stored, for a workflow to carry out.
var carriedOutLater = regexp.MustCompile(`^/v1/(addons|gitsyncs|pools)(/|$)|^/v1/proxies/[^/]+/[^/]+/replace$|^/v1/freeze$`)

// Installation holds the API's functions that need other components. They are not fields of Options, which must stay
// comparable.
type Installation struct {
	// RecordActivity adds an operator's change of cooldowns, usage or tokens to the timeline. It must not block, and may be nil.
	RecordActivity func(api.Activity)
	// Components reports the state of the other components. It may be nil.
	Components func(context.Context) []api.Component
	// TestNotifications sends a test notification to each receiver in a caller's name. It may be nil.
	TestNotifications func(ctx context.Context, who string) ([]api.NotificationTest, error)
}

// Health returns the state of the components, for notifications. reporter is false while another replica is the
// leader, so that only one of them notifies.
func (a *API) Health(ctx context.Context) (components []api.Component, reporter bool) {
	_, err := a.server.Desk.Engine()
	if follower, ok := errors.AsType[*desk.NotLeadingError](err); ok && follower.URL != "" {
		return nil, false
	}
	return a.server.components(ctx), true
}

// ByteLimits returns all byte limits with their use. It fails unless this replica is the leader.
func (a *API) ByteLimits(ctx context.Context) ([]api.ByteLimit, error) {
	e, err := a.server.Desk.Engine()
	if err != nil {
		return nil, err
	}
	return a.server.byteLimits(ctx, e)
}

func (s *server) healthRoutes(r chi.Router) {
	r.Get("/v1/health", s.getHealth)
	r.Post("/v1/notifications/test", s.testNotifications)
}

// warnIfStalled sets api.HeaderWarning on the response to a change that cannot be carried out now, and to a read of
// add-ons, whose status is then out of date. The change is still accepted, because it will run after the outage.
func (s *server) warnIfStalled(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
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
	p := parametersOf(r, "check")
	check := p.boolean("check")
	if p.err != nil {
		s.fail(w, r, p.err)
		return
	}
	h := api.Health{Components: s.components(r.Context())}
	if err := h.Check(); err != nil && check != nil && *check {
		s.fail(w, r, &httpError{http.StatusServiceUnavailable, "component_down", err.Error()})
		return
	}
	h.Stalled = health.Stalled(h.Components)
	if readerOnly(r, "") == nil && callerOf(r).namespaces(ScopeRead) == nil {
		h.GitSyncs = s.gitSyncStates(r.Context(), h.Stalled != "")
	} else {
		for i := range h.Components {
			h.Components[i].Message = "" // it may name the installation's hosts
		}
	}
	respond(w, r, http.StatusOK, h)
}

func (s *server) components(ctx context.Context) (all []api.Component) {
	if s.Installation.Components != nil {
		all = s.Installation.Components(ctx)
	}
	all = append(all, s.leaseStoreState())
	if s.Tokens != nil && s.Tokens.file.Path != "" {
		all = append(all, fileState(health.TokensFile, &s.Tokens.file))
	}
	if s.Targets != nil {
		all = append(all, fileState(health.TargetsFile, &s.Targets.file))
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

func (s *server) gitSyncStates(ctx context.Context, stalled bool) (states []api.Component) {
	if s.Addons == nil {
		return nil
	}
	// Do not hold up the other components' states if Kubernetes is unavailable.
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	all, err := s.Addons.gitSyncs(ctx)
	if err != nil {
		return []api.Component{{Name: "*", State: api.ComponentUnknown, Message: "cannot list the GitSyncs: " + err.Error()}}
	}
	for i := range all {
		states = append(states, gitSyncState(&all[i], stalled))
	}
	return states
}

func gitSyncState(g *addons.GitSync, stalled bool) api.Component {
	c := api.Component{Name: g.Name, State: api.ComponentUnknown, Message: "no commit has been synced"}
	if g.Status.Commit != "" {
		c.Message = fmt.Sprintf("last synced %s@%.7s", g.Status.Branch, g.Status.Commit)
	}
	switch ready := meta.FindStatusCondition(g.Status.Conditions, addons.ConditionReady); {
	case stalled:
		c.Message += "; newer commits are not deployed while changes are stalled"
	case ready == nil:
	case ready.Status != "True":
		c.State, c.Message = api.ComponentDown, c.Message+"; "+ready.Reason+": "+ready.Message
	default:
		c.State, c.Message = api.ComponentUp, fmt.Sprintf("%s; polls every %s", c.Message, g.PollInterval())
	}
	if unread := g.Status.Unread; len(unread) > 0 {
		c.Message += fmt.Sprintf("; unread files: %d, such as %s: %s", len(unread), unread[0].File, unread[0].Message)
	}
	return c
}

func (s *server) testNotifications(w http.ResponseWriter, r *http.Request) {
	err := operatorOnly(r, "send a test notification")
	var results []api.NotificationTest
	if err == nil && s.Installation.TestNotifications != nil {
		results, err = s.Installation.TestNotifications(r.Context(), callerOf(r).name)
	}
	if err == nil && len(results) == 0 {
		err = &httpError{http.StatusConflict, "no_receivers", "no receiver is configured: start the starter with --notify, or set the chart value notifications.secrets"}
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	respond(w, r, http.StatusOK, map[string][]api.NotificationTest{"results": results})
}
