package lease

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidwall/btree"

	"example.com/fairlead/internal/pkg/selector"
)

const (
	// maxClasses, that nobody waits in, and maxWaited, that somebody does, bound what each
	// change of a proxy costs.
	maxClasses = 256
	maxWaited  = 1024
	// maxSkips is how many resting proxies are passed over, and maxLooks how many counted,
	// before their target gets a class of its own: that costs each change of a proxy something.
	maxSkips = 128
	maxLooks = 2048
)

// class is the proxies that a selector matches, those first that are to be lent first.
// Selecting takes the first one, so it does not matter how many there are.
type class struct {
	key      string
	selector map[string]string
	// own: proxies that rest for target are left out of free.
	own    bool
	target string
	used   uint64

	members, unhealthy, draining, unusable, full, resting int
	// suspended counts the members with a cooldown for AllTargets.
	suspended int
	// free has those that can be lent, but for their cooldowns.
	free *btree.BTreeG[slot]
	// byTurn and byName index the same proxies for StrategyRotate; nil until first used.
	byTurn, byName *btree.BTreeG[slot]
	// waiting requests of the selector; only a class without a target has any.
	waiting *line
}

// slot is the place of a proxy in a class.
type slot struct {
	load    int
	latency int64
	proxy   *proxy
}

// first orders slots by what is lent first: fewest leases, then latency, then name.
func first(a, b slot) bool {
	if a.load != b.load {
		return a.load < b.load
	}
	if a.latency != b.latency {
		return a.latency < b.latency
	}
	return cmp.Or(strings.Compare(a.proxy.Key, b.proxy.Key), strings.Compare(a.proxy.UID, b.proxy.UID)) < 0
}

func slotOf(p *proxy) slot { return slot{p.load(), p.LatencyMillis, p} }

// tally counts p as what it is now, or takes it out of that count.
func (c *class) tally(p *proxy, n int) {
	c.members += n
	switch {
	case !p.Healthy:
		c.unhealthy += n
	case p.Draining:
		c.draining += n
	case p.aside.index > 0:
		c.unusable += n
	case p.rests(AllTargets):
		c.suspended += n
	case p.full():
		c.full += n
	case c.own && p.rests(c.target):
		c.resting += n
	default:
		c.setFree(slotOf(p), n > 0)
	}
}

// setFree adds s to every index of free proxies, or removes it.
func (c *class) setFree(s slot, free bool) {
	for _, index := range [...]*btree.BTreeG[slot]{c.free, c.byTurn, c.byName} {
		switch {
		case index == nil:
		case free:
			index.Set(s)
		default:
			index.Delete(s)
		}
	}
}

// appendSelector is the same for equal selectors.
func appendSelector(key []byte, selector map[string]string) []byte {
	var few [8]string // most have no more, and need no memory for this
	names := few[:0]
	for k := range selector {
		names = append(names, k)
	}
	slices.Sort(names)
	for _, k := range names {
		key = appendText(appendText(key, k), selector[k])
	}
	return key
}

// class returns the one of a selector; for own, the one that leaves out what rests for
// target.
func (e *Engine) class(selector map[string]string, own bool, target string) *class {
	var short [128]byte
	key := appendSelector(appendText(appendFlag(short[:0], own), target), selector)
	f := &e.fleet
	f.uses++
	if c, ok := f.classes[string(key)]; ok {
		c.used = f.uses
		return c
	}
	for n := 0; n < 2 && len(f.classes)-f.waited >= maxClasses; n++ { // two for one: many may be left at once
		f.dropOne()
	}
	c := &class{
		key: string(key), selector: maps.Clone(selector), own: own, target: target, used: f.uses,
		free: btree.NewBTreeGOptions(first, btree.Options{NoLocks: true}),
	}
	if !own {
		c.waiting = &line{}
	}
	f.classes[c.key] = c
	for p := range f.matching(c.selector) {
		p.classes = append(p.classes, c)
		c.tally(p, 1)
	}
	return c
}

// matching iterates over the proxies that a selector matches.
func (f *fleet) matching(selector map[string]string) func(yield func(*proxy) bool) {
	return func(yield func(*proxy) bool) {
		candidates := maps.Values(f.proxies)
		if few, ok := f.rarest(selector); ok {
			candidates = maps.Keys(few)
		}
		for p := range candidates {
			if p.matches(selector) && !yield(p) {
				return
			}
		}
	}
}

// rarest returns the proxies that have the selector's least common attribute. It fails if the
// index covers no entry of the selector.
func (f *fleet) rarest(s map[string]string) (few map[*proxy]struct{}, ok bool) {
	for k, v := range s {
		have := f.byAttribute[attribute{k, v}]
		if selector.Exact(k) && f.placeholders[k] == 0 && (!ok || len(have) < len(few)) {
			few, ok = have, true
		}
	}
	return few, ok
}

// dropOne forgets the class that was not used for longest, of those that nobody waits in.
func (f *fleet) dropOne() {
	var oldest *class
	for _, c := range f.classes {
		if (c.own || c.waiting.empty()) && (oldest == nil || c.used < oldest.used) {
			oldest = c
		}
	}
	delete(f.classes, oldest.key)
	for p := range f.matching(oldest.selector) {
		if i := slices.Index(p.classes, oldest); i >= 0 {
			p.classes = slices.Delete(p.classes, i, i+1)
		}
	}
}

// noMatch explains why pick found nothing for w.
func (e *Engine) noMatch(w *waiter, now moment) *NoMatchError {
	c := w.class
	resting := e.restingIn(c, w.req.Target)
	sidelined, next := w.sidelined(now)
	none := &NoMatchError{
		Considered: c.members, Unhealthy: c.unhealthy, Draining: c.draining, Unusable: c.unusable,
		InCooldown: resting + sidelined + c.suspended,
		// The remaining free proxies have too few slots for an exclusive or batch request.
		AtCapacity: c.full + c.free.Len() - resting - sidelined,
	}
	var ends []time.Duration
	if sidelined > 0 {
		ends = append(ends, next)
	}
	if resting > 0 {
		ends = append(ends, e.target(w.req.Target).firstEnd(c, now))
	}
	if c.suspended > 0 {
		ends = append(ends, e.target(AllTargets).firstEnd(c, now))
	}
	none.RetryAfter = retryAfter(none, ends)
	return none
}

// restingIn counts the proxies of c that could be lent, but for their rest.
func (e *Engine) restingIn(c *class, target string) int {
	t := e.targets[target]
	switch {
	case t == nil:
		return 0
	case len(t.resting) > maxLooks:
		return e.class(c.selector, true, target).resting
	}
	n := 0
	for p := range t.resting {
		if !p.full() && p.matches(c.selector) {
			n++
		}
	}
	return n
}

const (
	// retryFree is when a slot may have been given back, retryUsable when a proxy may have
	// come back.
	retryFree   = time.Second
	retryUsable = 5 * time.Second
)

func retryAfter(none *NoMatchError, cooldownEnds []time.Duration) time.Duration {
	switch {
	case none.AtCapacity > 0:
		return retryFree
	case none.InCooldown > 0:
		return slices.Min(cooldownEnds)
	case none.Considered > 0:
		return retryUsable
	}
	return 0
}
