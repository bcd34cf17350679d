package server

import (
	"net/http"

	api "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/lease"
)

// expire ends a lease as if its TTL had elapsed. The client can still report results for the lease afterwards,
// which it cannot do after a release.
func (s *server) expire(w http.ResponseWriter, r *http.Request, e *lease.Engine) {
	p := httpapi.Parameters{Values: r.URL.Query()}
	manual := p.Boolean("manual")

	if p.Err != nil {
		s.fail(w, r, p.Err)
		return
	}

	who := httpapi.CallerOf(r)

	ended, err := e.Expire(r.Context(), httpapi.PathParam(r, "id"), who.CanModify)
	if err != nil {
		s.fail(w, r, err)
		return
	}

	// A crawler that runs with an operator's token may expire its own lease after every refused page, which would
	// push everything else out of the timeline.
	if ended != nil && who.Has(access.ScopeOperator) {
		if byHand := manual != nil && *manual; byHand || !who.Owns(ended.Client) {
			s.recordEnd(who, ended)
		}
	}

	w.WriteHeader(http.StatusNoContent)
}

// recordEnd adds an operator's ending of a lease to the timeline. It omits the ID, which still accepts reports.
func (s *server) recordEnd(who *httpapi.Caller, l *lease.Lease) {
	proxy := refOf(l.Proxy)
	entry := api.Activity{Action: api.ActionLease, Kind: "Proxy", Namespace: proxy.Namespace, Name: proxy.Name, Who: who.Name}

	switch {
	case l.Reservation:
		entry.Message = "ended a gateway's reservation of " + l.Client
	case l.Target != "":
		entry.Message = "ended a lease of " + l.Client + " for " + l.Target
	default:
		entry.Message = "ended a lease of " + l.Client
	}

	if p := s.fleet.Get(proxy.UID); p != nil {
		entry.Pool = p.Labels[crawl.LabelPool]
	}

	s.record(entry)
}
