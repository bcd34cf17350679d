package lease

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tidwall/btree"
)

// lanes groups the waiting requests of one queue by laneKey. Requests with the same key and target can use the
// same proxies, so only the oldest of them has to be checked when a proxy becomes free.
type lanes map[laneKey]*lane

type laneKey struct {
	client    string
	priority  int
	exclusive bool
	// excluded holds Request.Exclude.
	excluded string
	// minCount is the fewest leases that a batch request accepts. It is 0 if the request is for a single lease.
	minCount int
}

// lane holds waiters that differ only in age and target. The waiters for one target are served in FIFO order.
// Across targets, a proxy goes to the oldest waiter, skipping the targets for which the proxy is in cooldown.
type lane struct {
	byTarget map[string]*waiters
	// fronts holds the oldest waiter of each target.
	fronts *waiters
}

// waiters is a set of waiters ordered by arrival.
type waiters = btree.BTreeG[*waiter]

func newWaiters() *waiters {
	older := func(a, b *waiter) bool { return a.number < b.number }
	return btree.NewBTreeGOptions(older, btree.Options{NoLocks: true, Degree: 8})
}

func (w *waiter) laneKey() laneKey {
	k := laneKey{client: w.req.Client, priority: w.req.Priority, exclusive: w.req.Exclusive, excluded: strings.Join(w.req.Exclude, " ")}
	if w.count > 1 {
		k.minCount = w.minCount
	}
	return k
}

func (all *lanes) add(w *waiter) {
	if *all == nil {
		*all = lanes{}
	}
	l := (*all)[w.laneKey()]
	if l == nil {
		l = &lane{map[string]*waiters{}, newWaiters()}
		(*all)[w.laneKey()] = l
	}
	queued := l.byTarget[w.req.Target]
	if queued == nil {
		queued = newWaiters()
		l.byTarget[w.req.Target] = queued
	}
	front, _ := queued.Min()
	queued.Set(w)
	l.moveFront(front, queued)
}

func (all *lanes) remove(w *waiter) {
	l := (*all)[w.laneKey()]
	queued := l.byTarget[w.req.Target]
	front, _ := queued.Min()
	queued.Delete(w)
	l.moveFront(front, queued)
	if queued.Len() == 0 {
		delete(l.byTarget, w.req.Target)
	}
	if len(l.byTarget) == 0 {
		delete(*all, w.laneKey())
	}
}

// moveFront updates l.fronts after the waiters of one target changed. `from` is the target's oldest waiter before
// the change, or nil. `queued` holds the target's waiters after the change.
func (l *lane) moveFront(from *waiter, queued *waiters) {
	to, _ := queued.Min()
	if from == to {
		return
	}
	if from != nil {
		l.fronts.Delete(from)
	}
	if to != nil {
		l.fronts.Set(to)
	}
}

// nextFor returns the oldest waiter that can lease p, or nil.
func (l *lane) nextFor(p *proxy) (next *waiter) {
	l.fronts.Scan(func(w *waiter) bool {
		if w.fits(p) {
			next = w
		}
		// Try the next waiter only if the target of w rules out p. Any other reason that w does not fit applies to
		// the whole lane.
		return w.blockedOn(p)
	})
	return next
}

func anyTarget(string) bool { return true }

// inOrder returns the waiters whose target satisfies wanted, oldest first.
func (all lanes) inOrder(wanted func(target string) bool) []*waiter {
	var found []*waiter
	for _, l := range all {
		for target, queued := range l.byTarget {
			if wanted(target) {
				found = append(found, queued.Items()...)
			}
		}
	}
	slices.SortFunc(found, func(a, b *waiter) int { return cmp.Compare(a.number, b.number) })
	return found
}
