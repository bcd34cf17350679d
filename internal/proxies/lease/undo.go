package lease

import "context"

// Undo reverts a grant that could not be delivered to the client. It ends the leases and frees the idempotency key.
// It also restores the session's previous proxy, the target's request budget and the client's fair-queuing score.
//
// Undo does nothing if a retry with the same idempotency key has received the grant, because the client may be
// using the leases.
func (e *Engine) Undo(_ context.Context, req Request, g Grant) error {
	now, err := e.lock()
	if err != nil {
		return err
	}
	e.undo(&req, g, now)
	return e.finish()
}

// undoCanceled reverts the grant of a canceled request, and returns the cancellation error passed as `cause`. If
// writing the reversal to the journal fails, it returns the journal's error instead.
func (e *Engine) undoCanceled(w *waiter, cause error) error {
	now, err := e.lock()
	if err != nil {
		return cause
	}
	e.undo(w.req, w.grant, now)
	if err := e.finish(); err != nil {
		return err
	}
	return cause
}

func (e *Engine) undo(req *Request, g Grant, now instant) {
	k := e.grantedKey(req, g)
	if g.Repeated || k != nil && k.replayed {
		return
	}
	for _, l := range g.Leases {
		if r := e.leases[l.ID]; r != nil && r.ended == nil {
			e.undoLease(r, now)
		}
	}
	if k != nil {
		e.forgetKey(k)
	}
}

// undoLease reverts the effects of granting r.
func (e *Engine) undoLease(r *record, now instant) {
	e.dropLease(r, now)
	e.unbind(r)
	r.undo.usage.refund()
	e.client(r.client).uncountGrant(r.granted)
	if p := e.fleet.proxies[r.proxy.UID]; p != nil {
		e.serveWaiters(p, now)
	}
}

// grantedKey returns the idempotency entry that stores g, or nil.
func (e *Engine) grantedKey(req *Request, g Grant) *keyedGrant {
	k := e.client(req.Client).keys[req.Key]
	if k == nil || k.waiting > 0 || k.records[0].id != g.Leases[0].ID {
		return nil
	}
	return k
}
