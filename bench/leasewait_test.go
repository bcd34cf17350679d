package bench

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/lease/bolt"
)

const (
	// Each of waitClients clients has waitEach concurrent requests.
	waitClients = 100
	waitEach    = 100
	// Each of waitProxies proxies allows one lease, which is held for waitHold on average.
	waitProxies = 100
	waitHold    = 50 * time.Millisecond
	// waitFor is the length of the measurement.
	waitFor = 20 * time.Second
)

// BenchmarkLeaseWaiters queues 10,000 requests from 100 clients for 100 proxies, with a bbolt journal, and
// measures the time from a proxy's release to its next grant.
//
// A lease is held for 50 ms on average. max/min-grants compares the best-served client with the worst-served.
func BenchmarkLeaseWaiters(b *testing.B) {
	fleet := leaseFleet(waitProxies)
	for i := range fleet {
		fleet[i].MaxLeases = 1
	}
	for b.Loop() {
		w := &waiters{engine: openEngine(b, boltJournal(b, filepath.Join(b.TempDir(), "leases.db")), fleet), released: map[string]time.Time{}, grants: make([]int, waitClients)}
		w.run(b)
		slices.Sort(w.woken)
		slices.Sort(w.grants)
		b.ReportMetric(0, "ns/op") // the run time is fixed
		b.ReportMetric(millis(percentile(w.woken, 50)), "ms-woken-p50")
		b.ReportMetric(millis(percentile(w.woken, 99)), "ms-woken-p99")
		b.ReportMetric(float64(w.grants[waitClients-1])/float64(max(w.grants[0], 1)), "max/min-grants")
		b.ReportMetric(float64(len(w.woken))/waitFor.Seconds(), "hand-offs/s")
		if w.grants[0] == 0 {
			b.Error("a client was never granted a lease")
		}
	}
}

// waiters runs the competing requests and records their grants.
type waiters struct {
	engine *lease.Engine

	mu sync.Mutex
	// released is the time of each proxy's last release, by UID.
	released map[string]time.Time
	woken    []time.Duration
	grants   []int
	// ready is set once all requests are queued. Latencies are recorded only from then on.
	ready bool
}

func (w *waiters) run(b *testing.B) {
	b.Helper()
	ctx, cancel := context.WithCancel(b.Context())
	defer cancel()
	var all sync.WaitGroup
	for client := range waitClients {
		for range waitEach {
			all.Go(func() {
				if err := w.lease(ctx, client); err != nil && ctx.Err() == nil {
					b.Errorf("client %d: %v", client, err)
				}
			})
		}
	}
	for start := time.Now(); ; time.Sleep(10 * time.Millisecond) {
		if _, waits := w.engine.Totals(); waits >= waitClients*waitEach-waitProxies {
			break
		}
		if time.Since(start) > waitTimeout {
			b.Fatal("timed out waiting for all requests to queue")
		}
	}
	w.mu.Lock()
	w.ready = true
	w.mu.Unlock()
	time.Sleep(waitFor)
	cancel()
	all.Wait()
}

// lease acquires, holds and releases leases in a loop.
func (w *waiters) lease(ctx context.Context, client int) error {
	for {
		g, err := w.engine.Acquire(ctx, lease.Request{TTL: time.Minute, Client: fmt.Sprint(client), Wait: time.Minute})
		var none *lease.NoMatchError
		if errors.As(err, &none) {
			continue
		}
		if err != nil {
			return err
		}
		uid := g.Leases[0].Proxy.UID
		w.granted(uid, client)
		time.Sleep(waitHold/2 + time.Duration(rand.Int64N(int64(waitHold)))) // #nosec G404 -- it spreads load
		w.mu.Lock()
		w.released[uid] = time.Now()
		w.mu.Unlock()
		if err := w.engine.Release(ctx, g.Leases[0].ID, anyClient); err != nil {
			return err
		}
	}
}

func (w *waiters) granted(uid string, client int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	// Count grants during ramp-up too. The engine later compensates for a client's early lead, so omitting them
	// would skew the totals.
	w.grants[client]++
	if at, ok := w.released[uid]; ok && w.ready {
		w.woken = append(w.woken, time.Since(at))
	}
}

// boltJournal opens a bbolt journal at path.
func boltJournal(b *testing.B, path string) lease.Journal {
	b.Helper()
	j, err := bolt.New(path, slog.New(slog.DiscardHandler)).Lead(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	return j
}
