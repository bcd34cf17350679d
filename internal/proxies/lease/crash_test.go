package lease_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease"
)

// The test repeatedly takes over the journal of an engine under load. The next engine must have every
// acknowledged grant and no lease whose release was acknowledged.
func TestCrashes(t *testing.T) {
	w := newFixture(t, candidate("a", maxLeases(40)), candidate("b", maxLeases(40)), candidate("c", maxLeases(40)))
	acked := &ledger{held: map[string]bool{}, released: map[string]bool{}}
	for n := range 20 {
		var all sync.WaitGroup
		for client := range 16 {
			all.Go(func() { acked.work(t.Context(), w.Engine, fmt.Sprint("client ", client)) })
		}
		before := acked.grants.Load()
		eventually.Until(t, "there is load", func() bool { return acked.grants.Load() > before+100 })
		w.journal.takeOver()
		all.Wait()
		w.restart(0)
		w.assertEqual("inconsistencies", []string(nil), w.Inconsistencies())
		now := map[string]bool{}
		for _, l := range w.list() {
			now[l.ID] = true
			if acked.released[l.ID] {
				t.Errorf("crash %d: %s was released, but is active", n, l.ID)
			}
		}
		for id := range acked.held {
			if !now[id] {
				t.Errorf("crash %d: %s was acknowledged, but is lost", n, id)
			}
		}
		for id := range now { // includes the leases whose outcome was unknown
			w.release(id)
			acked.released[id] = true
		}
		clear(acked.held)
	}
}

// ledger records the grants and releases that clients saw acknowledged.
type ledger struct {
	mu             sync.Mutex
	held, released map[string]bool
	grants         atomic.Int64
}

// work acquires and releases leases until the engine fails. A lease whose release fails has an unknown outcome,
// so it is recorded as neither held nor released.
func (b *ledger) work(ctx context.Context, e *lease.Engine, client string) {
	for n := 0; ; n++ {
		req := request(byClient(client), ttl(time.Hour))
		if n%3 == 0 {
			req.Count, req.AtLeast = 3, 1
		}
		g, err := e.Acquire(ctx, req)
		if err != nil {
			return
		}
		b.grants.Add(1)
		b.mark(b.held, true, g.Leases...)
		keep := 0
		if n%40 == 0 {
			keep = 1
		}
		for _, l := range g.Leases[keep:] {
			b.mark(b.held, false, l)
			if e.Release(ctx, l.ID, anyClient) != nil {
				return
			}
			b.mark(b.released, true, l)
		}
	}
}

func (b *ledger) mark(set map[string]bool, present bool, leases ...lease.Lease) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, l := range leases {
		if present {
			set[l.ID] = true
		} else {
			delete(set, l.ID)
		}
	}
}
