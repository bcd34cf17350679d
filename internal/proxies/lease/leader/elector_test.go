package leader_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/lease/leader"
	"example.com/fairlead/internal/proxies/lease/leasetest"
)

func candidate(name string, edits ...func(*lease.Candidate)) lease.Candidate {
	c := lease.Candidate{
		Key: "crawl/" + name, UID: "uid-" + name, Host: "127.64.0.1", Port: 3128, Scheme: "http",
		MaxLeases: 2, Healthy: true,
	}
	for _, edit := range edits {
		edit(&c)
	}
	return c
}

func draining(c *lease.Candidate) { c.Draining = true }

// fixture is an Elector on an in-memory Place.
type fixture struct {
	*leader.Elector
	t       *testing.T
	place   *leasetest.Place
	log     *leasetest.Log
	notices *notifyRecorder
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	w := &fixture{t: t, place: leasetest.NewPlace(), log: &leasetest.Log{}, notices: &notifyRecorder{}}
	w.Elector = w.newElector()
	return w
}

// leads reports whether the elector has an open engine.
func (w *fixture) leads() bool {
	_, err := w.Engine()
	return err == nil
}

// newElector returns an Elector on the same Place, as another process would have.
func (w *fixture) newElector() *leader.Elector {
	return leader.New(leader.Options{Place: w.place, Notify: w.notices.notify, Log: slog.New(slog.NewTextHandler(w.log, nil))})
}

// notifyRecorder records delivered notices, or fails deliveries on demand.
type notifyRecorder struct {
	mu    sync.Mutex
	names []string
	fail  error
	tries int
}

func (d *notifyRecorder) notify(_ context.Context, n lease.Notice) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.tries++
	if d.fail != nil {
		return d.fail
	}
	d.names = append(d.names, fmt.Sprint(n.Proxy.Key, " banned=", n.Banned))
	return nil
}

func (d *notifyRecorder) failWith(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fail = err
}

func (d *notifyRecorder) tried() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.tries
}

func (d *notifyRecorder) await(t *testing.T, want ...string) {
	t.Helper()
	got := func() []string {
		d.mu.Lock()
		defer d.mu.Unlock()
		return append([]string{}, d.names...)
	}
	eventually.Sees(t, fmt.Sprint(want, " are delivered"), time.Minute, func() (bool, string) {
		return len(got()) >= len(want), fmt.Sprint(got())
	})
	if diff := cmp.Diff(want, got()); diff != "" {
		t.Errorf("delivered (-want +got):\n%s", diff)
	}
}

func mustEngine(t *testing.T, d *leader.Elector) *lease.Engine {
	t.Helper()
	e, err := d.Engine()
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func acquire(t *testing.T, d *leader.Elector, r lease.Request) lease.Lease {
	t.Helper()
	r.TTL, r.Client = time.Minute, "crawler"
	g, err := mustEngine(t, d).Acquire(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return g.Leases[0]
}

func TestNothingIsGrantedBeforeTheFleetIsKnown(t *testing.T) {
	w := newFixture(t)
	leasetest.Run(t, w.Elector)
	w.Put(candidate("a"))

	if _, err := mustEngine(t, w.Elector).Acquire(t.Context(), lease.Request{TTL: time.Minute}); !errors.Is(err, lease.ErrUnavailable) {
		t.Errorf("before: %v", err)
	}
	w.Synced()
	acquire(t, w.Elector, lease.Request{})
}

func TestFleetAndBudgetsReachTheEngine(t *testing.T) {
	for name, before := range map[string]bool{"set before the engine opens": true, "set afterwards": false} {
		t.Run(name, func(t *testing.T) {
			w := newFixture(t)
			configure := func() {
				w.Put(candidate("a"))
				w.Put(candidate("gone"))
				w.Remove("uid-gone")
				w.SetBudgets([]lease.Budget{{Target: "shop.example", PerProxyPerMinute: 1}})
				w.Synced()
			}
			if before {
				configure()
			}
			leasetest.Run(t, w.Elector)
			if !before {
				configure()
			}

			if l := acquire(t, w.Elector, lease.Request{Target: "shop.example"}); l.Proxy.UID != "uid-a" {
				t.Errorf("granted: %+v", l.Proxy)
			}
			var budget *lease.BudgetError
			if _, err := mustEngine(t, w.Elector).Acquire(t.Context(), lease.Request{TTL: time.Minute, Target: "shop.example"}); !errors.As(err, &budget) {
				t.Errorf("beyond the budget: %v", err)
			}
		})
	}
}

func TestFailedEngineIsReplaced(t *testing.T) {
	w := newFixture(t)
	w.Put(candidate("a"))
	w.Synced()
	leasetest.Run(t, w.Elector)
	l := acquire(t, w.Elector, lease.Request{})
	first := mustEngine(t, w.Elector)

	full := errors.New("the disk is full")
	w.place.Fail(full)
	if err := first.Release(t.Context(), l.ID, anyClient); !errors.Is(err, lease.ErrUnavailable) {
		t.Errorf("release on a full disk: %v", err)
	}
	eventually.Until(t, "the desk reports the failure", func() bool {
		_, err := w.Engine()
		return errors.Is(err, full) && errors.Is(err, lease.ErrUnavailable)
	})
	tried := w.place.Leads()
	eventually.Until(t, "it tries again and again", func() bool { return w.place.Leads() >= tried+2 })
	if n := strings.Count(w.log.String(), "become the leader: the disk is full"); n != 1 {
		t.Errorf("the same failure is logged %d times:\n%s", n, w.log)
	}

	w.place.Fail(nil)
	eventually.Until(t, "another engine is open", w.leads)

	second := mustEngine(t, w.Elector)
	if second == first {
		t.Error("the engine that failed is used again")
	}
	if err := second.Release(t.Context(), l.ID, anyClient); err != nil {
		t.Errorf("release: %v", err)
	}
}

func TestFollowerReportsTheLeader(t *testing.T) {
	w := newFixture(t)
	w.place.Take("http://127.0.0.1:1")
	w.Synced()
	leasetest.Run(t, w.Elector)
	where := func(want string) func() bool {
		return func() bool {
			_, err := w.Engine()
			var notLeading *leader.NotLeadingError
			return errors.As(err, &notLeading) && notLeading.URL == want
		}
	}
	eventually.Until(t, "the leader is reported", where("http://127.0.0.1:1"))
	w.place.GiveBack()
	eventually.Until(t, "this one leads", w.leads)
	e := mustEngine(t, w.Elector)
	w.place.Take("http://127.0.0.1:2")
	if _, err := e.Counts(t.Context()); !errors.Is(err, lease.ErrUnavailable) {
		t.Errorf("a deposed leader answers from memory: %v", err)
	}
	w.place.Take("")
	eventually.Until(t, "no leader is known", func() bool {
		_, err := w.Engine()
		return err != nil
	})
}

func TestShutdownFailsWaitingRequests(t *testing.T) {
	w := newFixture(t)
	w.Synced()
	stop := leasetest.Run(t, w.Elector)
	e := mustEngine(t, w.Elector)
	ended := make(chan error, 1)
	go func() {
		_, err := e.Acquire(context.Background(), lease.Request{TTL: time.Minute, Wait: time.Minute})
		ended <- err
	}()
	eventually.Until(t, "it waits", func() bool { _, waiting := e.Totals(); return waiting == 1 })
	stop()
	if err := <-ended; !errors.Is(err, lease.ErrStopped) {
		t.Errorf("the waiting request got %v", err)
	}
	if _, err := w.Engine(); !errors.Is(err, lease.ErrStopped) {
		t.Errorf("a later request gets %v", err)
	}
}

func anyClient(string) bool { return true }
