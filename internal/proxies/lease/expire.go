package lease

import "context"

// Expire ends a lease as if its TTL had elapsed, and returns it. Unlike Release, it leaves the lease open to
// reports. Expiring an ended or unknown lease does nothing, and returns nil.
func (e *Engine) Expire(_ context.Context, id string, mayAccess Holder) (ended *Lease, err error) {
	now, err := e.lockWithoutFleet()
	if err != nil {
		return nil, err
	}

	if r := e.expire(id, mayAccess, now); r != nil {
		ended = new(e.leaseView(r))
	}

	return ended, e.finish()
}

// expire returns the record of the lease that it has ended, or nil.
func (e *Engine) expire(id string, mayAccess Holder, now instant) *record {
	r, err := e.authorized(id, mayAccess)
	if err != nil || r.ended != nil {
		return nil
	}

	r.expires = now
	r.fire(e, now)

	return r
}
