// Package leasetest provides an in-memory lease store with fault injection, for tests.
package leasetest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/lease/leader"
)

// ErrTaken is the error of a journal that another process has taken over.
var ErrTaken = errors.New("another process leads")

// Place is an in-memory lease.Place: the store that holds the lease journal and elects the leader, which is the
// journal's only writer.
type Place struct {
	mu      sync.Mutex
	records map[string]lease.Change
	holder  *journal
	leader  string
	fail    error
	leads   int
	// free is closed while no other process is the leader.
	free chan struct{}
}

// NewPlace returns an empty Place without a leader.
func NewPlace() *Place {
	p := &Place{records: map[string]lease.Change{}, free: make(chan struct{})}
	close(p.free)
	return p
}

// Lead implements lease.Place.
func (p *Place) Lead(ctx context.Context) (lease.Journal, error) {
	for {
		p.mu.Lock()
		free, fail := p.free, p.fail
		select {
		case <-free:
			defer p.mu.Unlock()
			p.leads++
			if fail != nil {
				return nil, fail
			}
			p.holder = &journal{place: p}
			return p.holder, nil
		default:
		}
		p.mu.Unlock()
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-free:
		}
	}
}

// Leader implements lease.Place.
func (p *Place) Leader() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.leader
}

// Fail makes Lead, Commit and Held return err. A nil err clears the fault.
func (p *Place) Fail(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fail = err
}

// Take simulates another process becoming the leader and serving at url. That process leads until GiveBack is
// called.
func (p *Place) Take(url string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.holder, p.leader, p.free = nil, url, make(chan struct{})
}

// GiveBack ends the takeover that Take started.
func (p *Place) GiveBack() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.leader = ""
	close(p.free)
}

// Leads counts the calls to Lead that succeeded or returned the error set with Fail. A call that is still waiting
// for GiveBack is not counted.
func (p *Place) Leads() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.leads
}

// journal is the lease.Journal of one leadership term.
type journal struct{ place *Place }

func (j *journal) Load(_ context.Context, each func(lease.Change) error) error {
	j.place.mu.Lock()
	records := maps.Clone(j.place.records)
	j.place.mu.Unlock()
	for _, c := range records {
		if err := each(c); err != nil {
			return err
		}
	}
	return nil
}

func (j *journal) Commit(_ context.Context, changes []lease.Change) error {
	j.place.mu.Lock()
	defer j.place.mu.Unlock()
	if err := j.held(); err != nil {
		return err
	}
	for _, c := range changes {
		key := fmt.Sprintf("%c%s", c.Kind, c.Key)
		if c.Value == nil {
			delete(j.place.records, key)
		} else {
			j.place.records[key] = c
		}
	}
	return nil
}

func (j *journal) Held() error {
	j.place.mu.Lock()
	defer j.place.mu.Unlock()
	return j.held()
}

func (j *journal) held() error {
	if j.place.holder != j {
		return ErrTaken
	}
	return j.place.fail
}

func (j *journal) Close() error { return nil }

// LoadUsage loads nothing, because CommitUsage discards its changes.
func (*journal) LoadUsage(context.Context, func(lease.Change) error) error { return nil }

func (*journal) CommitUsage(context.Context, []lease.Change) error { return nil }

// Start runs d in the background until the test ends or stop is called. An Elector runs a lease engine while its
// process is the leader.
func Start(t testing.TB, d *leader.Elector) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() { defer close(ended); d.Run(ctx) }()
	stop = func() { cancel(); <-ended }
	t.Cleanup(stop)
	return stop
}

// Run is like Start, but also waits until d has become the leader and opened its lease engine. It does not wait
// if another process is the leader.
func Run(t testing.TB, d *leader.Elector) (stop func()) {
	t.Helper()
	stop = Start(t, d)

	var notLeading *leader.NotLeadingError
	if _, err := d.Engine(); errors.As(err, &notLeading) && notLeading.URL != "" {
		return stop
	}
	select {
	case <-d.Opened():
	case <-time.After(time.Minute):
		t.Fatal("no engine was opened")
	}
	return stop
}
