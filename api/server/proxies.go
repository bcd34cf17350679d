package server

import (
	"cmp"
	"errors"
	"net/http"
	"slices"

	api "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/kube/unreadable"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/probe/probestate"
)

// maxListedCooldowns is the maximum length of api.ProxyStatus.ActiveCooldowns.
const maxListedCooldowns = 10

func viewOf(p *crawl.Proxy, active int) api.ProxyStatus {
	host, port := addressOf(p)

	v := api.ProxyStatus{
		Namespace: p.Namespace, Name: p.Name, Mode: string(p.Spec.Mode), Provider: p.Spec.Provider,
		Healthy: passesProbes(p), Lendable: leasable(p),
		Scheme: string(p.Scheme()), Host: host, Port: int(port), Attributes: attributesOf(p.Spec.Attributes),
		LatencyMillis: p.Status.LatencyMillis, ExitIP: shownExit(p),
		ActiveLeases: active, MaxLeases: maxLeasesOf(p),
	}
	if c := p.Status.Condition(crawl.ConditionReady); c != nil {
		v.Reason, v.Message = c.Reason, c.Message
	}
	if c := p.Status.Condition(crawl.ConditionHealthy); c != nil && v.Message == "" {
		v.Message = c.Message
	}

	phase := p.Status.Phase
	if r := probestate.Override(p); r != nil && (phase == crawl.PhaseReady || phase == crawl.PhaseUnhealthy) {
		phase = crawl.PhaseUnhealthy
		v.Reason = r.Reason
		v.Message = r.Message

		if r.Healthy {
			phase = crawl.PhaseReady
		}
	}
	// The status of a member that its pool has begun to drain can lag.
	if phase == crawl.PhaseReady && p.Retired() {
		phase = crawl.PhaseDraining
		v.Reason = string(crawl.PhaseDraining)
		v.Message = "its pool will delete it when its leases have ended"
	}

	// The status of an unreadable Proxy is no longer updated.
	if unreadable.Is(p) {
		phase = crawl.PhaseFailed
		v.Reason = unreadable.Reason
		v.Message = unreadable.Problem(p)
	}

	v.Phase = string(phase)

	return v
}

// shownExit returns the address that the latest probe saw, or else the one that the proxy's provider assigned.
func shownExit(p *crawl.Proxy) string {
	if p.Status.ExitIP != "" {
		return p.Status.ExitIP
	}

	return exitOf(p)
}

// exitUsers has up to two of the proxies that use each exit address.
type exitUsers map[string][2]*crawl.Proxy

func exitUsersOf(proxies []*crawl.Proxy) exitUsers {
	users := exitUsers{}

	for _, p := range proxies {
		// A replacement may reuse the address of a proxy that is leaving.
		if exit := exitOf(p); exit != "" && !p.Retired() && p.DeletionTimestamp.IsZero() {
			users[exit] = [2]*crawl.Proxy{p, users[exit][0]}
		}
	}

	return users
}

// besides returns the name of another proxy with the exit address of p, or "".
func (u exitUsers) besides(p *crawl.Proxy) string {
	for _, other := range u[exitOf(p)] {
		if other != nil && other.UID != p.UID {
			return other.Namespace + "/" + other.Name
		}
	}

	return ""
}

// setCooldowns fills in CoolingDown and ActiveCooldowns. It sorts its argument in place.
func setCooldowns(v *api.ProxyStatus, active []lease.Cooldown) {
	slices.SortFunc(active, func(a, b lease.Cooldown) int {
		return cmp.Or(b.Until.Compare(a.Until), cmp.Compare(a.Target, b.Target))
	})
	v.CoolingDown = len(active)
	for _, c := range active[:min(len(active), maxListedCooldowns)] {
		v.ActiveCooldowns = append(v.ActiveCooldowns, cooldownOf(c))
	}
}

// attributesOf replaces a nil map with an empty one, so that JSON has {} instead of null.
func attributesOf(m map[string]string) map[string]string {
	if m == nil {
		return map[string]string{}
	}
	return m
}

func (s *server) getProxy(w http.ResponseWriter, r *http.Request, e *lease.Engine) {
	namespace, name := httpapi.PathParam(r, "namespace"), httpapi.PathParam(r, "name")
	p := s.fleet.named(namespace, name)
	if p == nil || !httpapi.CallerOf(r).Visible().Has(namespace) {
		unknownProxy(w, r, namespace, name)
		return
	}
	facts, err := e.Facts(r.Context(), string(p.UID))
	// ErrUnknownProxy is not a failure: the engine drops a proxy as soon as its deletion starts, while the Proxy
	// object still exists.
	if err != nil && !errors.Is(err, lease.ErrUnknownProxy) {
		s.fail(w, r, err)
		return
	}
	view := api.ProxyDetails{ProxyStatus: viewOf(p, facts.Active), Cooldowns: []api.Cooldown{}, Bans: facts.Bans, InheritedBan: facts.InheritedBan}
	view.SameExitAs = exitUsersOf(inNamespaces(httpapi.CallerOf(r).Visible(), s.fleet.sorted())).besides(p)

	if ended, known := e.EndedByRemoval(string(p.UID)); known {
		view.EndedLeases = &ended
	}

	for _, c := range facts.Cooldowns {
		view.Cooldowns = append(view.Cooldowns, cooldownOf(c))
	}
	setCooldowns(&view.ProxyStatus, slices.DeleteFunc(facts.Cooldowns, func(c lease.Cooldown) bool { return !c.Trial && !c.Until.After(s.Clock.Now()) }))
	httpapi.Respond(w, http.StatusOK, view)
}

func unknownProxy(w http.ResponseWriter, r *http.Request, namespace, name string) {
	httpapi.RespondError(w, r, http.StatusNotFound, "unknown_proxy", "proxy "+namespace+"/"+name+" not found; see fairlead status")
}
