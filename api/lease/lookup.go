package lease

import "context"

// Lookup returns an active or recently expired lease, and whether it is active.
func (e *Engine) Lookup(_ context.Context, id string, may Holder) (l Lease, active bool, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	r, err := e.authorized(id, may)
	if err != nil {
		return Lease{}, false, err
	}
	return e.leaseView(r), r.ended == nil, nil
}

// SessionTarget returns the target of the latest lease of a client's session, or "".
func (e *Engine) SessionTarget(client, name string) string {
	e.mu.Lock()
	defer e.mu.Unlock()
	if s := e.sessions[sessionID{client, name}]; s != nil && s.latest != nil {
		return s.latest.target
	}
	return ""
}

// ActiveCooldowns returns, by proxy UID and in any order, the cooldowns that prevent leases now.
// A ban that only awaits its trial does not.
func (e *Engine) ActiveCooldowns(_ context.Context) (map[string][]Cooldown, error) {
	if _, err := e.begin(); err != nil {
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
