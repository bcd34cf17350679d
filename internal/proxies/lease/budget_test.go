package lease_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease"
)

func perMinute(n float64) []lease.Budget {
	return []lease.Budget{{Target: "shop", PerProxyPerMinute: n}}
}

// assertBudgetExhausted fails the test unless a request for the target "shop" gets a BudgetError with a
// RetryAfter of d.
func (w *fixture) assertBudgetExhausted(d time.Duration, edit ...func(*lease.Request)) {
	w.t.Helper()
	err := refusal[*lease.BudgetError](w, append([]func(*lease.Request){target("shop")}, edit...)...)
	w.assertEqual("refusal", lease.BudgetError{Target: "shop", RetryAfter: d}, *err)
}

func TestBudget(t *testing.T) {
	newWithBudget := func(t *testing.T, n float64, fleet ...lease.Candidate) *fixture {
		w := newFixture(t, fleet...)
		w.SetBudgets(perMinute(n))
		return w
	}
	t.Run("limits the grants per minute on each proxy", func(t *testing.T) {
		w := newWithBudget(t, 2, candidate("a"), candidate("b"), candidate("c", unhealthy), candidate("d", draining))
		w.advance(500 * time.Millisecond)
		for range 4 {
			w.release(w.acquire(target("shop")).ID)
		}
		w.assertBudgetExhausted(60500 * time.Millisecond) // until the bucket of the first grant has left the window
		w.acquire(target("other"))
		w.advance(60 * time.Second)
		w.assertBudgetExhausted(time.Second) // half a second, raised to the minimum of one
		w.advance(500 * time.Millisecond)
		w.acquire(target("shop"))
	})
	t.Run("does not shift a banned proxy's share to another", func(t *testing.T) {
		w := newWithBudget(t, 3, candidate("a"), candidate("b"))
		w.reportBan(w.acquire(target("shop")))
		for range 3 {
			w.acquire(target("shop"))
		}
		w.assertBudgetExhausted(61 * time.Second)
	})
	t.Run("does not grow with proxies that the request cannot use", func(t *testing.T) {
		w := newWithBudget(t, 1, candidate("a"), candidate("b", region("us")), candidate("c", region("us")))
		w.acquire(target("shop"), inRegion("eu"))
		w.assertBudgetExhausted(61*time.Second, inRegion("eu"))
	})
	t.Run("makes a session wait instead of moving it", func(t *testing.T) {
		w := newWithBudget(t, 1, candidate("a"), candidate("b"))
		w.acquire(target("shop"), session("s"))
		w.assertBudgetExhausted(61*time.Second, session("s"))
		next := w.wait(target("shop"), session("s"), waiting(2*time.Minute))
		w.advance(61 * time.Second)
		w.assertEqual("proxy", []string{"a"}, proxyNames(next.granted()))
	})
	t.Run("yields to NoMatchError if no proxy is usable", func(t *testing.T) {
		w := newWithBudget(t, 3, candidate("a"))
		w.reportBan(w.acquire(target("shop")))
		w.assertEqual("refusal", lease.NoMatchError{Considered: 1, InCooldown: 1, RetryAfter: 10 * time.Minute}, w.refused(target("shop")))
	})
	t.Run("below one per minute spaces the grants out", func(t *testing.T) {
		w := newWithBudget(t, 0.5, candidate("a"))
		w.acquire(target("shop"))
		w.assertBudgetExhausted(2 * time.Minute)
		w.advance(119 * time.Second)
		w.assertBudgetExhausted(time.Second)
		w.advance(time.Second)
		w.acquire(target("shop"))

		w = newWithBudget(t, 1.0/(24*60), candidate("a"))
		w.acquire(target("shop"))
		w.assertBudgetExhausted(24 * time.Hour)
	})
	t.Run("is rounded down", func(t *testing.T) {
		w := newWithBudget(t, 1.5, candidate("a"))
		w.acquire(target("shop"))
		w.assertBudgetExhausted(61 * time.Second)
	})
	t.Run("of zero grants nothing", func(t *testing.T) {
		newWithBudget(t, 0, candidate("a")).assertBudgetExhausted(time.Minute)
	})
	t.Run("limits a batch, down to AtLeast", func(t *testing.T) {
		w := newWithBudget(t, 3, candidate("a"))
		tooLarge := refusal[*lease.BudgetError](w, target("shop"), count(4, 0))
		w.assertEqual("refusal", lease.BudgetError{Target: "shop", RetryAfter: time.Minute, MaxBatch: 3}, *tooLarge)
		w.assertEqual("message", "the batch exceeds the budget of target shop: request at most 3 at once", tooLarge.Error())
		w.assertEqual("granted", 3, len(w.grant(target("shop"), count(4, 2)).Leases))
		w.assertBudgetExhausted(61*time.Second, count(4, 1))
	})
	t.Run("reports when enough of it is available again", func(t *testing.T) {
		w := newWithBudget(t, 3, candidate("a"))
		for range 3 {
			w.acquire(target("shop"))
			w.advance(10 * time.Second)
		}
		w.assertBudgetExhausted(31 * time.Second)
		w.assertBudgetExhausted(41*time.Second, count(2, 0))
		w.SetBudgets(perMinute(2))
		w.assertBudgetExhausted(41 * time.Second)
	})
	t.Run("refuses a waiting request at the end of its wait", func(t *testing.T) {
		w := newWithBudget(t, 2, candidate("a", maxLeases(2)))
		l := w.acquire(ttl(time.Hour))
		w.acquire(ttl(time.Hour))
		first, second, third := w.wait(target("shop")), w.wait(target("shop")), w.wait(target("shop"))
		w.release(l.ID)
		w.release(first.granted().Leases[0].ID)
		w.release(second.granted().Leases[0].ID)
		third.assertWaiting()
		w.advance(time.Minute)
		third.awaitResult()
		var spent *lease.BudgetError
		if !asError(third.err, &spent) {
			t.Errorf("error %v", third.err)
		}
		w.acquire()
	})
	t.Run("retains its usage when changed, but not when removed", func(t *testing.T) {
		w := newWithBudget(t, 3, candidate("a"))
		w.acquire(target("shop"))
		w.SetBudgets(perMinute(1))
		w.assertBudgetExhausted(61 * time.Second)
		w.SetBudgets(nil)
		w.acquire(target("shop"))
		w.SetBudgets(perMinute(1))
		w.acquire(target("shop"))
	})
	t.Run("of an earlier release is shared among the proxies", func(t *testing.T) {
		w := newFixture(t, candidate("a"), candidate("b"))
		w.must(w.journal.Commit(t.Context(), []lease.Change{lease.ReleasedBudget("shop", 4)}))
		w.restart(0)
		w.SetBudgets(perMinute(3))
		w.assertEqual("proxies", []string{"a", "b"}, proxyNames(w.grant(target("shop"), count(5, 1))))
		w.advance(61 * time.Second)
		w.assertEqual("granted", 6, len(w.grant(target("shop"), count(9, 1)).Leases))
	})
	t.Run("survives a restart, and is enforced after SetBudgets", func(t *testing.T) {
		w := newWithBudget(t, 2, candidate("a"))
		w.acquire(target("shop"))
		w.restart(time.Hour)
		w.acquire(target("shop"))
		w.SetBudgets(perMinute(2))
		w.assertBudgetExhausted(61 * time.Second)
	})
}

// The test requests leases at random intervals and checks every one-minute window.
func TestBudgetHoldsInEachMinute(t *testing.T) {
	w := newFixture(t, candidate("a"), candidate("b"))
	w.SetBudgets(perMinute(2.6))
	const limit = 4                  // two on each proxy
	r := rand.New(rand.NewPCG(1, 1)) // #nosec G404 -- a test that can be repeated
	var granted []time.Time
	for range 3000 {
		w.advance(time.Duration(r.IntN(3000)) * time.Millisecond)
		if r.IntN(500) == 0 {
			w.restart(0)
			w.SetBudgets(perMinute(2.6))
		}
		g, err := w.Acquire(t.Context(), request(target("shop"), ttl(time.Second)))
		if err != nil {
			var spent *lease.BudgetError
			if !asError(err, &spent) {
				t.Fatal(err)
			}
			continue
		}
		granted = append(granted, g.Leases[0].GrantedAt)
	}
	for i := limit; i < len(granted); i++ {
		if between := granted[i].Sub(granted[i-limit]); between < time.Minute {
			t.Fatalf("%d grants within %s", limit+1, between)
		}
	}
	if n, want := len(granted), 3000*3/2/61*limit*9/10; n < want {
		t.Errorf("%d grants, want %d at least: the budget is not used", n, want)
	}
}
