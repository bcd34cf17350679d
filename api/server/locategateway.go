package server

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	api "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/attributes"
	"example.com/fairlead/internal/proxies/hostname"
	"example.com/fairlead/internal/proxies/lease"
)

// locateGateway returns the gateway's URL. It also checks the pools that the caller is about to use, because a
// crawler token cannot list them, and many crawlers hide the gateway's refusal.
func (s *server) locateGateway(w http.ResponseWriter, r *http.Request, _ *lease.Engine) error {
	p := httpapi.ParametersOf(r, poolAttribute)
	if p.Err != nil {
		return p.Err
	}
	who := httpapi.CallerOf(r)
	if !who.Has(access.ScopeCrawler) && !who.Has(access.ScopeOperator) {
		return httpapi.NewError(http.StatusForbidden, "forbidden", who.Subject()+" cannot crawl; that requires the crawler scope")
	}
	namespaces := who.Namespaces(access.ScopeCrawler)
	all := inNamespaces(namespaces, s.fleet.All())

	var chosen []*crawl.Proxy

	if p.Get(poolAttribute) == "" {
		chosen = all
	}

	for pool := range strings.FieldsFuncSeq(p.Get(poolAttribute), func(c rune) bool { return c == '>' || c == '|' }) {
		terms := attributes.Terms{Exact: map[string]string{poolAttribute: pool}}
		wanted := terms.Selector()
		members := slices.DeleteFunc(slices.Clone(all), func(p *crawl.Proxy) bool { return !attributes.Matches(p.Namespace, wanted, p.Spec.Attributes, nil) })

		chosen = append(chosen, members...)
		if len(members) > 0 {
			continue
		}

		if message := s.explainSelector(terms, namespaces); message != "" {
			return httpapi.NewError(http.StatusNotFound, "not_found", "pool "+pool+": "+message+"; see fairlead pool ls")
		}
	}

	gateway := api.Gateway{ReachesLoopback: slices.ContainsFunc(chosen, reachesLoopback)}
	gateway.ReachesPrivate = len(chosen) > 0 && !slices.ContainsFunc(chosen, isPublic)

	if s.GatewayURL != nil {
		gateway.URL = s.GatewayURL((&url.URL{Host: r.Host}).Hostname())
	}

	// This also clears ReachesPrivate: proxy pods have private addresses, but are not meant for the cluster's Services.
	if s.SeparateGateway.URL != "" {
		gateway = s.SeparateGateway
	}

	httpapi.Respond(w, http.StatusOK, gateway)
	return nil
}

// reachesLoopback reports whether p fetches from this machine's loopback interface. The proxy of an own address also
// listens there, but refuses such targets.
func reachesLoopback(p *crawl.Proxy) bool {
	if p.Spec.Endpoint != nil {
		return hostname.IsLoopback(p.Spec.Endpoint.Host)
	}
	return hostname.IsLoopback(p.Status.IP) && p.Status.ProviderExitIP == ""
}

// isPublic reports whether p is known to be outside private networks.
func isPublic(p *crawl.Proxy) bool {
	if p.Spec.Endpoint != nil {
		return !hostname.LooksPrivate(strings.ToLower(p.Spec.Endpoint.Host))
	}

	return p.Status.IP != "" && !hostname.LooksPrivate(p.Status.IP) || p.Status.ProviderExitIP != ""
}
