package lease_test

import (
	"sync"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/reservation"
)

func TestUsageCountsDemandPerGroup(t *testing.T) {
	w := newFixture(t, candidate("a"), candidate("b", draining))
	w.acquire(exclusive)
	w.wait()
	w.wait(inRegion("us"), count(3, 1))
	w.assertEqual("usage", map[string]lease.Usage{
		"eu": {Active: 1, Capacity: 10, Used: 10, Waiting: 1},
		"us": {Waiting: 3},
	}, w.UsageBy("", "region"))
}

func TestOnlyAWaitThatMoreProxiesWouldShortenIsRateLimited(t *testing.T) {
	w := newWithLimits(t, lease.Budget{Target: "shop", PerProxyPerMinute: 1})
	limited := func() bool { return w.UsageBy("", "region")["eu"].RateLimited }

	w.acquire(target("shop"), session("login"))
	tunnel := w.acquire(target("shop"))

	w.wait(target("shop"), session("login"), waiting(time.Hour))
	w.assertEqual("a session waits", false, limited())

	var turn sync.WaitGroup

	t.Cleanup(turn.Wait)
	turn.Go(func() {
		_ = w.AwaitTurn(t.Context(), request().Client, reservation.Turn{ID: tunnel.ID, Target: "shop"}, time.Hour)
	})
	eventually.Until(t, "a request in a tunnel counts", limited)
}
