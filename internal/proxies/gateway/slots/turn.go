package slots

import (
	"context"
	"errors"
	"time"

	"example.com/fairlead/internal/pkg/reservation"
	"example.com/fairlead/internal/proxies/shares"
)

// maxTurnWait limits how long a request in a tunnel waits. It exceeds Options.Wait, because an open tunnel cannot
// carry a refusal, and a request that waits may still succeed.
const maxTurnWait = 2 * time.Minute

// AwaitTurn waits until a further request in the tunnel fits the rates of its host, and returns how long that took.
// The error is a *Refusal or context.Canceled.
func (h *Hold) AwaitTurn(ctx context.Context) (time.Duration, error) {
	b := h.broker
	b.mu.Lock()
	now := b.clock.Now()
	if h.slot == nil || !b.fleet.limited(h.request.Host) && now.After(b.evidence.learnedUntil) {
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
	b.await(ctx, w, maxTurnWait)
	// A request that has given up must not use a turn at the API.
	if w.cancelTurn != nil {
		w.cancelTurn()
	}
	return b.clock.Since(now), w.err
}

// Backlog estimates how long the tunnel's next request would wait for its turn at this gateway.
func (h *Hold) Backlog() time.Duration {
	b := h.broker
	b.mu.Lock()
	defer b.mu.Unlock()
	g := b.gateOf(h.request.Host, b.clock.Now())
	if !g.limited || g.balance.Site.Limit.PerMinute == 0 {
		return 0
	}
	inSite, onProxy := 1.0, 1.0
	if g.throttle != nil {
		for _, w := range g.throttle.waiting {
			if !w.finished {
				inSite++
			}
			if !w.finished && w.only == h.request.only {
				onProxy++
			}
		}
	}
	limit := g.balance.Site.Limit
	return shares.Interval(min(limit.PerMinute/inSite, limit.PerProxy/onProxy))
}

// advanceTunnel is Broker.advance for a request in a tunnel. It requires b.mu.
func (b *Broker) advanceTunnel(w *waiter, now time.Time) {
	p, g := w.tunnel.proxy, b.gateOf(w.Host, now)
	if g.limited && !g.hasRate(b.fleet.slowedTo(w.Host)) || w.uncounted && !g.balance.Usable {
		g.limited = false
	}
	if g.admits(w, p, now) {
		if g.limited {
			g.spend(w, p, now)
		}
		b.evidence.takeTurn(w.Host, p, now)
		b.deliver(w, nil, nil)
		return
	}
	learned := b.evidence.nextTurn(w.Host, p, now)
	w.exceeded = g.limitPerProxy()
	if !g.limited || now.Before(learned) {
		b.throttleUntil(w, &g, learned, now)
		return
	}
	t := b.awaitShare(w, &g, g.nextOn(p, now), now)
	if b.spills(&g, t, now) && w.mayOrder(now) && !w.uncounted && !b.stopping {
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
func (g *gate) hasRate(slowedTo float64) bool {
	limit := g.balance.Site.Limit
	return min(limit.PerMinute, limit.PerProxy, slowedTo) < shares.Unlimited
}

func (b *Broker) requestTurn(ctx context.Context, w *waiter, turn reservation.Turn) {
	_, err := post[struct{}](ctx, b.api, w.account.token, reservation.PathTurn, turn)
	b.mu.Lock()
	defer b.mu.Unlock()
	now := b.clock.Now()
	w.order = notOrdered
	switch {
	case w.finished:
	case err == nil:
		b.evidence.takeTurn(w.Host, w.tunnel.proxy, now)
		b.deliver(w, nil, nil)
	case errors.Is(err, errNotFound):
		w.uncounted = true
		b.advance(w, now)
	default:
		b.handleRefusal(w, b.refusal(err), true)
	}
}
