package lease_test

import (
	"context"
	"errors"
	"maps"
	"sync"
	"testing"

	"example.com/fairlead/internal/proxies/lease"
)

// errDisk is the error that tests inject into a journal.
var errDisk = errors.New("no space left on device")

// errTaken is the error of a journal that another process has taken over.
var errTaken = errors.New("another process leads")

// memoryJournal is a lease.Journal in a map, with fault injection.
type memoryJournal struct {
	mu      sync.Mutex
	records map[memoryKey]lease.Change
	commits int
	// fail is returned by Commit. With inDoubt, the changes are applied nevertheless.
	fail    error
	inDoubt bool
	lost    error
	closed  bool
	// gate blocks Commit until it is closed.
	gate chan struct{}
}

type memoryKey struct {
	kind lease.Kind
	key  string
}

func newMemoryJournal(records map[memoryKey]lease.Change) *memoryJournal {
	m := &memoryJournal{records: maps.Clone(records), gate: make(chan struct{})}
	if m.records == nil {
		m.records = map[memoryKey]lease.Change{}
	}
	close(m.gate)
	return m
}

// Load implements lease.Journal.
func (m *memoryJournal) Load(_ context.Context, each func(lease.Change) error) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.records {
		if err := each(c); err != nil {
			return err
		}
	}
	return nil
}

// Commit implements lease.Journal.
func (m *memoryJournal) Commit(_ context.Context, changes []lease.Change) error {
	m.mu.Lock()
	gate := m.gate
	m.mu.Unlock()
	<-gate
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.closed:
		return errors.New("the journal is closed")
	case m.lost != nil:
		return m.lost
	case m.fail != nil && !m.inDoubt:
		return m.fail
	}
	m.commits++
	for _, c := range changes {
		k := memoryKey{c.Kind, c.Key}
		if c.Value == nil {
			delete(m.records, k)
		} else {
			m.records[k] = c
		}
	}
	return m.fail
}

// Held implements lease.Journal.
func (m *memoryJournal) Held() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return errors.New("the journal is closed")
	}
	return m.lost
}

// Close implements lease.Journal.
func (m *memoryJournal) Close() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.closed = true
	return nil
}

// LoadUsage loads nothing, because CommitUsage discards its changes.
func (*memoryJournal) LoadUsage(context.Context, func(lease.Change) error) error { return nil }

func (*memoryJournal) CommitUsage(context.Context, []lease.Change) error { return nil }

// failCommits makes every later Commit return err. With inDoubt, the changes are still applied.
func (m *memoryJournal) failCommits(err error, inDoubt bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fail, m.inDoubt = err, inDoubt
}

// takeOver simulates a takeover by another process, and returns the records that it would load.
func (m *memoryJournal) takeOver() map[memoryKey]lease.Change {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lost = errTaken
	return maps.Clone(m.records)
}

// block blocks every Commit until release is called.
func (m *memoryJournal) block(t *testing.T) (release func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	gate := make(chan struct{})
	m.gate = gate

	// Closing the engine waits for its commit, so a test that fails before the release would hang.
	release = sync.OnceFunc(func() { close(gate) })
	t.Cleanup(release)

	return release
}

// recordsOf returns the stored records of a kind.
func (m *memoryJournal) recordsOf(kind lease.Kind) []lease.Change {
	m.mu.Lock()
	defer m.mu.Unlock()
	var all []lease.Change
	for k, c := range m.records {
		if k.kind == kind {
			all = append(all, c)
		}
	}
	return all
}
