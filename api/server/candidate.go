package server

import (
	"strings"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube/unreadable"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/probe/probestate"
	"example.com/fairlead/temporal/wire"
)

// candidateOf converts p to the lease engine's view of a proxy.
func candidateOf(p *crawl.Proxy) lease.Candidate {
	host, port := addressOf(p)
	bans, window := p.BanLimit()
	return lease.Candidate{
		Key: p.Namespace + "/" + p.Name, UID: string(p.UID), Version: p.Status.Sequence,
		Host: host, Port: port, Scheme: string(p.Scheme()), ExitIP: exitOf(p), ProviderExitIP: p.Status.ProviderExitIP,
		Attributes: p.Spec.Attributes, MaxLeases: maxLeasesOf(p),
		Healthy: serving(p), Draining: draining(p), LatencyMillis: p.Status.LatencyMillis,
		Bans: lease.BanLimit{Count: bans, Window: window}, RevealsClient: probestate.RevealsClient(p),
	}
}

// Address implements trafficapi.Fleet.
func (*fleet) Address(p *crawl.Proxy) string { return candidateOf(p).State().Address }

// refOf returns a reference to the Proxy behind c.
func refOf(c lease.Candidate) wire.ProxyRef {
	namespace, name, _ := strings.Cut(c.Key, "/")
	return wire.ProxyRef{Namespace: namespace, Name: name, UID: c.UID}
}

// serving reports whether p can carry traffic. A draining proxy is not Ready but still serves its leaseholders, so
// its Healthy condition is checked instead.
func serving(p *crawl.Proxy) bool {
	host, _ := addressOf(p)
	if r := probestate.Override(p); r != nil {
		return r.Healthy && p.Status.IsTrue(crawl.ConditionProvisioned)
	}
	condition := crawl.ConditionReady
	if draining(p) {
		condition = crawl.ConditionHealthy
	}
	return host != "" && p.Status.IsTrue(condition)
}

// passesProbes reports whether the prober last found p healthy. If the status does not reflect that result yet,
// probestate.Override returns the result from an annotation.
func passesProbes(p *crawl.Proxy) bool {
	if r := probestate.Override(p); r != nil {
		return r.Healthy
	}
	return p.Status.IsTrue(crawl.ConditionHealthy)
}

// draining reports whether p retains its leases but gets no new ones.
func draining(p *crawl.Proxy) bool {
	return p.Status.Phase == crawl.PhaseDraining || p.Retired() || unreadable.Is(p)
}

// leasable reports whether p accepts new leases.
func leasable(p *crawl.Proxy) bool {
	return serving(p) && !draining(p) && p.DeletionTimestamp.IsZero()
}

// addressOf returns the host and port that clients of p connect to.
func addressOf(p *crawl.Proxy) (string, int32) {
	if p.Status.Port == 0 {
		return p.Status.IP, crawl.DefaultPort
	}
	return p.Status.IP, p.Status.Port
}

// defaultMaxLeases repeats the CRD's default, for objects stored before the CRD had one.
const defaultMaxLeases = 10

func maxLeasesOf(p *crawl.Proxy) int {
	if p.Spec.MaxLeases == 0 {
		return defaultMaxLeases
	}
	return int(p.Spec.MaxLeases)
}
