package lease_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease"
)

// newFull returns a fixture with a single slot, and the lease that holds it.
func newFull(t *testing.T) (*fixture, lease.Lease) {
	w := newFixture(t, candidate("a", maxLeases(1)))
	return w, w.acquire(byClient("first"), ttl(time.Hour))
}

// serve frees the only slot repeatedly, and returns the names of the calls in the order served.
func serve(w *fixture, l lease.Lease, calls map[string]*call) []string {
	w.t.Helper()
	var order []string
	for len(calls) > 0 {
		w.release(l.ID)
		eventually.Until(w.t, "a request is served", func() bool {
			for name, c := range calls {
				select {
				case <-c.done:
					order = append(order, name)
					l = c.granted().Leases[0]
					delete(calls, name)
					return true
				default:
				}
			}
			return false
		})
	}
	return order
}

func TestWait(t *testing.T) {
	t.Run("a freed slot goes to the waiting request, not to a new one", func(t *testing.T) {
		w, l := newFull(t)
		c := w.wait()
		w.advance(3 * time.Second)
		w.release(l.ID)
		w.refused()
		g := c.granted()
		w.assertEqual("waited", 3*time.Second, g.Waited)
		w.assertEqual("ends", start.Add(63*time.Second), g.Leases[0].ExpiresAt)
	})
	t.Run("so does the slot of an expired lease or a new proxy", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(1)))
		w.acquire(ttl(10 * time.Second))
		first, second := w.wait(), w.wait()
		w.advance(10 * time.Second)
		first.granted()
		second.assertWaiting()
		w.Put(candidate("b", maxLeases(1)))
		w.assertEqual("second", []string{"b"}, proxyNames(second.granted()))
	})
	t.Run("a request that times out gets the current counts", func(t *testing.T) {
		w, _ := newFull(t)
		c := w.wait(waiting(20 * time.Second))
		w.advance(20*time.Second - 101*time.Millisecond)
		c.assertWaiting()
		w.Put(candidate("b", unhealthy))
		w.advance(time.Millisecond) // the wait ends waitMargin early
		c.awaitResult()
		var none *lease.NoMatchError
		if !asError(c.err, &none) {
			t.Fatalf("error %v", c.err)
		}
		w.assertEqual("refusal", lease.NoMatchError{Considered: 2, AtCapacity: 1, Unhealthy: 1, RetryAfter: time.Second}, *none)
	})
	t.Run("a request that matches no proxy keeps waiting", func(t *testing.T) {
		w, l := newFull(t)
		other := w.wait(inRegion("us"))
		w.release(l.ID)
		w.acquire()
		other.assertWaiting()
	})
	t.Run("a canceled request takes no slot", func(t *testing.T) {
		w, l := newFull(t)
		canceled, remaining := w.wait(), w.wait()
		canceled.cancel()
		canceled.refused(context.Canceled)
		w.release(l.ID)
		remaining.granted()
	})
	t.Run("a request canceled during its grant takes no slot", func(t *testing.T) {
		w, l := newFull(t)
		canceled, remaining := w.wait(byClient("gone")), w.wait(byClient("there"))
		unblock := w.journal.block(t)
		released := make(chan error, 1)
		go func() { released <- w.Release(t.Context(), l.ID, anyClient) }()
		eventually.Until(t, "the slot is handed over", func() bool { _, n := w.Totals(); return n == 1 })
		canceled.cancel() // granted, but not yet acknowledged
		unblock()
		canceled.refused(context.Canceled)
		remaining.granted()
		w.must(<-released)
		w.assertEqual("list", 1, len(w.list()))
	})
	t.Run("waiting requests fail when the engine closes", func(t *testing.T) {
		w, _ := newFull(t)
		calls := []*call{w.wait(), w.wait(count(2, 0)), w.wait(inRegion("us"), session("s"))}
		w.must(w.Close())
		for _, c := range calls {
			c.refused(lease.ErrStopped)
		}
		<-w.Done()
		w.refusedWith(lease.ErrUnavailable)
	})
}

func TestWaitOrder(t *testing.T) {
	t.Run("the oldest of equals goes first", func(t *testing.T) {
		w, l := newFull(t)
		calls := map[string]*call{}
		for n := range 5 {
			calls[fmt.Sprint(n)] = w.wait(target(fmt.Sprint(n)))
		}
		w.assertEqual("order", []string{"0", "1", "2", "3", "4"}, serve(w, l, calls))
	})
	t.Run("the highest priority goes first, and grows by one in ten seconds", func(t *testing.T) {
		w, l := newFull(t)
		calls := map[string]*call{"old 0": w.wait(byClient("a"))}
		w.advance(9999 * time.Millisecond)
		calls["0"] = w.wait(byClient("b"))
		calls["1"] = w.wait(byClient("c"), priority(1))
		calls["9"] = w.wait(byClient("d"), priority(9))
		w.assertEqual("order", []string{"9", "1", "old 0", "0"}, serve(w, l, calls))

		w, l = newFull(t)
		calls = map[string]*call{"old 0": w.wait(byClient("a"))}
		w.advance(10 * time.Second)
		calls["1"] = w.wait(byClient("c"), priority(1))
		calls["2"] = w.wait(byClient("c"), priority(2))
		w.assertEqual("order", []string{"2", "old 0", "1"}, serve(w, l, calls))
	})
	t.Run("the client with the fewest recent grants goes before the oldest", func(t *testing.T) {
		w, l := newFull(t)
		calls := map[string]*call{}
		for n := range 3 {
			calls[fmt.Sprint("greedy ", n)] = w.wait(byClient("greedy"))
		}
		for n := range 3 {
			calls[fmt.Sprint("modest ", n)] = w.wait(byClient("modest"))
		}
		want := []string{"greedy 0", "modest 0", "greedy 1", "modest 1", "greedy 2", "modest 2"}
		w.assertEqual("order", want, serve(w, l, calls))
	})
	t.Run("grants are forgotten with time", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(1)))
		for range 4 {
			w.release(w.acquire(byClient("long ago")).ID)
		}
		w.advance(2 * time.Minute) // four half-lives: a quarter of a grant is left
		l := w.acquire(byClient("lately"), ttl(time.Hour))
		calls := map[string]*call{"lately": w.wait(byClient("lately")), "long ago": w.wait(byClient("long ago"))}
		w.assertEqual("order", []string{"long ago", "lately"}, serve(w, l, calls))
	})
	t.Run("an exclusive request gets a proxy that is empty", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(2)))
		first, second := w.acquire(), w.acquire()
		c := w.wait(exclusive)
		w.release(first.ID)
		c.assertWaiting()
		w.release(second.ID)
		c.granted()
		w.refused()
	})
	t.Run("a slot skips the requests that cannot use it", func(t *testing.T) {
		w, l := newFull(t)
		blocked := w.wait(target("shop"), priority(9))
		if _, err := w.StartCooldown(t.Context(), "uid-a", "shop", time.Minute, "ann"); err != nil {
			t.Fatal(err)
		}
		other := w.wait(target("other"))
		w.release(l.ID)
		w.release(other.granted().Leases[0].ID)
		blocked.assertWaiting()
		w.must(w.Clear(t.Context(), "uid-a", nil))
		blocked.granted()
	})
	t.Run("equal clients get equal shares", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(1)))
		l := w.acquire(byClient("first"))
		calls := map[string]*call{}
		for n := range 50 {
			calls[fmt.Sprint(n)] = w.wait(byClient(fmt.Sprint("client ", n%5)))
		}
		got := map[string]int{}
		for _, name := range serve(w, l, calls)[:25] {
			got[name[len(name)-1:]]++
		}
		for n := range 5 {
			if in := got[fmt.Sprint(n)] + got[fmt.Sprint(n+5)]; in != 5 {
				t.Errorf("client %d got %d of the first 25, want 5", n, in)
			}
		}
	})
}
