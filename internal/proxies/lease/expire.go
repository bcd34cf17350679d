package lease

import "context"

// Expire ends a lease as if its TTL had elapsed. Unlike Release, it leaves the lease open to
// reports. Expiring an ended or unknown lease does nothing.
func (e *Engine) Expire(_ context.Context, id string, mayAccess Holder) error {
	now, err := e.lockWithoutFleet()
	if err != nil {
		return err
	}
	e.expire(id, mayAccess, now)
	return e.finish()
}

func (e *Engine) expire(id string, mayAccess Holder, now instant) {
	if r, err := e.authorized(id, mayAccess); err == nil && r.ended == nil {
		r.expires = now
		r.fire(e, now)
	}
}
