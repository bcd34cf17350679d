package sweep

import (
	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/ref"
	"example.com/fairlead/temporal/wire"
)

// drifted returns the Proxies whose instance is missing or differs from their status. It checks only steady
// Proxies (see steady). The result is only a hint: each workflow queries the provider itself.
func (v view) drifted() []wire.ProxyRef {
	var refs []wire.ProxyRef
	instances, maybeUnlisted := v.instances(), v.maybeUnlisted()
	for _, p := range v.managed() {
		entry := v.current(p)
		if entry == nil || !steady(p, wire.ReasonCreated, wire.ReasonSameAddress, wire.ReasonNeverHealthy, wire.ReasonCloudInit, wire.ReasonCredentials, wire.ReasonPermanent) {
			continue
		}
		inst := instances[provider.ID{Place: entry.Place, Name: entry.Name}]
		missing := inst == nil && !maybeUnlisted(entry.Place) && v.isConfigured(p, entry.Place)
		if missing || inst != nil && !matchesStatus(p, inst) {
			refs = append(refs, ref.Of(p))
		}
	}
	return refs
}

// matchesStatus reports whether inst is running at the address in p's status.
//
// It deliberately ignores inst.Incarnation, which can differ from the status after a restore from a backup. The
// workflow would not act on that difference, because it identifies an instance only by its name and place.
func matchesStatus(p *crawl.Proxy, inst *provider.Instance) bool {
	return inst.State == provider.Running &&
		inst.Host == p.Status.IP && inst.Port == p.Status.Port
}
