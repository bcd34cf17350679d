package server

import (
	"net/http"

	"example.com/fairlead/api/lease"
)

// expire is like release, but the lease still accepts reports.
func (s *server) expire(w http.ResponseWriter, r *http.Request, e *lease.Engine) {
	if err := e.Expire(r.Context(), pathParam(r, "id"), callerOf(r).canModify); err != nil {
		s.fail(w, r, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}
