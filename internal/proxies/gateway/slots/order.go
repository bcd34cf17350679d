package slots

import (
	"context"
	"slices"
	"time"

	"example.com/fairlead/internal/proxies/reservation"
)

// maxQueued limits how many orders (API calls that acquire a slot) may wait at the API for one token and host.
const maxQueued = 32

// overdueOrder is how long a request waits for the response to its order.
const overdueOrder = 5 * time.Second

// FutileWait is the time until a request could be served beyond which it is refused at once. It exceeds a first ban,
// during which a replacement may arrive. A crawler of several sites would otherwise spend its workers on a paused one.
const FutileWait = 15 * time.Minute

type orderState int

const (
	notOrdered orderState = iota
	// ordered means that an order is in flight and a prompt response is expected.
	ordered
	// queued means that the order waits at the API for capacity, for up to a second.
	queued
)

// order requests a slot for w from the API, in the background. A slot is a lease that carries one request or
// tunnel at a time. If p is not nil, it is the preferred proxy. If `wait` is true, the order queues at the API
// until there is capacity, but it is not sent at all if maxQueued orders are already queued.
//
// If the host is limited, fromShare says whether the gateway's share pays for the request, or the API must count it.
//
// The order continues even if w finishes first. Canceling it could leave a lease that the API has granted and the
// broker does not know about. If w no longer needs the slot, it is offered to other requests.
func (b *Broker) order(w *waiter, p *proxy, wait, fromShare bool) {
	a := w.account
	if b.stopping || wait && a.queued[w.Host] >= maxQueued {
		return
	}
	order := reservation.Order{
		Terms: w.Selection.Terms, Target: w.Host, Session: w.Session, Exclude: w.Exclude, Only: w.only, Wait: wait,
		TTLSeconds: int64((b.options.TTL + time.Second - 1) / time.Second), Release: a.pendingReleases(),
		Conceal: w.Plain,
	}
	sent := b.clock.Now()
	order.EarlyTrial = w.EarlyTrial
	order.SkipBusy, order.FromShare = w.skipBusy, fromShare && b.fleet.limited(w.Host)
	if b.fleet.limited(w.Host) {
		order.WaitedMillis = (w.Waited + w.waited(sent)).Milliseconds()
	}
	// A proxy that recently failed is a last resort, for when the others stay busy.
	if b.fleet.limited(w.Host) || w.waited(sent) < b.options.Wait/2 {
		order.Exclude = b.fleet.excluded(w, sent)
	}
	w.order, w.orderedAt = ordered, sent
	if p != nil {
		order.From = p.Name
	} else {
		order.Exclude = slices.Concat(order.Exclude, b.hungProxies(w, sent))
	}
	if wait {
		w.order = queued
	} else {
		b.link.called(sent)
	}
	w.countOrder(p, 1)
	b.orders.Go(func() { b.awaitOrder(w, p, order, sent) })
}

// awaitOrder sends an order and applies the result. An overdue order no longer holds up its request, but the broker
// still waits for the response: a lease that it did not release would hold capacity for the whole grace period.
func (b *Broker) awaitOrder(w *waiter, p *proxy, order reservation.Order, sent time.Time) {
	var settled bool
	settle := func() (first bool) {
		if settled { // the response or the timer came first
			return false
		}

		settled = true

		w.countOrder(p, -1)
		w.order = notOrdered

		return true
	}
	defer time.AfterFunc(overdueOrder, func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		settle()
	}).Stop()
	ctx, cancel := context.WithTimeout(b.ctx, apiTimeout+b.options.Grace)
	defer cancel()
	grant, err := post[reservation.Grant](ctx, b.api, w.account.token, reservation.PathReserve, order)

	b.mu.Lock()
	defer b.mu.Unlock()
	switch inTime := settle(); {
	case inTime && err != nil:
		b.link.returned()
		b.handleRefusal(w, b.refusal(err), order.Wait)
	case inTime:
		b.link.returned()
		if p != nil && p.UID != grant.Proxy.UID {
			p.fullUntil = b.clock.Now().Add(retryPause)
		}
		b.handleGrant(w, b.adopt(w, grant, order.FromShare, sent))
	case err == nil:
		w.account.release(grant.ID)
	}
}

func (b *Broker) handleGrant(w *waiter, s *Slot) {
	now := b.clock.Now()
	s.run = w.Run
	needier := b.neediestRun(s, w.Host, now)

	switch g := b.gateOf(w.Host, now); {
	case needier != nil && w.only == "" && !w.Hurry:
		b.deliver(needier, s, nil)
		b.advance(w, now)
	case w.finished:
		b.passOn(s, w.Host, now)
	case s.fromShare && g.lostCapacity(w, s.proxy, now):
		b.offer(s, now)
		b.advance(w, now)
	default:
		b.deliver(w, s, nil)
	}
	// If requests could not queue at the API, the oldest takes the place of w, before a new one does.
	if w.throttle != nil && w.account.queued[w.Host] == maxQueued-1 {
		b.serveThrottled(w.throttle, now)
	}
}

// lostCapacity reports whether another request has taken the turn of w on p, while w waited for its grant.
func (g *gate) lostCapacity(w *waiter, p *proxy, now time.Time) bool {
	others := p.load() - p.ordering - 1 // without the open orders and this slot

	return !g.admits(w, p, now) || p.saturated(w.Host, others)
}

func (w *waiter) countOrder(p *proxy, n int) {
	a := w.account
	if a.ordering += n; p != nil {
		p.ordering += n
	}
	if w.order == queued {
		if a.queued[w.Host] += n; a.queued[w.Host] == 0 {
			delete(a.queued, w.Host)
		}
	}
}

// handleRefusal handles a failed order. It fails w if waiting cannot help, or if w does not want to wait
// (w.Hurry). Otherwise it schedules w's next step.
func (b *Broker) handleRefusal(w *waiter, r *Refusal, waited bool) {
	if w.finished {
		return
	}

	if r.Final || w.Hurry || r.RetryAfter > FutileWait && w.tunnel == nil {
		b.deliver(w, nil, r)
		return
	}
	now := b.clock.Now()
	w.refused = r
	// Other holders of the token use its quota too, so the account can be at it with few slots of its own.
	if s := w.account.idleSlot(); r.Code == codeQuota && s != nil {
		s.release()
	}
	switch {
	case waited && (r.Code == codeBudget || r.Code == codeNoMatch):
		// Queue again at once. The request waits even if its turn is too far away: a crawler that was refused
		// at once would use up its retries within seconds.
	case r.Code != codeNoMatch || len(w.Exclude) > 0:
		w.pausedUntil = now.Add(retryPause / 2)
	default:
		b.markFull(w, now.Add(retryPause))
	}
	b.advance(w, now)
}

// markFull records that the API has no capacity on any proxy that w could use.
func (b *Broker) markFull(w *waiter, until time.Time) {
	candidates := b.fleet.ring(w.pool)
	if w.Session != "" {
		candidates = nil
		if p := b.boundProxy(w); p != nil {
			candidates = append(candidates, p)
		}
	}
	for _, p := range candidates {
		if w.allows(p) {
			p.fullUntil = until
		}
	}
}
