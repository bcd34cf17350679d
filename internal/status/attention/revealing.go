package attention

import (
	"cmp"
	"fmt"
	"slices"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// revealingProxies holds the proxies that pass their client's address to sites. A pool's members are grouped under
// the pool, because a public list may have thousands.
type revealingProxies map[Subject][]*crawl.Proxy

func (r revealingProxies) add(p *crawl.Proxy) {
	if c := p.Status.Condition(crawl.ConditionHealthy); c == nil || c.Reason != wire.ReasonLeaksClient {
		return
	}

	s := Subject{KindProxy, p.Namespace, p.Name}
	if pool := p.Labels[crawl.LabelPool]; pool != "" {
		s = Subject{KindPool, p.Namespace, pool}
	}

	r[s] = append(r[s], p)
}

func revealingFinding(s Subject, proxies []*crawl.Proxy) Finding {
	// The lowest name keeps the message stable.
	first := slices.MinFunc(proxies, func(a, b *crawl.Proxy) int { return cmp.Compare(a.Name, b.Name) })
	c := first.Status.Condition(crawl.ConditionHealthy)

	f := Finding{
		Type: AddressRevealed, Title: "Proxy reveals this machine's address", Active: true, Warning: true, Silent: true,
		Message: c.Message, Since: c.LastTransitionTime.Time, Retry: "at the next probe",
		Remedy: "reconfigure or remove the proxy; the gateway sends it no plain HTTP",
	}
	if s.Kind == KindPool {
		f.Message = fmt.Sprintf("%d of its proxies; %s: %s", len(proxies), first.Name, c.Message)
	}

	return f
}
