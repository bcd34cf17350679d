package lease

import "context"

// Revoke deletes the leases and sessions for which `allowed` is false, and returns the leases that were active.
// The parameter proxy is a Candidate.Key. The function runs under the engine's lock.
func (e *Engine) Revoke(_ context.Context, allowed func(client, proxy string) bool) ([]Lease, error) {
	now, err := e.lockWithoutFleet()
	if err != nil {
		return nil, err
	}
	// Collect the records first. Releasing one grants its slot to a waiting request, which adds a record.
	var records []*record
	for _, r := range e.leases {
		if !allowed(r.client, r.proxy.Key) {
			records = append(records, r)
		}
	}
	var active []Lease
	for _, r := range records {
		if r.ended == nil {
			active = append(active, e.leaseView(r))
		}
		e.release(r, now)
	}
	for id, s := range e.sessions {
		if s.leases == 0 && !allowed(id.client, s.proxy.Key) {
			e.forgetSession(s)
		}
	}
	return active, e.finish()
}

// NotLeased returns those of the given Candidate.Keys on which a client has no lease that accepts reports: neither
// an active one, nor one that recently expired or lost its proxy.
func (e *Engine) NotLeased(client string, proxies []string) map[string]bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	missing := map[string]bool{}
	for _, key := range proxies {
		if p := e.fleet.byKey[key]; p == nil || !p.leasedBy(client) {
			missing[key] = true
		}
	}
	if c := e.clients[client]; c != nil {
		for at := c.ended.Back(); at != nil && len(missing) > 0; at = at.Prev() {
			r, _ := at.Value.(*record)
			delete(missing, r.proxy.Key)
		}
	}
	return missing
}

func (p *proxy) leasedBy(client string) bool {
	for r := range p.leases {
		if r.client == client {
			return true
		}
	}
	return false
}
