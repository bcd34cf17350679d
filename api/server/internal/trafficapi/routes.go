package trafficapi

import (
	"net/http"

	"github.com/go-chi/chi/v5"

	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/traffic"
)

// Handler is an httpapi.Handler that runs on the leader.
type Handler func(http.ResponseWriter, *http.Request, *lease.Engine) error

// Register adds the routes of t and its Usage to r, which must authenticate the caller. onLeader forwards a request
// to the leader if need be, and responds to a handler's error.
func (t *Traffic) Register(r chi.Router, onLeader func(Handler) http.HandlerFunc) {
	r.Put(traffic.PathBatch+"{batch}", onLeader(t.addTraffic))
	r.Get("/v1/traffic", onLeader(forReaders(t.getTraffic)))
	r.Get("/v1/sites", onLeader(forReaders(t.listSites)))
	r.Get("/v1/sites/{host}", onLeader(forReaders(t.getSite)))
	r.Get("/v1/usage", onLeader(t.Usage.getUsage))
	r.Put("/v1/usage", onLeader(t.Usage.importUsage))
}

// forReaders returns a handler that responds with the result of calling `view`. The handler requires the read or
// operator scope. Crawler tokens are refused because the statistics reveal the targets of other clients.
func forReaders[T any](view func(*http.Request, *lease.Engine) (T, error)) Handler {
	return func(w http.ResponseWriter, r *http.Request, e *lease.Engine) error {
		if err := httpapi.ReaderOnly(r, "view traffic"); err != nil {
			return err
		}
		result, err := view(r, e)
		if err == nil {
			httpapi.Respond(w, http.StatusOK, result)
		}
		return err
	}
}
