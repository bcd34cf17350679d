package lease_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	clocktesting "k8s.io/utils/clock/testing"

	"example.com/fairlead/internal/proxies/lease"
)

var start = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// fixture is an engine with a fake clock and an in-memory journal.
type fixture struct {
	*lease.Engine
	t       *testing.T
	clock   *clocktesting.FakeClock
	journal *memoryJournal
	options lease.Options
	fleet   []lease.Candidate
}

func newFixture(t *testing.T, fleet ...lease.Candidate) *fixture {
	return newFixtureWith(t, lease.Options{}, fleet...)
}

func newFixtureWith(t *testing.T, o lease.Options, fleet ...lease.Candidate) *fixture {
	t.Helper()
	w := &fixture{t: t, clock: clocktesting.NewFakeClock(start), journal: newMemoryJournal(nil), options: o, fleet: fleet}
	var ids atomic.Int64
	w.options.NewID = func() string { return fmt.Sprintf("lease-%d", ids.Add(1)) }
	if w.options.Jitter == nil {
		w.options.Jitter = func() float64 { return 0 }
	}
	w.open()
	w.sync(fleet...)
	return w
}

// open opens an engine on the journal.
func (w *fixture) open() {
	w.t.Helper()
	w.options.Clock = w.clock
	e, err := lease.Open(w.t.Context(), w.journal, w.options)
	if err != nil {
		w.t.Fatal(err)
	}
	w.Engine = e
	w.t.Cleanup(func() { _ = e.Close() })
}

func (w *fixture) sync(fleet ...lease.Candidate) {
	w.fleet = fleet
	w.Sync(fleet)
}

// Put updates the proxy in the engine and in the fleet used after a restart.
func (w *fixture) Put(c lease.Candidate) {
	w.fleet = append(slices.DeleteFunc(slices.Clone(w.fleet), func(o lease.Candidate) bool { return o.UID == c.UID }), c)
	w.Engine.Put(c)
}

// Remove removes the proxy from the engine and from the fleet used after a restart.
func (w *fixture) Remove(uid string) {
	w.fleet = slices.DeleteFunc(slices.Clone(w.fleet), func(o lease.Candidate) bool { return o.UID == uid })
	w.Engine.Remove(uid)
}

// restart simulates a crash, steps the wall clock, and opens a new engine with the same fleet.
func (w *fixture) restart(step time.Duration) {
	w.t.Helper()
	w.crash(step)
	w.Sync(w.fleet)
}

// crash is like restart, but does not call Sync.
func (w *fixture) crash(step time.Duration) {
	w.t.Helper()
	old := w.Engine
	w.journal = newMemoryJournal(w.journal.takeOver())
	w.clock = clocktesting.NewFakeClock(w.clock.Now().Add(step))
	w.open()
	_ = old.Close()
}

func (w *fixture) advance(d time.Duration) { w.WithLock(func() { w.clock.Step(d) }) }

// grant sends a request that must be granted immediately.
func (w *fixture) grant(edit ...func(*lease.Request)) lease.Grant {
	w.t.Helper()
	req := request(edit...)
	g, err := w.Acquire(w.t.Context(), req)
	if err != nil {
		w.t.Fatalf("acquire %+v: %v", req, err)
	}
	return g
}

// acquire is like grant, for a single lease.
func (w *fixture) acquire(edit ...func(*lease.Request)) lease.Lease {
	w.t.Helper()
	g := w.grant(edit...)
	if len(g.Leases) != 1 {
		w.t.Fatalf("granted %d leases, want one", len(g.Leases))
	}
	return g.Leases[0]
}

// refused sends a request that must fail with a NoMatchError.
func (w *fixture) refused(edit ...func(*lease.Request)) lease.NoMatchError {
	w.t.Helper()
	none := refusal[*lease.NoMatchError](w, edit...)
	sum := none.AtCapacity + none.InCooldown + none.Unhealthy + none.Draining + none.Unusable
	if sum != none.Considered {
		w.t.Errorf("%d were considered, and %d counted: %+v", none.Considered, sum, none)
	}
	return *none
}

func refusal[E error](w *fixture, edit ...func(*lease.Request)) E {
	w.t.Helper()
	req := request(edit...)
	g, err := w.Acquire(w.t.Context(), req)
	var want E
	if !errors.As(err, &want) {
		w.t.Fatalf("acquire %+v: granted %v, error %v; want a %T", req, proxyNames(g), err, want)
	}
	return want
}

// refusedWith sends a request that must fail with want.
func (w *fixture) refusedWith(want error, edit ...func(*lease.Request)) {
	w.t.Helper()
	req := request(edit...)
	if g, err := w.Acquire(w.t.Context(), req); !errors.Is(err, want) {
		w.t.Fatalf("acquire %+v: granted %v, error %v; want %v", req, proxyNames(g), err, want)
	}
}

func anyClient(string) bool { return true }

func (w *fixture) release(ids ...string) {
	w.t.Helper()
	for _, id := range ids {
		w.must(w.Release(w.t.Context(), id, anyClient))
	}
}

func (w *fixture) report(l lease.Lease, r lease.Report) {
	w.t.Helper()
	w.must(w.Report(w.t.Context(), l.ID, anyClient, r))
}

func (w *fixture) reportBan(l lease.Lease) {
	w.t.Helper()
	w.report(l, lease.Report{Result: lease.ResultBanned})
}

func (w *fixture) renew(l lease.Lease, ttl time.Duration) (lease.Renewal, error) {
	return w.Renew(w.t.Context(), l.ID, anyClient, ttl)
}

func (w *fixture) facts(name string) lease.Facts {
	w.t.Helper()
	f, err := w.Facts(w.t.Context(), "uid-"+name)
	w.must(err)
	return f
}

func (w *fixture) list() []lease.Lease {
	w.t.Helper()
	all, err := w.List(w.t.Context(), anyClient)
	w.must(err)
	return all
}

func (w *fixture) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *fixture) assertEqual(what string, want, got any) {
	w.t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		w.t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// Clear is Engine.Clear without the other proxies.
func (w *fixture) Clear(ctx context.Context, uid string, target *string) error {
	_, err := w.Engine.Clear(ctx, uid, target)

	return err
}
