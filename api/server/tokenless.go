package server

import (
	"net/http"
	"slices"
	"strings"

	"github.com/go-chi/chi/v5"

	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/proxies/reservation"
	"example.com/fairlead/internal/proxies/traffic"
)

// servedWithoutTokens lists the authenticated routes that an API without tokens serves to anyone. A new route is
// closed until it is listed here. None of them may change an add-on, a pool or the configuration.
var servedWithoutTokens = []string{
	// The routes of the proxy operator, whose token was optional.
	"GET /metrics",
	"GET /v1/proxies",
	"POST /v1/leases",
	"DELETE /v1/leases/{id}",
	"POST /v1/leases/{id}/report",

	// The other calls of a lease's holder.
	"GET /v1/leases",
	"POST /v1/leases/{id}/renew",
	"POST /v1/leases/{id}/expire",
	"POST /v1/sessions/{name}/report",

	// The worker reads a proxy's leases to drain it, and the byte limits to meter its probes.
	"GET /v1/proxies/{namespace}/{name}",
	"GET /v1/usage",

	// The calls of `fairlead connect` and of a gateway.
	"GET /v1/gateway",
	"POST " + reservation.PathReserve,
	"POST " + reservation.PathSync,
	"POST " + reservation.PathFeed,
	"POST " + reservation.PathTurn,
	"POST " + reservation.PathPaceWait,
	"POST " + reservation.PathPaceObserve,
	"POST " + reservation.PathFindings,
	"PUT " + reservation.PathHeartbeat,
	"PUT " + traffic.PathBatch + "{batch}",
}

// HasTokens reports whether the API authenticates its callers. If not, the console must not be served.
func (a *API) HasTokens() bool { return a.server.Tokens != nil }

// limitWithoutTokens refuses the routes that servedWithoutTokens does not list, if the API has no tokens. It must run
// in a group of routes, because chi knows the pattern only there.
func (s *server) limitWithoutTokens(next http.Handler) http.Handler {
	if s.Tokens != nil {
		return next
	}

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		route := chi.RouteContext(r.Context()) // its method is GET for a HEAD request

		if !slices.Contains(servedWithoutTokens, route.RouteMethod+" "+route.RoutePattern()) {
			refuseWithoutTokens(w, r)

			return
		}

		next.ServeHTTP(w, r)
	})
}

// notFound responds to a path without a route. Outside /v1, an API without tokens takes it for a page of the console.
func (s *server) notFound(w http.ResponseWriter, r *http.Request) {
	if s.Tokens == nil && !strings.HasPrefix(r.URL.Path, "/v1/") {
		refuseWithoutTokens(w, r)

		return
	}

	httpapi.NotFound(w, r)
}

// refuseWithoutTokens avoids the code "forbidden", for which commands advise checking the token.
func refuseWithoutTokens(w http.ResponseWriter, r *http.Request) {
	httpapi.RespondError(w, r, http.StatusForbidden, "no_tokens",
		"this API has no tokens, so it serves only leasing; for other routes and the console, start it with --tokens")
}
