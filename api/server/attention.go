package server

import (
	"context"
	"errors"
	"net/http"
	"slices"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/lease/leader"
	"example.com/fairlead/internal/status/attention"
)

// Findings judges the components, sites, byte limits and certificates, for notifications. reporter is false while
// another replica is the leader, so that only one of them notifies.
func (a *API) Findings(ctx context.Context) (seen attention.Observation, reporter bool) {
	if a.server.leaderURL() != "" {
		return seen, false
	}
	return a.server.findings(ctx), true
}

// leaderURL returns "" unless another replica is the leader.
func (s *server) leaderURL() string {
	_, err := s.Elector.Engine()
	if follower, ok := errors.AsType[*leader.NotLeadingError](err); ok {
		return follower.URL
	}
	return ""
}

func (s *server) findings(ctx context.Context) attention.Observation {
	seen := attention.NewObservation()
	seen.AddComponents(s.components(ctx))
	certificates := s.gatewayCertificates.Certificates()
	if s.Certificates != nil {
		certificates = append(certificates, s.Certificates(ctx)...)
	}
	seen.AddCertificates(certificates, s.Clock.Now())
	// The limits cannot be read while the lease store is down, which has its own finding.
	if e, err := s.Elector.Engine(); err == nil {
		s.traffic.AddSiteFindings(seen, e)
		if limits, err := s.usage.Limits(ctx, e); err == nil {
			seen.AddByteLimits(limits)
		}
	}
	s.onsets.Date(seen, s.Clock.Now())
	return seen
}

// listAttention serves what needs a person. The leader answers if there is one, because only it knows the byte limits
// and the gateways' certificates.
func (s *server) listAttention(w http.ResponseWriter, r *http.Request) {
	if leader := s.leaderURL(); leader != "" && r.Header.Get(forwardedHeader) == "" {
		s.forward.to(leader, w, r, false)
		return
	}
	if err := httpapi.NoParameters(r.URL.Query(), "GET /v1/attention"); err != nil {
		s.fail(w, r, err)
		return
	}
	who := httpapi.CallerOf(r)
	readable := who.Namespaces(access.ScopeRead)
	var objects attention.Observation
	if s.Findings != nil {
		objects = s.Findings(r.Context())
	}
	// The traffic store limits itself to the caller's namespaces.
	refusals := attention.NewObservation()
	if e, err := s.Elector.Engine(); err == nil {
		refusals.AddRefusals(s.traffic.Store(e).In(readable).Traffic(api.TrafficQuery{Window: api.LastHour}, s.Clock.Now()).Refusals, s.Clock.Now())
	}
	items := attention.List(s.findings(r.Context()), objects, refusals)
	if readable != nil {
		items = confineAttention(items, who)
	}
	httpapi.Respond(w, http.StatusOK, map[string][]api.Attention{"items": items})
}

// confineAttention returns what a caller may view who cannot read all namespaces.
func confineAttention(items []api.Attention, who *httpapi.Caller) []api.Attention {
	items = slices.DeleteFunc(items, func(a api.Attention) bool {
		switch {
		case a.Kind == attention.KindComponent, a.Type == attention.RequestsRefused:
			return false
		case a.Kind == attention.KindToken:
			return !who.Owns(a.Name)
		}

		return a.Namespace == "" || !who.Namespaces(access.ScopeRead).Has(a.Namespace)
	})
	for i := range items {
		if items[i].Kind == attention.KindComponent {
			items[i].Message = "" // it may name the installation's hosts
		}
	}
	return items
}
