package lease

import "context"

// Lookup returns a lease, and whether it is active. It also finds a lease that recently expired or lost its
// proxy, but not one that was released.
func (e *Engine) Lookup(_ context.Context, id string, mayAccess Holder) (l Lease, active bool, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	r, err := e.authorized(id, mayAccess)
	if err != nil {
		return Lease{}, false, err
	}
	return e.leaseView(r), r.ended == nil, nil
}

// SessionTarget returns the target of the latest lease of a client's session. It returns "" if the session is
// unknown or has had no lease since the engine was opened.
func (e *Engine) SessionTarget(client, name string) string {
	e.mu.Lock()
	defer e.mu.Unlock()
	if s := e.sessions[sessionID{client, name}]; s != nil && s.latest != nil {
		return s.latest.target
	}
	return ""
}

// ActiveCooldowns returns the cooldowns that currently prevent leases, by proxy UID and in no particular order.
// It also lists an elapsed ban while a trial lease tests whether the ban is over, because the trial blocks other
// leases for that target.
func (e *Engine) ActiveCooldowns(_ context.Context) (map[string][]Cooldown, error) {
	if _, err := e.lock(); err != nil {
		return nil, err
	}
	active := map[string][]Cooldown{}
	for uid, p := range e.fleet.proxies {
		for _, c := range p.cooldowns {
			if c.blocking {
				active[uid] = append(active[uid], e.cooldownView(c))
			}
		}
	}
	return active, e.finish()
}
