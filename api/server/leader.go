package server

import (
	"errors"
	"net/http"

	"example.com/fairlead/api/lease"
	"example.com/fairlead/api/lease/desk"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/api/server/internal/trafficapi"
)

// onLeader wraps a handler that needs the lease engine. The leader calls h, and other replicas forward the
// request to the leader.
func (s *server) onLeader(h func(http.ResponseWriter, *http.Request, *lease.Engine)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		e, err := s.Desk.Engine()
		if err == nil {
			s.revoke(r.Context(), e)
			s.revokeOfPerson(r.Context(), e, httpapi.CallerOf(r))
			h(w, r, e)
			return
		}
		var notLeading *desk.NotLeadingError
		// A request is forwarded at most once. Otherwise two replicas that each consider the other the leader
		// would forward it in a loop.
		if errors.As(err, &notLeading) && notLeading.URL != "" && r.Header.Get(forwardedHeader) == "" {
			s.forward.to(notLeading.URL, w, r)
			return
		}
		s.fail(w, r, err)
	}
}

// serveOnLeader is onLeader for a handler that returns its error.
func (s *server) serveOnLeader(h trafficapi.Handler) http.HandlerFunc {
	return s.onLeader(func(w http.ResponseWriter, r *http.Request, e *lease.Engine) {
		if err := h(w, r, e); err != nil {
			s.fail(w, r, err)
		}
	})
}
