package server

import (
	"maps"
	"math"
	"slices"

	apiclient "example.com/fairlead/api/client"
	"example.com/fairlead/api/lease"
	"example.com/fairlead/internal/pkg/hostname"
	"example.com/fairlead/internal/pkg/reservation"
	"example.com/fairlead/internal/pkg/team"
)

// limitsOf returns the configured limits of a host, or nil. t may be nil.
func (t *Targets) limitsOf(host string) *apiclient.SiteLimits {
	if t == nil {
		return nil
	}
	byPattern := map[string]lease.Budget{}
	for _, b := range t.file.Current().budgets {
		byPattern[b.Target] = b
	}
	b, _ := hostname.Match(byPattern, host)
	limits := apiclient.SiteLimits{Target: b.Target, PerMinute: b.PerMinute, MaxConcurrent: b.MaxConcurrent}
	if !math.IsInf(b.PerProxyPerMinute, 1) {
		limits.PerProxyPerMinute = b.PerProxyPerMinute
	}
	if limits == (apiclient.SiteLimits{Target: b.Target}) {
		return nil
	}
	return &limits
}

func slowdownsOf(e *lease.Engine, host string, namespaces team.Namespaces) (visible []apiclient.SiteSlowdown) {
	all := e.Slowdowns(host)
	for _, namespace := range slices.Sorted(maps.Keys(all)) {
		if s := all[namespace]; namespaces.Has(namespace) {
			visible = append(visible, apiclient.SiteSlowdown{
				Namespace: namespace, Refusing: s.Pace == reservation.Refusing, PerMinute: s.PerMinute, Next: s.Next.UTC(),
			})
		}
	}
	return visible
}
