package server

import (
	"context"
	"errors"
	"net/http"
	"time"

	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/api/server/internal/trafficapi"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/lease/leader"
)

// handOverPoll is how often a request checks for the next leader.
const handOverPoll = 50 * time.Millisecond

// onLeader wraps a handler that needs the lease engine. The leader calls h, and other replicas forward the
// request to the leader.
func (s *server) onLeader(h func(http.ResponseWriter, *http.Request, *lease.Engine)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if s.tryLeader(w, r, h, s.HandOverTimeout > 0) {
			return
		}

		// The timeout starts now, because a long poll may have waited at the previous leader.
		ctx, cancel := context.WithTimeout(r.Context(), s.HandOverTimeout)
		defer cancel()

		for !s.tryLeader(w, r, h, ctx.Err() == nil) {
			time.Sleep(handOverPoll)
		}
	}
}

// tryLeader reports whether it has responded to r. If mayWait is true, it does not respond to a request that remains
// unprocessed because the leader is changing.
func (s *server) tryLeader(w http.ResponseWriter, r *http.Request, h func(http.ResponseWriter, *http.Request, *lease.Engine), mayWait bool) bool {
	e, err := s.Elector.Engine()
	notLeading, follows := errors.AsType[*leader.NotLeadingError](err)

	switch {
	// A replica can win the election as soon as it starts.
	case mayWait && err == nil && !s.fleet.hasSynced():
		return false
	case err == nil:
		s.revoke(r.Context(), e)
		s.revokeOfPerson(r.Context(), e, httpapi.CallerOf(r))
		h(w, r, e)
	// A request passes through at most one follower. Otherwise two replicas that each consider the other the leader
	// would forward it in a loop.
	case follows && notLeading.URL != "" && r.Header.Get(forwardedHeader) == "":
		return s.forward.to(notLeading.URL, w, r, mayWait)
	case mayWait && (follows || errors.Is(err, leader.ErrLoading)):
		return false
	default:
		s.fail(w, r, err)
	}

	return true
}

// serveOnLeader is onLeader for a handler that returns its error.
func (s *server) serveOnLeader(h trafficapi.Handler) http.HandlerFunc {
	return s.onLeader(func(w http.ResponseWriter, r *http.Request, e *lease.Engine) {
		if err := h(w, r, e); err != nil {
			s.fail(w, r, err)
		}
	})
}
