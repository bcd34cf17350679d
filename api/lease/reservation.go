package lease

import (
	"context"
	"time"

	"example.com/fairlead/internal/pkg/reservation"
)

const (
	// reclaimWait is how long a request that did not ask to wait is queued nevertheless, if
	// gateways have reserved the capacity that it needs. They release it on demand.
	reclaimWait = 1500 * time.Millisecond
	// maxWanted and maxWantedTargets bound the work of one feed update.
	maxWanted        = 256
	maxWantedTargets = 32
)

// SyncReservations applies a gateway's renewals, releases and session move, and returns the
// reservations that could not be renewed. A released reservation still accepts reports.
func (e *Engine) SyncReservations(_ context.Context, client string, sync reservation.Sync) (lost []string, err error) {
	now, err := e.beginWithoutFleet()
	if err != nil {
		return nil, err
	}
	own := func(name string) bool { return name == client }
	for _, id := range sync.Renew {
		if _, err := e.renew(id, own, 0, now); err != nil {
			lost = append(lost, id)
		} else {
			e.markReservation(e.leases[id]) // the mark is not journaled
		}
	}
	if sync.Move != nil {
		e.move(*sync.Move, own, now)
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

// markReservation counts an active lease as a gateway's.
func (e *Engine) markReservation(r *record) {
	if p := e.fleet.proxies[r.proxy.UID]; p != nil && !r.reservation {
		r.reservation = true
		e.reserved[p]++
		if e.queue.waiting > 0 {
			e.feed.wake()
		}
	}
}

func (e *Engine) unmarkReservation(p *proxy) {
	if e.reserved[p]--; e.reserved[p] <= 0 {
		delete(e.reserved, p)
	}
}

// demandChanged wakes the gateways, which release reservations while requests wait for them.
func (e *Engine) demandChanged() {
	if len(e.reserved) > 0 {
		e.feed.wake()
	}
}

// mayWait reports whether w may be queued. A request that did not ask to wait gets reclaimWait if a gateway
// could release a reservation for it.
func (e *Engine) mayWait(w *waiter) bool {
	if req := w.req; req.Wait == 0 && !req.Reservation && e.reclaimable(w) {
		req.Wait, req.Quota.Waiting = reclaimWait, 0
	}
	return w.req.Wait > 0
}

// reclaimable reports whether a gateway could release capacity that w can use.
func (e *Engine) reclaimable(w *waiter) bool {
	for p := range e.reserved {
		if (w.bound == nil || w.bound == p) && w.wants(p) && p.matches(w.req.Selector) {
			return true
		}
	}
	return false
}

// wants reports whether w could use p if p had spare capacity.
func (w *waiter) wants(p *proxy) bool {
	return p.available() && !p.coolingDown(w.req.Target) && !w.client.avoids(p)
}

// wanted counts the requests that wait for each proxy with reservations.
func (e *Engine) wanted() map[string]int {
	if e.queue.waiting == 0 {
		return nil
	}
	wanted := map[string]int{}
	for p := range e.reserved {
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

func (l *waitQueue) wanting(p *proxy) (n int) {
	for _, all := range [...]lanes{l.singles, l.batches} {
		for _, a := range all {
			targets := 0
			a.fronts.Scan(func(w *waiter) bool {
				if w.wants(p) {
					n += a.byTarget[w.req.Target].Len()
					targets++
				}
				return targets < maxWantedTargets
			})
		}
	}
	return n
}
