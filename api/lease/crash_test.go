package lease_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"example.com/fairlead/api/lease"
	"example.com/fairlead/internal/pkg/eventually"
)

// The test repeatedly takes over the journal of an engine under load. The next engine must have every
// acknowledged grant and no lease whose release was acknowledged.
func TestCrashes(t *testing.T) {
	w := newWorld(t, candidate("a", maxLeases(40)), candidate("b", maxLeases(40)), candidate("c", maxLeases(40)))
	acked := &ledger{has: map[string]bool{}, over: map[string]bool{}}
	for n := range 20 {
		var all sync.WaitGroup
		for client := range 16 {
			all.Go(func() { acked.work(t.Context(), w.Engine, fmt.Sprint("client ", client)) })
		}
		before := acked.grants.Load()
		eventually.Until(t, "there is load", func() bool { return acked.grants.Load() > before+100 })
		w.journal.take()
		all.Wait()
		w.restart(0)
		w.same("inconsistencies", []string(nil), w.Inconsistencies())
		now := map[string]bool{}
		for _, l := range w.list() {
			now[l.ID] = true
			if acked.over[l.ID] {
				t.Errorf("crash %d: %s was released, but is active", n, l.ID)
			}
		}
		for id := range acked.has {
			if !now[id] {
				t.Errorf("crash %d: %s was acknowledged, but is lost", n, id)
			}
		}
		for id := range now { // includes the leases whose outcome was unknown
			w.release(id)
			acked.over[id] = true
		}
		clear(acked.has)
	}
}

// ledger records the grants and releases that clients saw acknowledged.
type ledger struct {
	mu        sync.Mutex
	has, over map[string]bool
	grants    atomic.Int64
}

// work acquires and releases leases until the engine fails. A lease whose release fails has an unknown outcome,
// and is in neither set.
func (b *ledger) work(ctx context.Context, e *lease.Engine, client string) {
	for n := 0; ; n++ {
		req := request(by(client), ttl(time.Hour))
		if n%3 == 0 {
			req.Count, req.AtLeast = 3, 1
		}
		g, err := e.Acquire(ctx, req)
		if err != nil {
			return
		}
		b.grants.Add(1)
		b.note(b.has, true, g.Leases...)
		keep := 0
		if n%40 == 0 {
			keep = 1
		}
		for _, l := range g.Leases[keep:] {
			b.note(b.has, false, l)
			if e.Release(ctx, l.ID, anyClient) != nil {
				return
			}
			b.note(b.over, true, l)
		}
	}
}

func (b *ledger) note(column map[string]bool, there bool, leases ...lease.Lease) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, l := range leases {
		if there {
			column[l.ID] = true
		} else {
			delete(column, l.ID)
		}
	}
}
