package wait

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// A retry prefers an address that the site has served to an unknown one, and any to the one that has just refused it.
const (
	unknownCost = 100
	refusedCost = 1000
)

// yieldFor is the age up to which a refused request leaves the probes of a paused site to others.
const yieldFor = 20 * time.Second

// queue holds the requests that wait for a turn at one host. It has no lock and no clock.
type queue struct {
	// waiting is ordered by age.
	waiting []*waiter
	// lastTurn holds the number of each token's latest turn.
	lastTurn map[string]int
	turns    int
}

type waiter struct {
	Request

	since   time.Time
	options []option
	// due is the earliest time of the request's turn, or zero if it has no usable candidate.
	due time.Time
	// done is closed once the request has its turn.
	done chan struct{}
	turn Turn
}

// option is a candidate with its state.
type option struct {
	Candidate

	address *address
}

type group struct {
	client, name string
	site         *site
	overflow     bool
}

func (q *queue) add(w *waiter) {
	place := len(q.waiting)
	for place > 0 && q.waiting[place-1].since.After(w.since) {
		place--
	}

	q.waiting = slices.Insert(q.waiting, place, w)
}

func (q *queue) remove(w *waiter) {
	q.waiting = slices.DeleteFunc(q.waiting, func(other *waiter) bool { return other == w })
}

// serve hands out every turn that is due, and returns the time of the next, or zero.
func (q *queue) serve(now time.Time) (next time.Time) {
	blocked := map[group]time.Time{}

	for q.serveOne(blocked, now) {
	}

	for _, w := range q.waiting {
		if next.IsZero() || !w.due.IsZero() && w.due.Before(next) {
			next = w.due
		}
	}

	return next
}

// serveOne hands out one turn, and reports whether there was one. blocked holds the groups that have none.
func (q *queue) serveOne(blocked map[group]time.Time, now time.Time) bool {
	inOrder := slices.Clone(q.waiting)
	slices.SortStableFunc(inOrder, func(v, w *waiter) int {
		return cmp.Or(cmp.Compare(v.refusedProbes(now), w.refusedProbes(now)), cmp.Compare(q.lastTurn[v.Client], q.lastTurn[w.Client]))
	})

	for _, w := range inOrder {
		g := group{w.Client, w.Group, w.options[0].address.site, w.Overflow}
		if due, ok := blocked[g]; ok && w.Group != "" {
			w.due = due

			continue
		}

		chosen := w.choose(now)
		if chosen == nil {
			blocked[g] = w.due

			continue
		}

		if q.lastTurn == nil {
			q.lastTurn = map[string]int{}
		}

		q.turns++
		q.lastTurn[w.Client] = q.turns
		q.remove(w)

		w.turn = chosen.address.take(&w.Request, now)
		close(w.done)

		return true
	}

	return false
}

// refusedProbes orders the requests to a paused site. One that it keeps refusing is a poor probe, because it may be refused
// for its own sake.
func (w *waiter) refusedProbes(now time.Time) int {
	if w.Control || w.Refusals < 2 || now.Sub(w.since) > yieldFor || !w.options[0].address.site.Paused() {
		return 0
	}

	return w.Refusals
}

// choose returns the best option whose turn has come. If there is none, it sets w.due.
func (w *waiter) choose(now time.Time) (best *option) {
	w.due = time.Time{}
	lastRank := w.lastRank()

	for i := range w.options {
		o := &w.options[i]
		if o.Rank > lastRank || o.Banned && !o.address.banned {
			continue
		}

		switch next := o.next(w.Control, now); {
		case !next.After(now):
			if best == nil || w.compare(o, best) < 0 {
				best = o
			}
		case w.due.IsZero() || next.Before(w.due):
			w.due = next
		}
	}

	return best
}

// lastRank returns the highest rank that the request may use.
func (w *waiter) lastRank() int {
	last := math.MaxInt

	for _, o := range w.options {
		if !w.Overflow && !o.Banned && !o.address.site.Refuses(&o.address.Address) {
			last = min(last, o.Rank)
		}
	}

	return last
}

func (o *option) next(control bool, now time.Time) time.Time {
	a := o.address

	switch {
	case a.Pending() >= o.Capacity:
		return now.Add(Longest) // the end of a request brings it forward
	case control:
		return a.site.NextControl(&a.Address)
	}

	return a.site.Next(&a.Address, now)
}

func (w *waiter) compare(a, b *option) int {
	return cmp.Or(cmp.Compare(a.Rank, b.Rank), cmp.Compare(w.cost(a), w.cost(b)), cmp.Compare(a.address.lastTurn, b.address.lastTurn))
}

func (w *waiter) cost(o *option) float64 {
	cost := float64(o.address.Pending()+1) * max(o.Slowness, 1)

	switch {
	case o.Proxy == w.RefusedBy:
		return cost * refusedCost
	case w.RefusedBy != "" && !o.address.Known():
		return cost * unknownCost
	}

	return cost
}
