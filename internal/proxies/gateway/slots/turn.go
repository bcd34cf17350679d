package slots

import (
	"context"
	"time"

	"example.com/fairlead/internal/proxies/pacing/shares"
	"example.com/fairlead/internal/proxies/reservation"
)

// MaxTurnWait is the default of Options.TurnWait. A request in an open tunnel always waits that long, because the tunnel
// cannot carry a refusal.
const MaxTurnWait = 2 * time.Minute

// AwaitTurn waits until a further request in the tunnel fits the rates of its host, and returns how long that took.
// The error is a *Refusal or context.Canceled.
func (h *Hold) AwaitTurn(ctx context.Context) (time.Duration, error) {
	b := h.broker
	b.mu.Lock()
	now := b.clock.Now()
	if h.slot == nil || !b.fleet.limited(h.request.Host) {
		b.mu.Unlock()
		return 0, nil
	}
	w := &waiter{Request: h.request, account: h.slot.account, tunnel: h.slot}
	w.Client = h.tunnel
	b.advance(w, now)
	if w.finished {
		b.mu.Unlock()
		return 0, w.err
	}
	w.done = make(chan struct{})
	w.waitingSince = now
	b.mu.Unlock()
	b.await(ctx, w, MaxTurnWait)
	// A request that has given up must not use a turn at the API.
	if w.cancelTurn != nil {
		w.cancelTurn()
	}
	return b.clock.Since(now), w.err
}

// advanceTunnel is Broker.advance for a request in a tunnel. It requires b.mu.
func (b *Broker) advanceTunnel(w *waiter, now time.Time) {
	p, g := w.tunnel.proxy, b.gateOf(w.Host, now)
	if !g.limited || !g.hasRate() {
		b.deliver(w, nil, nil)
		return
	}

	if g.admits(w, p, now) {
		g.spend(w, p, now)
		b.deliver(w, nil, nil)
		return
	}
	w.exceeded = shares.LimitPerProxy

	t := b.awaitShare(w, &g, g.nextOn(p), now)
	if b.spills(&g, t, now) && w.mayOrder(now) && !b.stopping {
		w.order = queued
		turn := reservation.Turn{ID: w.tunnel.ID, Target: w.Host, WaitedMillis: w.waited(now).Milliseconds()}
		ctx, cancel := context.WithCancel(b.ctx)
		w.cancelTurn = cancel
		b.tasks.Go(func() {
			defer cancel()
			b.requestTurn(ctx, w, turn)
		})
	}
}

// hasRate reports whether a limited host has any limit besides maxConcurrent.
func (g *gate) hasRate() bool {
	limit := g.balance.Site.Limit
	return min(limit.PerMinute, limit.PerProxy) < shares.Unlimited
}

func (b *Broker) requestTurn(ctx context.Context, w *waiter, turn reservation.Turn) {
	_, err := post[struct{}](ctx, b.api, w.account.token, reservation.PathTurn, turn)
	b.mu.Lock()
	defer b.mu.Unlock()
	w.order = notOrdered
	switch {
	case w.finished:
	case err == nil:
		b.deliver(w, nil, nil)
	default:
		b.handleRefusal(w, b.refusal(err), true)
	}
}
