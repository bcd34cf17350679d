package slots

import (
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"example.com/fairlead/internal/pkg/recent"
	"example.com/fairlead/internal/proxies/hostname"
	"example.com/fairlead/internal/proxies/pacing"
	"example.com/fairlead/internal/proxies/reservation"
)

// maxRings limits the number of selectors whose matching proxies (see fleet.ring) are cached.
const maxRings = 128

// fleet is the broker's copy of the proxies and target policies from the API's feed. It also holds local state:
// the round-robin positions and the proxies to avoid.
type fleet struct {
	proxies map[string]*proxy
	rules   map[string]reservation.Rules
	wanted  []*proxy
	// sorted holds all proxies in name order, or is nil if it must be rebuilt.
	sorted []*proxy
	rings  recent.Map[string, []*proxy]
	// turns holds the proxy that was used last for each selector and host, for round-robin rotation. A host that
	// has no entry yet uses the selector's shared entry, whose host is "".
	turns recent.Map[turnKey, *proxy]
	// avoided holds, for a proxy and a host, the time until which the proxy is used only as a last resort.
	avoided recent.Map[avoidKey, avoidance]
	// unanswered holds, by host, the proxies whose failure awaits proof; see fleet.fail.
	unanswered recent.Map[string, []*proxy]
	// After avoidingUntil, no proxy is avoided. After slowUntil, none is slow.
	avoidingUntil, slowUntil time.Time
	// unroutable holds the hosts that have addresses of only one IP version.
	unroutable recent.Map[string, missingVersion]
	typical    recent.Map[typicalKey, *typical]
	// sampled is where the next sample of candidates starts.
	sampled int
}

type turnKey struct{ selector, host string }

type avoidKey struct {
	proxy *proxy
	host  string
}

// avoidance ends at `until`. failures counts the requests in a row that got no answer.
type avoidance struct {
	until time.Time
	// timeouts counts those without a complete response between them.
	timeouts int
	// pause is for how long the proxy was last avoided because it failed where others were served. That ends at pausedUntil.
	pause       time.Duration
	pausedUntil time.Time
	// errors counts the error statuses in a row between which the site served others. The latest came at lastError.
	// doublings counts how often the proxy has been avoided for them.
	errors, doublings int
	lastError         time.Time
	// cleared is true if the site has served the proxy after an error.
	cleared bool
}

type proxy struct {
	reservation.Proxy

	// lastDelivered is in Unix nanoseconds; see Slot.Delivered.
	lastDelivered atomic.Int64

	slots map[*Slot]struct{}
	// idle lists the slots (the gateway's leases on this proxy) that no request or tunnel is using. The most
	// recently used one is last.
	idle []*Slot
	// ordering counts the orders (API calls that acquire a slot) in flight that prefer this proxy.
	ordering int
	// wanted is true while lease requests wait at the API for capacity that gateways hold on this proxy.
	wanted      bool
	wantedSince time.Time
	// fullUntil is the time until which the proxy is assumed to be full, because other clients hold its
	// remaining capacity.
	fullUntil time.Time
	// Until avoidUntil, the proxy is a last resort for all hosts. avoidHostsUntil is when the last of this proxy's
	// per-host entries in fleet.avoided expires. After that time, the map lookup can be skipped.
	avoidUntil, avoidHostsUntil time.Time
	// strikes counts the consecutive requests that failed here and succeeded elsewhere.
	strikes int
	// struckBy is the host of the latest, and struckElsewhere is true if any of the others had another.
	struckBy        string
	struckElsewhere bool
	// failing is set once fleet.avoided has counted a failure of this proxy, which saves the others a lookup.
	failing  bool
	delivery delivery
	// capacity bounds the connections once the vendor has refused one too many. capacityUsed is the time of the latest.
	capacity     pacing.LearnedLimit
	capacityUsed time.Time
	// capacityHost, if set, is the only host that the capacity applies to.
	capacityHost string
	// exitVersion is set once the proxy has said that it reaches only one IP version (see Broker.Unroutable).
	exitVersion string
}

func newFleet() fleet {
	return fleet{
		proxies: map[string]*proxy{}, rings: recent.Map[string, []*proxy]{Limit: maxRings},
		turns: recent.Map[turnKey, *proxy]{Limit: maxRemembered}, avoided: recent.Map[avoidKey, avoidance]{Limit: maxRemembered},
		unanswered: recent.Map[string, []*proxy]{Limit: maxRemembered},
		typical:    recent.Map[typicalKey, *typical]{Limit: maxRemembered},
		unroutable: recent.Map[string, missingVersion]{Limit: maxRemembered},
	}
}

// find returns the proxy whose UID is state.UID. If the proxy is unknown, find adds it.
func (f *fleet) find(state reservation.Proxy) *proxy {
	p := f.proxies[state.UID]
	if p == nil {
		p = &proxy{Proxy: state, slots: map[*Slot]struct{}{}}
		f.proxies[state.UID], f.sorted = p, nil
		f.rings.Clear()
	}
	return p
}

func (f *fleet) set(p *proxy, state reservation.Proxy) {
	if !maps.Equal(p.Attributes, state.Attributes) || !slices.Equal(p.Placeholders, state.Placeholders) {
		f.rings.Clear()
	}
	if p.Address != state.Address { // A new instance has another exit.
		p.exitVersion = ""
	}
	p.Proxy = state
}

func (f *fleet) remove(uid string) *proxy {
	p := f.proxies[uid]
	if p != nil {
		p.Available, f.sorted = false, nil
		p.Draining = false
		delete(f.proxies, uid)
		f.rings.Clear()
	}
	return p
}

// setTargets stores the target policies of snapshot u. It returns the UIDs of the known proxies that are
// missing from the snapshot.
func (f *fleet) setTargets(u reservation.Update) (missing []string) {
	f.rules = u.AllRules()
	absent := maps.Clone(f.proxies)
	for _, state := range u.Proxies {
		delete(absent, state.UID)
	}
	return slices.Collect(maps.Keys(absent))
}

func (f *fleet) rulesOf(host string) reservation.Rules {
	rules, _ := hostname.Match(f.rules, host)
	return rules
}

// setWanted marks the proxies that requests are waiting for at the API. The parameter waiting counts those
// requests by proxy UID. One request may be counted for several proxies, so setWanted returns the largest count,
// which is a lower bound on the number of requests.
func (f *fleet) setWanted(waiting map[string]int, now time.Time) (requests int) {
	for _, p := range f.wanted {
		_, p.wanted = waiting[p.UID]
	}
	f.wanted = f.wanted[:0]
	for uid, n := range waiting {
		if p := f.proxies[uid]; p != nil {
			if !p.wanted {
				p.wantedSince = now
			}
			p.wanted, f.wanted, requests = true, append(f.wanted, p), max(requests, n)
		}
	}
	return requests
}

// ring returns the selected proxies in name order.
func (f *fleet) ring(s *Selection) []*proxy {
	ring, ok := f.rings.Get(s.key)
	if ok {
		return ring
	}
	if f.sorted == nil {
		f.sorted = slices.SortedFunc(maps.Values(f.proxies), byName)
	}
	for _, p := range f.sorted {
		if s.matches(p) {
			ring = append(ring, p)
		}
	}
	f.rings.Set(s.key, ring)
	return ring
}

// turn returns the index in ring at which a host's round-robin rotation continues. Hosts seen for the first
// time share one rotation, so that a crawl of one page per host is also spread across the proxies.
func (f *fleet) turn(ring []*proxy, key turnKey) (index int, isNew bool) {
	last, known := f.turns.Get(key)
	if !known {
		last, _ = f.turns.Get(turnKey{selector: key.selector})
	}
	if last == nil {
		return 0, true
	}
	index, found := slices.BinarySearchFunc(ring, last, byName)
	if found {
		index++
	}
	return index, !known
}

func (f *fleet) takeTurn(p *proxy, key turnKey, isNew bool) {
	if isNew {
		f.turns.Set(turnKey{selector: key.selector}, p)
	}
	f.turns.Set(key, p)
}

func (f *fleet) avoid(p *proxy, host string, until time.Time) {
	a, _ := f.avoided.Get(avoidKey{p, host})
	a.until = until
	f.avoided.Set(avoidKey{p, host}, a)
	if until.After(f.avoidingUntil) {
		f.avoidingUntil = until
	}
	if until.After(p.avoidHostsUntil) {
		p.avoidHostsUntil = until
	}
}

func (f *fleet) avoids(p *proxy, host string, now time.Time) bool {
	if now.Before(p.avoidHostsUntil) {
		if a, _ := f.avoided.Get(avoidKey{p, host}); now.Before(a.until) {
			return true
		}
	}
	return now.Before(p.avoidUntil) || f.cannotRoute(p, host, now)
}

// hasCapacity reports whether the API is likely to grant another slot on p.
func (p *proxy) hasCapacity(now time.Time) bool {
	return len(p.slots)+p.ordering < p.MaxLeases && !p.wanted && !now.Before(p.fullUntil)
}

func byName(a, b *proxy) int { return strings.Compare(a.Name, b.Name) }
