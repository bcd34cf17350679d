package proxy

import (
	"context"
	"slices"

	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// adopt takes over a Proxy from the legacy operator, which managed Proxies before Fairlead. It records the Proxy's
// instance in claim.Stored.Ledger, so that the workflow knows about the instance.
//
// adopt adds an entry for every possible place (zone or host), because the legacy operator did not record where
// the instance runs. It does nothing unless the legacy operator wrote the Proxy's status (p.Foreign).
func (a *Objects) adopt(ctx context.Context, p *crawl.Proxy, claim *wire.Claim) {
	if !p.Foreign() || p.Spec.Mode == crawl.ModeExternal {
		return
	}
	places := []string{""} // If the provider is unavailable, an entry without a place still records the instance.
	if prov, err := a.Providers.Get(p.Spec.Provider); err == nil {
		if known, err := placesOf(ctx, prov, p); err == nil {
			places = known
		}
	}
	for _, place := range places {
		claim.Stored.Ledger = append(claim.Stored.Ledger, wire.Entry{
			Provider: p.Spec.Provider, Place: place, Name: provider.InstanceName(string(p.UID)), Incarnation: 1,
		})
	}
}

// otherFinalizers returns a copy of the list without the finalizers of Fairlead and the legacy operator.
func (a *Objects) otherFinalizers(finalizers []string) []string {
	return slices.DeleteFunc(slices.Clone(finalizers), func(f string) bool {
		return f == crawl.Finalizer || f == a.LegacyFinalizer
	})
}
