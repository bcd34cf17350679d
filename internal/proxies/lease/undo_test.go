package lease_test

import (
	"context"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease"
)

// undo acquires and undoes a grant, and then sets its proxies aside for a second.
func (w *fixture) undo(edit ...func(*lease.Request)) {
	w.t.Helper()
	g := w.grant(edit...)
	w.must(w.Undo(w.t.Context(), request(edit...), g))
	for _, l := range g.Leases {
		w.SetAside([]string{l.Proxy.UID}, time.Second)
	}
	w.assertEqual("inconsistencies", []string(nil), w.Inconsistencies())
}

func TestUndo(t *testing.T) {
	t.Run("a session's first lease leaves no session", func(t *testing.T) {
		w := newFixture(t, candidate("a"), candidate("b"))
		w.undo(session("s"))
		w.assertEqual("stored sessions", 0, len(w.journal.recordsOf('s')))
		g := w.grant(session("s"))
		w.assertEqual("granted", []string{"b"}, proxyNames(g))
		w.assertEqual("moved", "", g.Moved)
	})
	t.Run("a session that had to move still has to, for the same reason", func(t *testing.T) {
		w := newFixture(t, candidate("a"), candidate("b"), candidate("c"))
		w.acquire(session("s"))
		w.Put(candidate("a", draining))
		w.undo(session("s"))
		w.restart(0)
		w.Put(candidate("b", unhealthy))
		g := w.grant(session("s"))
		w.assertEqual("granted", []string{"c"}, proxyNames(g))
		w.assertEqual("moved", lease.MovedDraining, g.Moved)
	})
	t.Run("a session that has moved again is not restored", func(t *testing.T) {
		w := newFixture(t, candidate("a"), candidate("b"), candidate("c"))
		w.acquire(session("s"))
		w.Put(candidate("a", unhealthy))
		second := w.grant(session("s"))
		w.Put(candidate("b", unhealthy))
		w.assertEqual("third", []string{"c"}, proxyNames(w.grant(session("s"))))
		w.sync(candidate("a"), candidate("b"), candidate("c"))
		w.must(w.Undo(t.Context(), request(session("s")), second))
		w.assertEqual("fourth", []string{"c"}, proxyNames(w.grant(session("s"))))
	})
	for name, rate := range map[string]float64{"one a minute": 1, "less than one a minute": 0.5} {
		t.Run("refunds a budget of "+name, func(t *testing.T) {
			w := newFixture(t, candidate("a"))
			w.SetBudgets([]lease.Budget{{Target: "shop", PerProxyPerMinute: rate}})
			w.undo(target("shop"))
			w.advance(time.Second)
			w.acquire(target("shop"))
			w.restart(0)
			w.SetBudgets([]lease.Budget{{Target: "shop", PerProxyPerMinute: rate}})
			_ = refusal[*lease.BudgetError](w, target("shop"))
		})
	}
	t.Run("refunds a batch's budget", func(t *testing.T) {
		w := newFixture(t, candidate("a"), candidate("b"))
		w.SetBudgets([]lease.Budget{{Target: "shop", PerProxyPerMinute: 1}})
		w.undo(target("shop"), count(2, 0))
		w.advance(time.Second)
		w.grant(target("shop"), count(2, 0))
		_ = refusal[*lease.BudgetError](w, target("shop"))
	})
	t.Run("restores the client's fair-queuing score", func(t *testing.T) {
		w := newFixture(t, candidate("a", maxLeases(1)))
		w.undo(byClient("one"))
		w.advance(time.Second)
		l := w.acquire(byClient("holder"))
		first, second := w.wait(byClient("one")), w.wait(byClient("two"))
		w.release(l.ID)
		first.granted()
		second.assertWaiting()
	})
	t.Run("also applies to the grant of a canceled request", func(t *testing.T) {
		w := newFixture(t, candidate("a"), candidate("b", latency(50)))
		w.SetBudgets([]lease.Budget{{Target: "shop", PerProxyPerMinute: 0.5}})
		unblock := w.journal.block(t)
		canceled := w.start(session("s"), target("shop"))
		eventually.Until(t, "it is granted", func() bool { n, _ := w.Totals(); return n == 1 })
		canceled.cancel()
		unblock()
		canceled.refused(context.Canceled)
		w.Put(candidate("a", unhealthy))
		w.assertEqual("moved", "", w.grant(session("s"), target("shop")).Moved)
	})
}
