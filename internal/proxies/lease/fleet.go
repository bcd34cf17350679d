package lease

import (
	"slices"
	"strings"

	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/attributes"
	"example.com/fairlead/internal/proxies/reservation"
)

// fleet holds the proxies and their indexes.
type fleet struct {
	proxies map[string]*proxy
	// byKey holds the proxies that have an address, by Candidate.Key (namespace/name). It excludes proxies that
	// were loaded from the journal and have not been confirmed since (see proxy.unconfirmed).
	byKey map[string]*proxy
	// byAttribute indexes the proxies by attribute name and value.
	byAttribute map[attribute]map[*proxy]struct{}
	// placeholders counts, for each attribute name, the proxies that match any requested value of that attribute
	// (see Candidate.Placeholders).
	placeholders map[string]int
	// classes holds the selector indexes. A class lists the proxies that match one selector, in order of
	// preference.
	classes map[string]*class
	// classesWithWaiters counts the classes in which a lease request is waiting for a proxy.
	classesWithWaiters int
	// uses is a logical clock for evicting the least recently used class.
	uses uint64
	// turns is the counter from which proxy.turn is assigned.
	turns uint64
	// available counts the proxies for which proxy.available is true.
	available int
}

type attribute struct{ name, value string }

func newFleet() fleet {
	return fleet{
		proxies: map[string]*proxy{}, byAttribute: map[attribute]map[*proxy]struct{}{}, classes: map[string]*class{},
		placeholders: map[string]int{}, byKey: map[string]*proxy{},
	}
}

// proxy is a Candidate with its lease state.
type proxy struct {
	Candidate

	// snapshot caches the result of currentSnapshot. It is reset when Candidate changes.
	snapshot *proxySnapshot
	// turn is the sequence number of the proxy's latest grant or reserved slot, so the least recently leased proxy
	// has the lowest value. It is not journaled.
	turn uint64
	// leases holds the active leases.
	leases map[*record]struct{}
	// reserved has one entry for each slot (capacity for one lease) that is held for a batch request, while that
	// request waits for more slots.
	reserved []*waiter
	// exclusive is true if the proxy's only lease or reserved slot is exclusive.
	exclusive bool
	// unconfirmed is set from when the proxy is loaded from the journal until the engine receives an up-to-date
	// Candidate for it.
	unconfirmed *unconfirmed
	// setAside is the alarm that ends an exclusion by Engine.SetAside. The proxy is excluded while the alarm is
	// scheduled.
	setAside alarm
	// address is the key under which Engine.exits remembers the cooldowns. It is "" until the proxy has a Host.
	address string
	// cooldowns is indexed by target, the host that is crawled.
	cooldowns map[string]*cooldown
	// bans holds the times of the latest reported bans, at most Bans.Count.
	bans []instant
	// rejections are the latest bans and rate limits reported on a rotating proxy (one whose exit address changes
	// with each connection). Never modify the slice in place, because the updates that are sent to gateways (see
	// feed.go) refer to it. Assign a new slice instead.
	rejections []reservation.Rejection
	// classes lists the selector indexes (see class) that the proxy belongs to.
	classes []*class
	// waiting holds the lease requests that wait for this particular proxy because their session is bound to it.
	waiting waitQueue
}

func (p *proxy) load() int { return len(p.leases) + len(p.reserved) }

func (p *proxy) full() bool { return p.exclusive || p.load() >= p.MaxLeases }

func (p *proxy) available() bool {
	return p.Healthy && !p.Draining && p.setAside.index == 0 && !p.coolingDown(AllTargets)
}

// coolingDown reports whether a cooldown or trial prevents leasing p for target. A trial is the single lease that
// tests whether a ban is over.
func (p *proxy) coolingDown(target string) bool {
	c, ok := p.cooldowns[target]
	return ok && c.blocking
}

func (c Candidate) sameAddress(o Candidate) bool {
	return c.Host == o.Host && c.Port == o.Port && c.Scheme == o.Scheme
}

func (c Candidate) matches(s map[string]string) bool {
	for k, v := range s {
		var ok bool
		switch k {
		case schemesKey:
			ok = slices.Contains(strings.Split(v, ","), c.Scheme)
		case concealKey:
			ok = !c.RevealsClient
		case uidKey:
			ok = c.UID == v
		default:
			ok = attributes.MatchesEntry(access.NamespaceOf(c.Key), k, v, c.Attributes, c.Placeholders)
		}
		if !ok {
			return false
		}
	}
	return true
}

func newProxy(c Candidate) *proxy {
	p := &proxy{Candidate: c, leases: map[*record]struct{}{}, cooldowns: map[string]*cooldown{}}
	p.setAside.handler = p
	return p
}

// add inserts p into the fleet's indexes and links it to the matching classes. Except while the journal is
// loading, call it inside Engine.updateProxy, which updates the counts of those classes.
func (f *fleet) add(p *proxy) {
	f.proxies[p.UID] = p
	for _, name := range p.Placeholders {
		f.placeholders[name]++
	}
	for k, v := range p.Attributes {
		a := attribute{k, v}
		if f.byAttribute[a] == nil {
			f.byAttribute[a] = map[*proxy]struct{}{}
		}
		f.byAttribute[a][p] = struct{}{}
	}
	for _, c := range f.classes {
		if p.matches(c.selector) {
			p.classes = append(p.classes, c)
		}
	}
}

// remove deletes p from the fleet's indexes and unlinks it from its classes. Except while the journal is loading,
// call it inside Engine.updateProxy, which has already taken p out of the counts of those classes.
func (f *fleet) remove(p *proxy) {
	delete(f.proxies, p.UID)
	for _, name := range p.Placeholders {
		f.placeholders[name]--
	}
	for k, v := range p.Attributes {
		a := attribute{k, v}
		delete(f.byAttribute[a], p)
		if len(f.byAttribute[a]) == 0 {
			delete(f.byAttribute, a)
		}
	}
	p.classes = nil
}

// updateProxy modifies p by calling the given function, and updates the class counts and indexes to match. Every
// change to the load, order or availability of p must go through it.
func (e *Engine) updateProxy(p *proxy, change func()) {
	wasAvailable := p.available()
	for _, c := range p.classes {
		c.tally(p, -1)
	}
	change()
	for _, c := range p.classes {
		c.tally(p, 1)
	}
	if p.available() != wasAvailable {
		e.availabilityChanged(p)
	}
}

// availabilityChanged updates the count of available proxies after p became available or unavailable. For each
// target for which p is in cooldown, it also updates target.cooling, which must hold only available proxies.
func (e *Engine) availabilityChanged(p *proxy) {
	n := -1
	if p.available() {
		n = 1
	}
	e.fleet.available += n
	e.feed.recordChange(p)
	for name, c := range p.cooldowns {
		if c.blocking {
			e.target(name).setCooling(p, n > 0)
		}
	}
}
