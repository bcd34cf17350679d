package server

import (
	"net/http"

	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/proxies/lease"
)

// expire ends a lease as if its TTL had elapsed. The client can still report results for the lease afterwards,
// which it cannot do after a release.
func (s *server) expire(w http.ResponseWriter, r *http.Request, e *lease.Engine) {
	if err := e.Expire(r.Context(), httpapi.PathParam(r, "id"), httpapi.CallerOf(r).CanModify); err != nil {
		s.fail(w, r, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}
