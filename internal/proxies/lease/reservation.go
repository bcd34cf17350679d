package lease

import (
	"context"
	"time"

	"example.com/fairlead/internal/proxies/pacing/shares"
	"example.com/fairlead/internal/proxies/reservation"
)

const (
	// reclaimWait is how long a request without Request.Wait is queued if gateways hold the capacity that it
	// needs. Such a request would otherwise fail at once. Queuing it helps because a gateway releases its leases,
	// which are called reservations, when it sees a waiting request.
	reclaimWait = 1500 * time.Millisecond
	// Each update to a gateway includes the number of waiting requests per proxy (see Engine.wanted). These limits
	// bound the cost of counting them.
	maxWanted        = 256 // proxies in one update
	maxWantedTargets = 32  // targets counted in each group of similar requests (see the lane type)
)

// SyncReservations renews and releases a gateway's reservations. If sync.Move is set, it also rebinds a session to
// another proxy for one target. It returns the IDs of the reservations that could not be renewed. A release is
// handled like Expire rather than Release, so the gateway can still report results for the reservation afterwards.
func (e *Engine) SyncReservations(_ context.Context, client string, sync reservation.Sync) (lost []string, err error) {
	now, err := e.lockWithoutFleet()
	if err != nil {
		return nil, err
	}
	own := func(name string) bool { return name == client }
	for _, id := range sync.Renew {
		if _, err := e.renew(id, own, 0, now); err != nil {
			lost = append(lost, id)
		} else {
			e.markReservation(e.leases[id]) // record.reservation is not journaled, so a restart may have cleared it
		}
	}
	sync.Caller.Client = client
	e.gateways.UsesToken(sync.Gateway, shares.Token(sync.Caller), now)
	if sync.Move != nil {
		e.move(*sync.Move, own, now)
	}

	for _, found := range sync.Found {
		e.follow(found, now)
	}
	for _, id := range sync.Release {
		e.expire(id, own, now)
	}
	return lost, e.finish()
}

func (e *Engine) move(m reservation.Move, own Holder, now instant) {
	r, err := e.authorized(m.ID, own)
	if err != nil {
		return
	}
	if p := e.fleet.proxies[r.proxy.UID]; p != nil {
		e.moveSession(sessionID{r.client, e.bindingName(r.client, m.Session, m.Target, p)}, p, now)
	}
}

// markReservation marks an active lease as a gateway's reservation.
func (e *Engine) markReservation(r *record) {
	if p := e.fleet.proxies[r.proxy.UID]; p != nil && !r.reservation {
		r.reservation = true
		e.gatewayLeases[p]++
		if e.queue.waiting > 0 {
			e.feed.wake()
		}
	}
}

func (e *Engine) unmarkReservation(p *proxy) {
	if e.gatewayLeases[p]--; e.gatewayLeases[p] <= 0 {
		delete(e.gatewayLeases, p)
	}
}

// demandChanged wakes the gateways after the waiting requests changed, so that they can release the
// reservations that those requests need.
func (e *Engine) demandChanged() {
	if len(e.gatewayLeases) > 0 {
		e.feed.wake()
	}
}

// mayWait reports whether w may be queued, which normally requires Request.Wait. A request without a wait is
// also queued if a gateway could release a reservation or its share of the site for it. For such a request, mayWait sets Wait to
// reclaimWait and lifts the Quota.Waiting limit. A gateway's own requests do not get this exception.
func (e *Engine) mayWait(w *waiter) bool {
	if req := w.req; req.Wait == 0 && !req.Reservation && (e.reclaimable(w) || w.site != nil && w.site.awaitsGateways()) {
		req.Wait, req.Quota.Waiting = reclaimWait, 0
	}
	return w.req.Wait > 0
}

// reclaimable reports whether a gateway could release capacity that w can use.
func (e *Engine) reclaimable(w *waiter) bool {
	for p := range e.gatewayLeases {
		if (w.bound == nil || w.bound == p) && w.wants(p) && p.matches(w.req.Selector) {
			return true
		}
	}
	return false
}

// wanted returns, by proxy UID, the number of requests that wait for a proxy on which gateways hold
// reservations.
func (e *Engine) wanted() map[string]int {
	if e.queue.waiting == 0 {
		return nil
	}
	wanted := map[string]int{}
	for p := range e.gatewayLeases {
		n := p.waiting.wanting(p)
		for _, c := range p.classes {
			if !c.perTarget {
				n += c.waiting.wanting(p)
			}
		}
		if n > 0 {
			wanted[p.UID] = n
		}
		if len(wanted) == maxWanted {
			break
		}
	}
	return wanted
}

func (q *waitQueue) wanting(p *proxy) (n int) {
	for _, all := range [...]lanes{q.singles, q.batches} {
		for _, l := range all {
			targets := 0
			l.fronts.Scan(func(w *waiter) bool {
				// The tunnels on a full proxy take each of its turns at once, so a request never finds one due.
				if w.wants(p) || p.full() && w.usable(p) && !w.exhausted(p) {
					n += l.byTarget[w.req.Target].Len()
					targets++
				}
				return targets < maxWantedTargets
			})
		}
	}
	return n
}
