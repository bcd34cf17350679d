package bench

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease"
)

const (
	// leaseClients is the number of concurrent clients.
	leaseClients = 64
	// leaseRound is the number of leases granted before all are released.
	leaseRound  = 6_400
	leaseRounds = 20
)

// BenchmarkLease measures an in-process grant from fleets of 1,000 and 100,000 proxies.
//
// 64 clients acquire 6,400 leases per round, without a disk. ns/lease is the median round's wall time per lease with 1,000
// proxies, and x-growth is the time with 100,000 divided by that.
func BenchmarkLease(b *testing.B) {
	small, large := openEngine(b, discard{}, leaseFleet(1_000)), openEngine(b, discard{}, leaseFleet(100_000))
	var ofSmall, ofLarge []time.Duration
	for b.Loop() {
		for range leaseRounds {
			ofSmall = append(ofSmall, perLease(b, small, leaseRound))
			ofLarge = append(ofLarge, perLease(b, large, leaseRound))
		}
	}
	for _, took := range [][]time.Duration{ofSmall, ofLarge} {
		slices.Sort(took)
	}
	of1000 := float64(percentile(ofSmall, 50))
	b.ReportMetric(0, "ns/op") // would cover all rounds
	b.ReportMetric(of1000, "ns/lease")
	b.ReportMetric(float64(percentile(ofLarge, 50))/of1000, "x-growth")
}

// perLease returns the wall time per lease when concurrent clients acquire n leases.
func perLease(b *testing.B, from *lease.Engine, n int) time.Duration {
	b.Helper()
	request := lease.Request{
		Selector: map[string]string{"region": "eu"}, Target: "shop.example", TTL: time.Minute, Client: "crawler",
	}
	ids := make([][]string, leaseClients)
	start := time.Now()
	allClients(func(client int) {
		for range n / leaseClients {
			g, err := from.Acquire(b.Context(), request)
			if err != nil {
				b.Errorf("acquire: %v", err)
				return
			}
			ids[client] = append(ids[client], g.Leases[0].ID)
		}
	})
	took := time.Since(start)
	allClients(func(client int) {
		for _, id := range ids[client] {
			if err := from.Release(b.Context(), id, anyClient); err != nil {
				b.Errorf("release: %v", err)
			}
		}
	})
	return took / time.Duration(n)
}

func anyClient(string) bool { return true }

func allClients(do func(client int)) {
	var all sync.WaitGroup
	for client := range leaseClients {
		all.Go(func() { do(client) })
	}
	all.Wait()
}

// leaseFleet returns n proxies, split evenly between two regions.
func leaseFleet(n int) []lease.Candidate {
	fleet := make([]lease.Candidate, n)
	for i := range fleet {
		fleet[i] = lease.Candidate{
			Key: fmt.Sprintf("crawl/proxy-%06d", i), UID: fmt.Sprintf("uid-%06d", i),
			Host: "10.0.0.1", Port: int32(1024 + i%60_000), Scheme: "http", // #nosec G115 -- a TCP port
			Attributes: map[string]string{"region": []string{"eu", "us"}[i%2], "kind": "datacenter"},
			MaxLeases:  100, Healthy: true, LatencyMillis: int64(i % 50),
		}
	}
	return fleet
}

func openEngine(b *testing.B, j lease.Journal, fleet []lease.Candidate) *lease.Engine {
	b.Helper()
	e, err := lease.Open(b.Context(), j, lease.Options{})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		if err := e.Close(); err != nil {
			b.Error(err)
		}
	})
	e.Sync(fleet)
	return e
}

// discard is a journal that stores nothing, to measure leases without disk I/O.
type discard struct{}

func (discard) Load(context.Context, func(lease.Change) error) error { return nil }
func (discard) Commit(context.Context, []lease.Change) error         { return nil }
func (discard) Held() error                                          { return nil }
func (discard) Close() error                                         { return nil }

// LoadUsage loads nothing, because CommitUsage discards its changes.
func (discard) LoadUsage(context.Context, func(lease.Change) error) error { return nil }

func (discard) CommitUsage(context.Context, []lease.Change) error { return nil }
