package slots

import (
	"cmp"
	"slices"
	"time"
)

// The API is fair between tokens, but cannot tell apart the runs of `fairlead connect` that share one. The methods in
// this file require b.mu.

// maxRuns bounds the runs that take turns.
const maxRuns = 256

// neediestRun returns a request that should get the free slot s instead of s.run, or nil. Its run holds fewer slots, or has
// waited longer for one. If the API has counted s against a host's limit, only a request to that host can take it.
func (b *Broker) neediestRun(s *Slot, countedFor string, now time.Time) (neediest *waiter) {
	competes := func(w *waiter) bool { return w.Run != s.run && w.account == s.account && (w.full || w.throttle != nil) }
	if s.Trial || !slices.ContainsFunc(b.waiters, competes) {
		return nil
	}

	held := map[string]int{}

	for other := range s.account.slots {
		if other.busy && other != s {
			held[other.run]++
		}
	}

	best := s.run

	for _, w := range b.waiters {
		if !competes(w) || cmp.Or(cmp.Compare(held[w.Run], held[best]), b.compareRuns(w.Run, best)) >= 0 {
			continue
		}

		if b.inherits(w, s, countedFor) || s.valid(now) && now.Sub(s.granted) <= maxAge && b.accepts(w, s, now) {
			neediest = w
			best = w.Run
		}
	}

	return neediest
}

// compareRuns orders two runs by the time at which each last got a slot.
func (b *Broker) compareRuns(one, other string) int {
	return b.runServed.Peek(one).Compare(b.runServed.Peek(other))
}
