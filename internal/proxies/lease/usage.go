package lease

import (
	"maps"
	"math"

	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/attributes"
)

// Usage is the demand on a group of proxies.
type Usage struct {
	// Active is the number of active leases.
	Active int
	// Capacity is the sum of MaxLeases over the proxies that can be leased now.
	Capacity int
	// Used is the part of Capacity that is taken. An exclusive lease takes its whole proxy.
	Used int
	// Waiting is the number of leases that waiting requests want from the group.
	Waiting int
	// RateLimited is true if a request waits for a target's limit per proxy, which more proxies would raise.
	RateLimited bool
}

// UsageBy groups the proxies by the value of an attribute. If a waiting request's selector sets that attribute,
// the request counts for that group, even if the group has no proxies. Otherwise it counts for every group that
// has a matching proxy.
// It counts the proxies of one namespace, or of all if namespace is "".
func (e *Engine) UsageBy(namespace, attribute string) map[string]Usage {
	e.mu.Lock()
	defer e.mu.Unlock()
	groups := map[string]Usage{}
	for _, p := range e.fleet.proxies {
		if name, ok := p.Attributes[attribute]; ok && p.in(namespace) {
			groups[name] = groups[name].plus(p)
		}
	}
	for _, c := range e.fleet.classes {
		if c.perTarget || c.waiting.empty() {
			continue
		}
		waiting := c.waiting.demand()
		for name := range e.fleet.groupsOf(c.selector, namespace, attribute) {
			u := groups[name]
			u.Waiting += waiting
			groups[name] = u
		}
	}

	for name := range e.rateLimitedGroups(namespace, attribute) {
		u := groups[name]
		u.RateLimited = true
		groups[name] = u
	}

	return groups
}

func (e *Engine) rateLimitedGroups(namespace, attribute string) map[string]bool {
	names := map[string]bool{}
	classes := map[*class]bool{}

	for _, s := range e.sites {
		for w := range s.requests {
			switch {
			case !w.awaitsRatePerProxy():
			case w.tunnel == nil:
				classes[w.class] = true
			case namespace == "" || access.NamespaceOf(w.tunnel.proxy.Key) == namespace:
				names[w.tunnel.proxy.Attributes[attribute]] = true
			}
		}
	}

	for c := range classes {
		maps.Copy(names, e.fleet.groupsOf(c.selector, namespace, attribute))
	}

	return names
}

// awaitsRatePerProxy is false for the request of a session, which waits for its own proxy.
func (w *waiter) awaitsRatePerProxy() bool {
	inSession := w.req.Session != "" || w.tunnel != nil && w.tunnel.session != ""
	// Otherwise the request waits for capacity, or for a proxy to start.
	hasProxy := w.tunnel != nil || w.class.free.Len() > 0

	return !inSession && !math.IsInf(w.site.limits.perProxy, 1) && !w.throttled() && hasProxy
}

func (u Usage) plus(p *proxy) Usage {
	u.Active += len(p.leases)
	u.Waiting += p.waiting.demand()
	if !p.available() {
		return u
	}
	u.Capacity += p.MaxLeases
	if p.full() {
		u.Used += p.MaxLeases
	} else {
		u.Used += p.load()
	}
	return u
}

func (p *proxy) in(namespace string) bool {
	return namespace == "" || access.NamespaceOf(p.Key) == namespace
}

func (f *fleet) groupsOf(s attributes.Selector, namespace, attribute string) map[string]bool {
	if namespace != "" && !attributes.Admits(s, namespace) {
		return nil
	}
	if value, ok := s[attribute]; ok {
		_, name := attributes.Split(attribute, value)
		return map[string]bool{name: true}
	}
	names := map[string]bool{}
	for p := range f.matching(s) {
		if name, ok := p.Attributes[attribute]; ok && p.in(namespace) {
			names[name] = true
		}
	}
	return names
}

func (q *waitQueue) demand() int {
	n := 0
	for _, all := range []lanes{q.singles, q.batches} {
		for _, l := range all {
			for _, waiters := range l.byTarget {
				for _, w := range waiters.Items() {
					// More proxies would not help a request that waits for its target's limits.
					if w.site == nil || !w.throttled() {
						n += w.count
					}
				}
			}
		}
	}
	return n
}
