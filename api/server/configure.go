package server

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/go-chi/chi/v5"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/pkg/settingstore"
	"example.com/fairlead/internal/status/attention"
)

// configureTimeout allows for the check of a provider. It is shorter than the client's timeout.
const configureTimeout = 50 * time.Second

var errNotManaged = settingstore.ConflictError("not_managed", "this API does not manage that configuration")

func (s *server) configurationRoutes(r chi.Router) {
	tokens := s.tokenEditor()

	r.Get("/v1/configuration", listing(s, "readOnly", s.listReadOnly))

	r.Get("/v1/tokens", s.serveOnLeader(s.listTokens))
	r.Post("/v1/tokens", s.changing(http.StatusCreated, withBody(tokens.Create)))
	r.Patch("/v1/tokens/{name}", s.changing(http.StatusOK, withBody(tokens.Set)))
	r.Delete("/v1/tokens/{name}", s.changing(http.StatusOK, removing(tokens.Revoke)))

	r.Get("/v1/targets", listing(s, "targets", s.siteEditor().List))
	r.Patch("/v1/targets/{name}", s.changing(http.StatusOK, withBody(s.setSite)))
	r.Delete("/v1/targets/{name}", s.changing(http.StatusOK, removing(s.removeSite)))

	collectionRoutes(s, r, "providers", "Provider", s.Providers, func(spec api.ProviderSpec) (name, action string) {
		if spec.ReplaceCredential {
			return spec.Name, "replaced the credential"
		}
		return spec.Name, "added" + describeDestinations(spec.AllowDestinations)
	})
	r.Patch("/v1/providers/{name}", s.changing(http.StatusOK, withBody(s.setProvider)))

	collectionRoutes(s, r, "receivers", attention.KindReceiver, s.Receivers, func(spec api.ReceiverSpec) (name, action string) { return spec.Name, "added" })
}

// Providers lists, adds, changes and removes providers.
type Providers interface {
	settingstore.Collection[api.ProviderSpec, api.Provider, api.Change]
	Set(ctx context.Context, name string, s api.ProviderSettings) (api.Change, error)
}

func (s *server) setProvider(r *http.Request, settings api.ProviderSettings) (api.Change, error) {
	if s.Providers == nil {
		return api.Change{}, errNotManaged
	}

	name := httpapi.PathParam(r, "name")

	change, err := s.Providers.Set(r.Context(), name, settings)
	if err == nil {
		s.recordChange(r, api.ActionEdit, "Provider", name, change.Message)
	}

	return change, err
}

// collectionRoutes adds the routes of c, which may be nil.
func collectionRoutes[Spec, Item, Added any](
	s *server, r chi.Router, plural, kind string, c settingstore.Collection[Spec, Item, Added], describe func(Spec) (name, action string),
) {
	r.Get("/v1/"+plural, listing(s, plural, func(ctx context.Context) ([]Item, error) {
		if c == nil {
			return nil, nil
		}
		return c.List(ctx)
	}))
	r.Post("/v1/"+plural, s.changing(http.StatusCreated, withBody(func(r *http.Request, spec Spec) (added Added, err error) {
		if c == nil {
			return added, errNotManaged
		}
		added, err = c.Add(r.Context(), spec)
		if err == nil {
			name, action := describe(spec)
			s.recordChange(r, api.ActionEdit, kind, name, action)
		}
		return added, err
	})))
	r.Delete("/v1/"+plural+"/{name}", s.changing(http.StatusOK, removing(func(r *http.Request, name string, dryRun bool) (api.Change, error) {
		if c == nil {
			return api.Change{}, errNotManaged
		}
		change, err := c.Remove(r.Context(), name, dryRun)
		if err == nil && !dryRun {
			s.recordChange(r, api.ActionRemoval, kind, name, change.Message)
		}
		return change, err
	})))
}

func (s *server) recordChange(r *http.Request, action, kind, name, message string) {
	s.record(api.Activity{Action: action, Kind: kind, Name: name, Who: httpapi.CallerOf(r).Name, Message: message})
}

func mayViewConfiguration(r *http.Request) error {
	const what = "view the configuration"
	return cmp.Or(httpapi.ReaderOnly(r, what), httpapi.AllNamespacesOnly(r, httpapi.CallerOf(r).Namespaces(access.ScopeRead), what))
}

func listing[Item any](s *server, plural string, list func(context.Context) ([]Item, error)) http.HandlerFunc {
	return s.serve(func(w http.ResponseWriter, r *http.Request) error {
		if err := mayViewConfiguration(r); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(r.Context(), httpapi.KubeReadTimeout)
		defer cancel()
		items, err := list(ctx)
		if err == nil {
			httpapi.Respond(w, http.StatusOK, map[string][]Item{plural: httpapi.OrEmpty(items)})
		}
		return err
	})
}

// changeHandler changes the configuration, and returns the body of the response.
type changeHandler func(*http.Request) (any, error)

func withBody[Body, Result any](change func(*http.Request, Body) (Result, error)) changeHandler {
	return func(r *http.Request) (any, error) {
		var body Body
		// An ignored ?dryRun=true would make the change.
		if err := cmp.Or(httpapi.NoParameters(r.URL.Query(), "this route"), httpapi.Decode(r, &body)); err != nil {
			return nil, err
		}
		return change(r, body)
	}
}

func removing(remove func(r *http.Request, name string, dryRun bool) (api.Change, error)) changeHandler {
	return func(r *http.Request) (any, error) {
		p := httpapi.ParametersOf(r, "dryRun")
		dryRun := p.Boolean("dryRun")
		if p.Err != nil {
			return nil, p.Err
		}
		return remove(r, httpapi.PathParam(r, "name"), dryRun != nil && *dryRun)
	}
}

// changing serves a change to operators.
func (s *server) changing(status int, change changeHandler) http.HandlerFunc {
	return s.serve(httpapi.TypedByPeople(func(w http.ResponseWriter, r *http.Request) error {
		if err := httpapi.OperatorOnly(r, "change the configuration"); err != nil {
			return err
		}
		httpapi.ExtendDeadline(w, configureTimeout)
		ctx, cancel := context.WithTimeout(r.Context(), configureTimeout)
		defer cancel()
		result, err := change(r.WithContext(ctx))
		if owned, ok := errors.AsType[*api.ChartOwned](err); ok {
			httpapi.Respond(w, http.StatusConflict, struct {
				Code string `json:"error"`
				api.ChartOwned
			}{"chart_owned", *owned})
			return nil
		}
		if refusal, ok := errors.AsType[*api.Error](err); ok {
			return &httpapi.Error{Status: refusal.Status, Code: refusal.Code, Message: refusal.Message, Field: refusal.Field}
		}
		if err == nil {
			httpapi.Respond(w, status, result)
		}
		return err
	}))
}
