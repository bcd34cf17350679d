package lease

import (
	"context"
	"fmt"
	"time"

	"example.com/fairlead/internal/proxies/reservation"
)

// AwaitTurn counts a further request in a gateway's tunnel against the rates of its target. The tunnel already has a
// lease, so the request needs no capacity, quota or concurrency. AwaitTurn waits for the request's turn for up to the
// given time, and then returns a *BudgetError.
func (e *Engine) AwaitTurn(ctx context.Context, client string, t reservation.Turn, wait time.Duration) error {
	now, err := e.lock()
	if err != nil {
		return err
	}
	r, err := e.authorized(t.ID, func(name string) bool { return name == client })
	if err != nil {
		e.unlock()
		return err
	}
	req := &Request{Client: client, Target: t.Target, Reservation: true, Gateway: r.gateway, Waited: time.Duration(t.WaitedMillis) * time.Millisecond}
	w := newWaiter(req, now)
	w.client = e.client(client)
	w.tunnel = r
	w.joinSite(e.siteOf(t.Target))
	e.tryTurn(w, now)
	if !w.done {
		w.site.demand(client, now)
		e.queue.number++
		w.number = e.queue.number
		w.ready = make(chan struct{})
		e.schedule(&w.alarm, now+wait)
		e.await(ctx, w)
		e.unschedule(&w.alarm)
	}
	if err := e.unlockAndAwait(w.barrier); err != nil {
		return fmt.Errorf("count a request: %w", err)
	}
	return w.err
}

// tryTurn finishes the request w in a tunnel, if the rates of its target allow that now.
func (e *Engine) tryTurn(w *waiter, now instant) {
	// A proxy that is gone has no usage to count. Its gateway is about to close the tunnel.
	if p := e.fleet.proxies[w.tunnel.proxy.UID]; p != nil && w.site != nil {
		if w.limited(p) {
			return
		}
		w.site.takeTurn(w, p, now)
	}
	e.finishWaiter(w)
}
