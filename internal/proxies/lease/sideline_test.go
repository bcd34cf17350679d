package lease_test

import (
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease"
)

func TestUnreachableHidesAProxyFromOneClient(t *testing.T) {
	w := newFixture(t, candidate("a"), candidate("b", region("us")))
	w.report(w.acquire(session("cart")), lease.Report{Result: lease.ResultUnreachable})
	w.assertEqual("refusal", lease.NoMatchError{Considered: 1, InCooldown: 1, RetryAfter: 15 * time.Second}, w.refused(inRegion("eu")))
	w.acquire(byClient("other"), inRegion("eu"))
	moved := w.grant(session("cart"))
	w.assertEqual("session", []string{"b", lease.MovedUnhealthy}, append(proxyNames(moved), moved.Moved))
	waiter := w.wait(inRegion("eu"), waiting(time.Minute))
	w.advance(15 * time.Second)
	waiter.granted()
}
