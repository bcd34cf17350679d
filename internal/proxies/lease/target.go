package lease

import (
	"cmp"
	"strings"
	"time"

	"github.com/tidwall/btree"
)

// target is the state of a host that has cooldowns.
type target struct {
	name string
	// cooling holds the otherwise available proxies that are in cooldown for the target.
	cooling map[*proxy]struct{}
	// deadlines holds the cooldowns that have not elapsed, earliest deadline first.
	deadlines *btree.BTreeG[*cooldown]
}

func (e *Engine) target(name string) *target {
	t := e.targets[name]
	if t == nil {
		t = &target{name: name, cooling: map[*proxy]struct{}{}, deadlines: btree.NewBTreeGOptions(earlierDeadline, btree.Options{NoLocks: true})}
		e.targets[name] = t
	}
	return t
}

// setCooling adds p to the set of proxies in cooldown, or removes it.
func (t *target) setCooling(p *proxy, cooling bool) {
	if cooling {
		t.cooling[p] = struct{}{}
	} else {
		delete(t.cooling, p)
	}
}

func (e *Engine) dropIfUnused(t *target) {
	if len(t.cooling) == 0 && t.deadlines.Len() == 0 {
		delete(e.targets, t.name)
	}
}

func earlierDeadline(a, b *cooldown) bool {
	return cmp.Or(cmp.Compare(a.indexedUntil, b.indexedUntil), strings.Compare(a.proxy.UID, b.proxy.UID)) < 0
}

func (t *target) addDeadline(c *cooldown) {
	c.indexedUntil = c.until
	t.deadlines.Set(c)
}

func (t *target) removeDeadline(c *cooldown) {
	if c.indexedUntil > 0 {
		t.deadlines.Delete(c)
		c.indexedUntil = 0
	}
}

// timeToFirstDeadline estimates the time until the first cooldown for t elapses, among the proxies that match
// c.selector. It examines at most maxScan cooldowns.
func (t *target) timeToFirstDeadline(c *class, now instant) time.Duration {
	// Fall back to a fixed delay if the scan finds no deadline. For example, a banned proxy has no deadline once
	// its cooldown has elapsed, but is still blocked while one trial lease tests whether the ban is over.
	after := retryUsable
	scanned := 0
	t.deadlines.Scan(func(cd *cooldown) bool {
		if !cd.proxy.available() && t.name != AllTargets || !cd.proxy.matches(c.selector) {
			scanned++
			return scanned < maxScan
		}
		after = cd.indexedUntil - now
		return false
	})
	return after
}
