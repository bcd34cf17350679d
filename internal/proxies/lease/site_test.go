package lease_test

import (
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/reservation"
)

func newWithLimits(t *testing.T, budgets ...lease.Budget) *fixture {
	w := newFixture(t, candidate("a", maxLeases(100)), candidate("b", maxLeases(100)))
	w.SetBudgets(budgets)
	return w
}

func (w *fixture) assertLimited(host, limit string, d time.Duration, edit ...func(*lease.Request)) {
	w.t.Helper()
	w.assertEqual("refusal", lease.BudgetError{Target: host, Limit: limit, RetryAfter: d}, *refusal[*lease.BudgetError](w, append(edit, target(host))...))
}

func TestPerMinuteSpacesGrantsEvenly(t *testing.T) {
	w := newWithLimits(t, lease.Budget{Target: "shop", PerMinute: 12})
	w.advance(time.Hour) // idle time earns no burst
	w.acquire(target("shop"))
	w.assertLimited("shop", "perMinute", 5*time.Second)
	w.assertLimited("shop", "perMinute", 5*time.Second, waiting(4*time.Second))
	w.acquire(target("other"))
	first, second := w.wait(target("shop")), w.wait(target("shop"))
	w.advance(5 * time.Second)
	first.granted()
	w.advance(4 * time.Second)
	second.assertWaiting()
	w.advance(time.Second)
	second.granted()
	w.assertEqual("largest batch", 1, refusal[*lease.BudgetError](w, target("shop"), count(2, 0)).MaxBatch)
}

func TestClientsTakeTurnsAtASite(t *testing.T) {
	w := newWithLimits(t, lease.Budget{Target: "shop", PerMinute: 60})
	eager := []func(*lease.Request){target("shop"), byClient("eager"), priority(9)}
	w.acquire(eager...)
	a, b := w.wait(eager...), w.wait(eager...)
	repeated := w.wait(append(eager, func(r *lease.Request) { r.Waited = time.Second })...)
	x, y := w.wait(target("shop"), byClient("modest")), w.wait(target("shop"), byClient("modest"))
	for _, next := range []*call{x, repeated, y, a, b} {
		next.assertWaiting()
		w.advance(time.Second)
		next.granted()
	}
}

func TestMaxConcurrentCountsActiveLeases(t *testing.T) {
	budget := lease.Budget{Target: "shop", MaxConcurrent: 2}
	w := newWithLimits(t, budget)
	held := w.acquire(target("shop"), ttl(time.Hour))
	w.acquire(target("shop"), ttl(10*time.Second))
	w.restart(0)
	w.SetBudgets([]lease.Budget{budget})
	w.assertLimited("shop", "maxConcurrent", time.Second)
	first, second, third := w.wait(target("shop")), w.wait(target("shop")), w.wait(target("shop"))
	w.assertEqual("demand for more proxies", 0, w.UsageBy("", "region")["eu"].Waiting)
	w.release(held.ID)
	first.granted()
	second.assertWaiting()
	w.advance(10 * time.Second)
	second.granted()
	w.SetBudgets(nil)
	third.granted()
}

func TestMostSpecificBudgetApplies(t *testing.T) {
	w := newWithLimits(t,
		lease.Budget{Target: "*", PerMinute: 1}, lease.Budget{Target: "*.shop.test", PerMinute: 2}, lease.Budget{Target: "api.shop.test", PerMinute: 3})
	for _, host := range []string{"a.test", "b.test", "shop.test", "www.shop.test", "api.shop.test", "", ""} {
		w.acquire(target(host))
	}
	w.assertLimited("a.test", "perMinute", time.Minute)
	w.assertLimited("img.shop.test", "perMinute", 30*time.Second)
	w.assertLimited("api.shop.test", "perMinute", 20*time.Second)
}

func TestSlowdownHonoursRetryAfterWithinItsNamespace(t *testing.T) {
	other := candidate("other", region("us"))
	other.Key = "crawl-2/other"
	w := newFixture(t, candidate("a"), candidate("b"), other)
	w.follow("crawl", reservation.Refusing, 0, 2*time.Minute)
	w.advance(time.Minute)

	want := lease.BudgetError{Target: "shop", Limit: "slowDown", RetryAfter: time.Minute + time.Second, Paused: true}
	w.assertEqual("refusal", want, *refusal[*lease.BudgetError](w, target("shop"), inRegion("eu")))
	w.assertEqual("proxy", other.Key, w.acquire(target("shop")).Proxy.Key)
	paused := w.wait(target("shop"), inRegion("eu"))
	_, err := w.ClearTarget(t.Context(), "shop")
	w.must(err)
	paused.granted()
}

// follow passes on the pace that a gateway has found for "shop".
func (w *fixture) follow(namespace string, pace reservation.Pace, perMinute float64, next time.Duration) {
	w.t.Helper()

	found := reservation.FoundPace{
		TargetPace: reservation.TargetPace{Host: "shop", Namespace: namespace, Pace: pace, PerMinute: perMinute}, Next: next,
	}
	_, err := w.SyncReservations(w.t.Context(), "crawler", reservation.Sync{Found: []reservation.FoundPace{found}})
	w.must(err)
}

func TestDirectLeasesFollowAGatewaysFinding(t *testing.T) {
	order := func(r *lease.Request) { r.Reservation = true }

	t.Run("a rate lasts while it is repeated", func(t *testing.T) {
		w := newWithLimits(t)

		for range 4 {
			w.follow("crawl", reservation.Recovering, 30, 0)
			w.acquire(target("shop"))
			w.assertLimited("shop", "slowDown", 2*time.Second)
			w.acquire(target("shop"), order)
			w.advance(2 * time.Second)
		}

		w.advance(3 * time.Second)
		w.assertEqual("slowdowns", 0, len(w.Slowdowns("shop")))
		w.grant(target("shop"), count(50, 0))
	})
	t.Run("a pause lasts beyond the gateway's next attempt", func(t *testing.T) {
		w := newWithLimits(t)
		w.follow("crawl", reservation.Refusing, 0, 20*time.Second)

		want := lease.BudgetError{Target: "shop", Limit: "slowDown", RetryAfter: 21 * time.Second, Paused: true}
		w.assertEqual("refusal", want, *refusal[*lease.BudgetError](w, target("shop")))
		w.acquire(target("shop"), order)

		waiter := w.wait(target("shop"))
		w.follow("crawl", reservation.Recovering, 60, 0)
		w.advance(time.Second)
		waiter.granted()
	})
	t.Run("another pool still sees its demand", func(t *testing.T) {
		w := newWithLimits(t)
		w.follow("crawl", reservation.Refusing, 0, time.Minute)
		w.wait(target("shop"), func(r *lease.Request) { r.Selector = map[string]string{"pool": "empty"} })
		w.assertEqual("waiting", 1, w.UsageBy("", "pool")["empty"].Waiting)
	})
	t.Run("other namespaces are not slowed", func(t *testing.T) {
		w := newWithLimits(t)
		w.follow("other", reservation.Refusing, 0, time.Minute)
		w.grant(target("shop"), count(50, 0))
	})
}
