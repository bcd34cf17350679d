package lease

import (
	"context"
	"time"
)

// Holder is an authorization check. It reports whether the caller may read or change the leases of the named
// client.
type Holder func(client string) bool

// authorized returns the lease with the given ID if the caller may access it. A forbidden lease yields
// ErrUnknown, like one that does not exist.
func (e *Engine) authorized(id string, mayAccess Holder) (*record, error) {
	r := e.leases[id]
	if r == nil || !mayAccess(r.client) {
		return nil, ErrUnknown
	}
	return r, nil
}

// Release ends a lease. Releasing an unknown or already released lease is not an error.
func (e *Engine) Release(_ context.Context, id string, mayAccess Holder) error {
	now, err := e.lockWithoutFleet()
	if err != nil {
		return err
	}
	if r, err := e.authorized(id, mayAccess); err == nil {
		e.release(r, now)
	}
	return e.finish()
}

// release deletes r at once. The record of an expired lease is retained for a while so that its client can still
// report results, but a released lease accepts no reports.
func (e *Engine) release(r *record, now instant) {
	if r.ended != nil {
		e.deleteRecord(r)
		return
	}
	e.dropLease(r, now)
	if p := e.fleet.proxies[r.proxy.UID]; p != nil {
		e.serveWaiters(p, now)
	}
}

// dropLease ends and deletes the active lease r. The caller must pass the proxy to Engine.serveWaiters, so that
// a waiting request gets the freed slot.
func (e *Engine) dropLease(r *record, now instant) {
	e.deactivate(r, now)
	r.ended = ErrUnknown
	e.deleteRecord(r)
}

// Renew extends an active lease so that it expires ttl from now. If ttl is 0, the lease's current TTL is used.
// Renew never shortens a lease. An ended lease cannot be renewed, because its slot may have been granted again.
func (e *Engine) Renew(_ context.Context, id string, mayAccess Holder, ttl time.Duration) (Renewal, error) {
	now, err := e.lockWithoutFleet()
	if err != nil {
		return Renewal{}, err
	}
	renewal, err := e.renew(id, mayAccess, ttl, now)
	if commitErr := e.finish(); commitErr != nil {
		return Renewal{}, commitErr
	}
	return renewal, err
}

func (e *Engine) renew(id string, mayAccess Holder, ttl time.Duration, now instant) (Renewal, error) {
	r, err := e.authorized(id, mayAccess)
	if err != nil {
		return Renewal{}, err
	}
	if r.ended != nil {
		return Renewal{}, r.ended
	}
	if ttl == 0 {
		ttl = r.ttl
	}
	if until := now + ttl; until > r.expires {
		r.ttl, r.expires = ttl, until
		e.schedule(&r.alarm, until)
		e.stageChange(r.change())
	}
	renewal := Renewal{Lease: e.leaseView(r)}
	if p := e.fleet.proxies[r.proxy.UID]; p != nil {
		// After startup, the proxy's health is unknown until Engine.Sync delivers the list of proxies. Until then,
		// report the proxy as healthy, so that the client keeps using the lease.
		renewal.Healthy, renewal.Draining = p.Healthy || !e.synced, p.Draining
	}
	return renewal, nil
}
