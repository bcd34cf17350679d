package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"
)

const (
	stallProbeEvery = 50 * time.Millisecond
	// stallThreshold is the longest write that counts as normal on a busy machine.
	stallThreshold = 100 * time.Millisecond
)

// stallMonitor detects host stalls by timing small synchronous disk writes. No API replica could serve during a
// stall, so stalled time does not count against the benchmark's limits on recovery time. A stallMonitor is safe
// for concurrent use.
type stallMonitor struct {
	now  func() time.Duration
	path string

	mu     sync.Mutex
	stalls []span
}

func newStallMonitor(now func() time.Duration, dir string) *stallMonitor {
	return &stallMonitor{now: now, path: filepath.Join(dir, "pulse")}
}

// run writes periodically until ctx is done.
func (m *stallMonitor) run(ctx context.Context) error {
	f, err := os.Create(m.path)
	if err != nil {
		return fmt.Errorf("measure host stalls: %w", err)
	}
	defer func() { _ = f.Close() }() // the file's content is irrelevant
	for {
		begun := m.now()
		if sleep(ctx, stallProbeEvery) != nil {
			return nil
		}
		if _, err := f.WriteAt([]byte("beat"), 0); err != nil {
			return fmt.Errorf("measure host stalls: %w", err)
		}
		if err := f.Sync(); err != nil {
			return fmt.Errorf("measure host stalls: %w", err)
		}
		m.observe(span{begun + stallProbeEvery, m.now()})
	}
}

// observe records a stall if a write took longer than stallThreshold. Only the excess counts.
func (m *stallMonitor) observe(write span) {
	if write.got-write.sent <= stallThreshold {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stalls = append(m.stalls, span{write.sent + stallThreshold, write.got})
}

// stalled returns the total duration of the stalls within s.
func (m *stallMonitor) stalled(s span) (sum time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, stall := range m.stalls {
		sum += max(0, min(stall.got, s.got)-max(stall.sent, s.sent))
	}
	return sum
}
