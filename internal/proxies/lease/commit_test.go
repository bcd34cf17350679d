package lease_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease"
)

// With commits blocked, every operation that observed uncommitted state must wait.
func TestOperationsWaitForTheCommit(t *testing.T) {
	operations := map[string]func(w *fixture, held lease.Lease) error{
		"acquire": func(w *fixture, _ lease.Lease) error { return acquireOnly(w) },
		"a refusal": func(w *fixture, _ lease.Lease) error {
			var none *lease.NoMatchError
			if err := acquireOnly(w, exclusive); !errors.As(err, &none) {
				return fmt.Errorf("no refusal: %w", err)
			}
			return nil
		},
		"release": func(w *fixture, held lease.Lease) error { return w.Release(context.Background(), held.ID, anyClient) },
		"a release of an unknown lease": func(w *fixture, _ lease.Lease) error {
			return w.Release(context.Background(), "no-such-lease", anyClient)
		},
		"renew": func(w *fixture, held lease.Lease) error { _, err := w.renew(held, 0); return err },
		"report": func(w *fixture, held lease.Lease) error {
			return w.Report(context.Background(), held.ID, anyClient, lease.Report{Result: lease.ResultOK})
		},
		"rest": func(w *fixture, _ lease.Lease) error {
			_, err := w.StartCooldown(context.Background(), "uid-a", "", time.Minute, "ann")
			return err
		},
		"clear":  func(w *fixture, _ lease.Lease) error { return w.Clear(context.Background(), "uid-a", nil) },
		"list":   func(w *fixture, _ lease.Lease) error { _, err := w.List(context.Background(), anyClient); return err },
		"facts":  func(w *fixture, _ lease.Lease) error { _, err := w.Facts(context.Background(), "uid-a"); return err },
		"counts": func(w *fixture, _ lease.Lease) error { _, err := w.Counts(context.Background()); return err },
		"a renewal of an unknown lease": func(w *fixture, _ lease.Lease) error {
			if _, err := w.renew(lease.Lease{ID: "x"}, 0); !errors.Is(err, lease.ErrUnknown) {
				return err
			}
			return nil
		},
	}
	for name, operation := range operations {
		t.Run(name, func(t *testing.T) {
			w := newFixture(t, candidate("a"))
			held := w.acquire()
			unblock := w.journal.block(t)
			inFlight := w.start(target("under way"))
			eventually.Until(t, "a commit is pending", func() bool { n, _ := w.Totals(); return n == 2 })
			result := make(chan error, 1)
			go func() { result <- operation(w, held) }()
			assertBlocked(t, result)
			unblock()
			if err := <-result; err != nil {
				t.Error(err)
			}
			inFlight.granted()
		})
		t.Run(name+" fails when the commit fails", func(t *testing.T) {
			w := newFixture(t, candidate("a"))
			held := w.acquire()
			unblock := w.journal.block(t)
			inFlight := w.start(target("under way"))
			eventually.Until(t, "a commit is pending", func() bool { n, _ := w.Totals(); return n == 2 })
			result := make(chan error, 1)
			go func() { result <- operation(w, held) }()
			w.journal.failCommits(errDisk, false)
			unblock()
			if err := <-result; !errors.Is(err, lease.ErrUnavailable) {
				t.Errorf("error %v", err)
			}
			inFlight.refused(lease.ErrUnavailable)
		})
		t.Run(name+" fails when the journal was taken over", func(t *testing.T) {
			w := newFixture(t, candidate("a"))
			held := w.acquire()
			w.journal.takeOver()
			if err := operation(w, held); !errors.Is(err, lease.ErrUnavailable) {
				t.Errorf("error %v", err)
			}
		})
	}
}

func acquireOnly(w *fixture, edit ...func(*lease.Request)) error {
	_, err := w.Acquire(context.Background(), request(edit...))
	return err
}

// assertBlocked fails the test if a result arrives within a short time.
func assertBlocked(t *testing.T, result chan error) {
	t.Helper()
	select {
	case err := <-result:
		t.Fatalf("returned before the commit finished: %v", err)
	case <-time.After(30 * time.Millisecond):
	}
}

func TestFailedCommit(t *testing.T) {
	t.Run("stops the engine and fails pending requests", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(1)))
		kept := w.acquire()
		waiter := w.wait()
		w.journal.failCommits(errDisk, false)
		if err := w.Release(t.Context(), kept.ID, anyClient); !errors.Is(err, lease.ErrUnavailable) || !errors.Is(err, errDisk) {
			t.Errorf("release: %v", err)
		}
		waiter.refused(lease.ErrUnavailable)
		<-w.Done()
		if err := w.Err(); !errors.Is(err, errDisk) {
			t.Errorf("the engine ended with %v", err)
		}
		w.refusedWith(lease.ErrUnavailable)
		w.restart(0)
		w.assertEqual("list", []string{kept.ID}, idsOf(w.list()))
		w.refused()
	})
	t.Run("loses no acknowledged lease, and grants nothing twice", func(t *testing.T) {
		for _, inDoubt := range []bool{false, true} {
			w := newFixture(t, candidate("a", maxLeases(60)))
			acked := w.acquireUntilFailure(errDisk, inDoubt)
			w.restart(0)
			now := map[string]bool{}
			for _, l := range w.list() {
				now[l.ID] = true
			}
			for _, l := range acked {
				if !now[l.ID] && (!inDoubt || l.ID != "lease-1") { // lease-1 was released, and that commit may have been applied
					t.Errorf("in doubt %v: %s was acknowledged and is lost", inDoubt, l.ID)
				}
			}
			if !inDoubt && len(now) != len(acked) {
				t.Errorf("in doubt %v: %d leases are stored, %d were acknowledged", inDoubt, len(now), len(acked))
			}
			w.assertEqual("inconsistencies", []string(nil), w.Inconsistencies())
		}
	})
}

// acquireUntilFailure runs many concurrent requests, makes the journal fail partway, and returns the
// acknowledged leases.
func (w *fixture) acquireUntilFailure(fail error, inDoubt bool) []lease.Lease {
	var mu sync.Mutex
	var acked []lease.Lease
	var all sync.WaitGroup
	for range 100 {
		all.Go(func() {
			g, err := w.Acquire(w.t.Context(), request(waiting(time.Minute)))
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				acked = append(acked, g.Leases...)
			}
			if len(acked) == 20 {
				w.journal.failCommits(fail, inDoubt)
			}
		})
	}
	eventually.Until(w.t, "all wait, or the engine ended", func() bool {
		mu.Lock()
		fails := len(acked) >= 20
		mu.Unlock()
		_, n := w.Totals()
		return fails && n == 40 || w.Err() != nil
	})
	_ = w.Release(w.t.Context(), "lease-1", anyClient) // forces a commit, in case none is pending
	all.Wait()
	return acked
}

func TestTakeoverStopsTheEngine(t *testing.T) {
	w := newFixture(t, candidate("a", maxLeases(1)))
	w.acquire()
	waiter := w.wait()
	w.journal.takeOver()
	w.advance(time.Second) // Held is checked once a second
	waiter.refused(lease.ErrUnavailable)
	<-w.Done()
	if err := w.Err(); !errors.Is(err, errTaken) {
		t.Errorf("the engine ended with %v", err)
	}
}

func TestClose(t *testing.T) {
	w := newFixture(t, candidate("a"))
	unblock := w.journal.block(t)
	inFlight := w.start()
	eventually.Until(t, "a commit is pending", func() bool { n, _ := w.Totals(); return n == 1 })
	closed := make(chan error, 1)
	go func() { closed <- w.Close() }()
	<-w.Done()
	unblock()
	l := inFlight.granted().Leases[0]
	w.must(<-closed)
	if err := w.Err(); !errors.Is(err, lease.ErrStopped) {
		t.Errorf("the engine ended with %v", err)
	}
	w.restart(0)
	w.assertEqual("list", []string{l.ID}, idsOf(w.list()))
}

func TestOpen(t *testing.T) {
	for name, c := range map[string]lease.Change{
		"of an unknown kind": {Kind: '?', Key: "k", Value: []byte("x")},
		"in a newer format":  {Kind: 'l', Key: "k", Value: []byte{4}},
		"that is truncated":  {Kind: 'c', Key: "k", Value: []byte{2, 1}},
	} {
		t.Run("refuses a change "+name, func(t *testing.T) {
			m := newMemoryJournal(map[memoryKey]lease.Change{{c.Kind, c.Key}: c})
			_, err := lease.Open(t.Context(), m, lease.Options{})
			if err == nil {
				t.Fatal("it opened")
			}
			t.Log(err)
			if m.Held() == nil {
				t.Error("the journal is still open")
			}
		})
	}
}
