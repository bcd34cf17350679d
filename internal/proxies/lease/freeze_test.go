package lease_test

import (
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease"
)

func TestAFreezeOfTheProcessIsDowntime(t *testing.T) {
	w := newFixture(t, candidate("a"))
	w.DetectFreezes()

	l := w.acquire(ttl(10 * time.Second))

	w.advance(time.Hour)
	w.assertEqual("leases after the freeze", []string{l.ID}, idsOf(w.list()))

	// The engine is idle: only its own timer reads the clock.
	for range 10 {
		eventually.Until(t, "the alarm timer is set", w.clock.HasWaiters)
		w.advance(time.Second)
	}

	w.assertEqual("leases after the TTL", []lease.Lease{}, w.list())
}

func TestAnEngineThatKeepsStallingStillExpiresLeases(t *testing.T) {
	w := newFixture(t, candidate("a"))
	w.DetectFreezes()
	w.acquire(ttl(10 * time.Second))

	for range 10 {
		w.advance(5 * time.Second)
		w.list()
	}

	w.assertEqual("leases", []lease.Lease{}, w.list())
}

// A gateway that gets no response spends its share of a recalled site, so the engine must not grant that share too.
func TestGatewaysCountAsSilentAfterAFreeze(t *testing.T) {
	grantsAfter := func(gap time.Duration, frozen bool) int {
		w := newWithLimits(t, lease.Budget{Target: "shop", PerMinute: 1200})
		g := w.join("a/1", crawlerToken)
		w.grantsWithin(2*time.Second, g)

		if frozen {
			w.DetectFreezes()
			g.beat()
		}

		w.advance(gap)

		return w.grantsWithin(900 * time.Millisecond)
	}

	if got, want := grantsAfter(10*time.Second, true), grantsAfter(10*time.Second, false); got > want {
		t.Errorf("%d grants after a freeze, want at most the %d of a gateway that is cut off", got, want)
	}
}
