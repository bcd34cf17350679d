package pacing

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"time"

	"example.com/fairlead/internal/pkg/recent"
)

// A retry prefers an address that the site has served to an unknown one, and any to the one that has just refused it.
const (
	unknownCost = 100
	refusedCost = 1000
)

// maxCrawlers bounds the tokens and runs that take turns at one host.
const maxCrawlers = 256

// yieldFor is the age up to which a refused request leaves the probes of a paused site to others.
const yieldFor = 20 * time.Second

// queue holds the requests that wait for a turn at one host. It has no lock and no clock.
type queue struct {
	// waiting is ordered by age.
	waiting []*waiter
	// lastTurn holds the number of the latest turn of each token, and of each of its runs.
	lastTurn recent.Map[crawler, int]
	turns    int
}

// crawler is a token, or one of its runs.
type crawler struct {
	token, run string
	isRun      bool
}

type waiter struct {
	TurnRequest

	since   time.Time
	options []option
	// due is the earliest time of the request's turn, or zero if it has no usable candidate.
	due time.Time
	// done is closed once the request has its turn.
	done chan struct{}
	turn ProxyTurn
}

// option is a candidate with its state.
type option struct {
	Candidate

	address *proxyAddress
}

type group struct {
	client, name string
	site         *poolSite
	overflow     bool
}

func (q *queue) add(w *waiter) {
	place := sort.Search(len(q.waiting), func(i int) bool { return q.waiting[i].since.After(w.since) })
	q.waiting = slices.Insert(q.waiting, place, w)
}

func (q *queue) remove(w *waiter) {
	place := slices.Index(q.waiting, w)
	q.waiting = slices.Delete(q.waiting, place, place+1)
}

// serve hands out every turn that is due, and returns the time of the next, or zero.
func (q *queue) serve(now time.Time) (next time.Time) {
	for w := q.first(now); w != nil; w = q.first(now) {
		q.turns++
		q.lastTurn.Set(crawler{token: w.Client}, q.turns)
		q.lastTurn.Set(crawler{w.Client, w.Run, true}, q.turns)
		q.remove(w)

		w.turn = w.choose(now).address.take(w.Sections, now)
		close(w.done)
	}

	for _, w := range q.waiting {
		if next.IsZero() || !w.due.IsZero() && w.due.Before(next) {
			next = w.due
		}
	}

	return next
}

// first returns the request that gets the next turn. If none is due, it returns nil, and has set each request's time.
func (q *queue) first(now time.Time) (first *waiter) {
	blocked := map[group]time.Time{}

	for _, w := range q.waiting {
		g := group{w.Client, w.Group, w.options[0].address.site, w.Overflow}

		switch due, isBlocked := blocked[g]; {
		case isBlocked && w.Group != "":
			w.due = due
		case first != nil && q.compare(w, first, now) >= 0:
		case w.choose(now) == nil:
			blocked[g] = w.due
		default:
			first = w
		}
	}

	return first
}

// compare lets the tokens take turns, and then the runs of each token.
func (q *queue) compare(v, w *waiter, now time.Time) int {
	byTurn := func(a, b crawler) int { return cmp.Compare(q.lastTurn.Peek(a), q.lastTurn.Peek(b)) }

	return cmp.Or(
		cmp.Compare(v.probeRank(now), w.probeRank(now)),
		byTurn(crawler{token: v.Client}, crawler{token: w.Client}),
		byTurn(crawler{v.Client, v.Run, true}, crawler{w.Client, w.Run, true}),
	)
}

// probeRank orders the requests to a paused site, lowest first. One that it keeps refusing is a poor probe, because it may be
// refused for its own sake.
func (w *waiter) probeRank(now time.Time) float64 {
	a := w.options[0].address
	paused := a.site.Paused() || len(w.options) == 1 && a.Paused()
	age := now.Sub(w.since)

	switch {
	case w.Control, !paused:
		return 0
	case a.site.NeedsOtherPage(&a.Address): // forbidden pages come in rows, so the newest request is the best control
		return float64(w.Refusals) + age.Hours()
	case w.Refusals < 2, age > yieldFor:
		return 0
	}

	return float64(w.Refusals)
}

// choose returns the best option whose turn has come. If there is none, it sets w.due.
func (w *waiter) choose(now time.Time) (best *option) {
	w.due = time.Time{}
	lastRank := w.lastRank()

	// A request's last attempt shows nothing on an address that has never been served.
	onlyKnown := w.Control && w.hasKnown()

	for i := range w.options {
		o := &w.options[i]
		if o.Rank > lastRank || o.Banned && !o.address.banned || onlyKnown && !o.address.Known() {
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

// hasKnown reports whether the site has served an address that the request may use.
func (w *waiter) hasKnown() bool {
	lastRank := w.lastRank()

	return slices.ContainsFunc(w.options, func(o option) bool { return o.address.Known() && !o.Banned && o.Rank <= lastRank })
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
		return now.Add(LongestWait) // the end of a request brings it forward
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
