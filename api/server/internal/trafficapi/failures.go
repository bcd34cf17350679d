package trafficapi

import (
	"net/netip"
	"slices"

	apiclient "example.com/fairlead/api/client"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/traffic"
)

// acceptFailures returns the valid failed requests on proxies that `who` has leased, with their namespaces and pools.
func (t *Traffic) acceptFailures(who *httpapi.Caller, e *lease.Engine, failures []traffic.FailedRequest) (accepted []traffic.FailedRequest) {
	failures = failures[:min(len(failures), traffic.BatchRefusals)]
	outcomes, proxies := make([]traffic.Refused, len(failures)), []string{}
	for i, f := range failures {
		outcomes[i] = f.Refused
		if f.Proxy != "" && !who.Has(access.ScopeOperator) {
			proxies = append(proxies, f.Proxy)
		}
	}
	if len(failures) == 0 || !validRefusals(outcomes) {
		return nil
	}
	t.attributeRefusals(outcomes, who.Namespaces(access.ScopeCrawler))
	refused := e.NotLeased(who.Client, proxies)
	for i, f := range failures {
		f.Refused = outcomes[i]
		if f.Proxy != "" {
			f.Namespace = access.NamespaceOf(f.Proxy)
		}
		if exit, err := netip.ParseAddr(f.ExitIP); err != nil || exit.Zone() != "" {
			f.ExitIP = ""
		}
		if !refused[f.Proxy] {
			accepted = append(accepted, f)
		}
	}
	return accepted
}

// bansOf returns the bans by a host that were reported on proxies in the given namespaces, newest first.
func bansOf(all []lease.AddressBan, host string, namespaces access.Namespaces) (bans []apiclient.AddressBan) {
	for _, b := range all {
		if b.Target == host && namespaces.HasKey(b.Proxy) {
			bans = append(bans, apiclient.AddressBan(b))
		}
	}
	slices.SortStableFunc(bans, func(a, b apiclient.AddressBan) int { return b.BannedAt.Compare(a.BannedAt) })
	return bans
}
