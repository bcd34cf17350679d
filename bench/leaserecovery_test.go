package bench

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease"
)

const (
	recoveredLeases  = 100_000
	recoveredProxies = 1_000
	recoveredClients = 100
)

// BenchmarkLeaseRecovery measures how long an engine takes to load a bbolt journal of 100,000 leases and become
// ready to grant.
func BenchmarkLeaseRecovery(b *testing.B) {
	fleet := leaseFleet(recoveredProxies)
	for i := range fleet {
		fleet[i].MaxLeases = recoveredLeases / recoveredProxies
	}
	path := filepath.Join(b.TempDir(), "leases.db")
	fillJournal(b, path, fleet)
	var took time.Duration
	for b.Loop() {
		start := time.Now()
		e := openEngine(b, boltJournal(b, path), fleet)
		took = max(took, time.Since(start))
		if active, _ := e.Totals(); active != recoveredLeases {
			b.Fatalf("recovered %d leases, want %d", active, recoveredLeases)
		}
		if err := e.Close(); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(0, "ns/op") // would include Close
	b.ReportMetric(took.Seconds(), "recovery-seconds")
}

// fillJournal leases the fleet's whole capacity, with idempotency keys, in a new journal at path.
func fillJournal(b *testing.B, path string, fleet []lease.Candidate) {
	b.Helper()
	e := openEngine(b, boltJournal(b, path), fleet)
	for client := range recoveredClients {
		key := fmt.Sprint("batch ", client)
		r := lease.Request{
			Target: "shop.example", TTL: time.Hour, Client: fmt.Sprint("client ", client), Count: recoveredLeases / recoveredClients,
			Key: key, Fingerprint: key,
		}
		if _, err := e.Acquire(b.Context(), r); err != nil {
			b.Fatal(err)
		}
	}
	if err := e.Close(); err != nil {
		b.Fatal(err)
	}
}
