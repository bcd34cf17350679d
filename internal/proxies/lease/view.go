package lease

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"
)

// List returns the active leases that the caller may access, oldest first.
func (e *Engine) List(_ context.Context, mayAccess Holder) ([]Lease, error) {
	if _, err := e.lock(); err != nil {
		return nil, err
	}
	all := e.listEntries(mayAccess)
	if err := e.finish(); err != nil {
		return nil, err
	}
	slices.SortFunc(all, func(a, b listEntry) int { return a.older(b.record) })
	leases := make([]Lease, len(all))
	for i, l := range all {
		leases[i] = l.lease(l.ttl, l.expiresAt, l.reserved)
	}
	return leases, nil
}

// listEntry is a lease's record with a copy of the fields that a renewal changes. List needs the copy because it builds
// its result without the engine's lock.
type listEntry struct {
	*record

	ttl       time.Duration
	expiresAt time.Time
	reserved  bool
}

// listEntries returns the active leases that the caller may access.
func (e *Engine) listEntries(mayAccess Holder) []listEntry {
	n := 0
	for name, c := range e.clients {
		if mayAccess(name) {
			n += c.active
		}
	}
	all, begin := make([]listEntry, 0, n), e.wallTime(0)
	for _, r := range e.leases {
		if len(all) == n {
			break
		}
		if r.ended == nil && mayAccess(r.client) {
			all = append(all, listEntry{r, r.ttl, begin.Add(r.expires), r.reservation})
		}
	}
	return all
}

// Facts returns the lease state of a proxy, or ErrUnknownProxy.
func (e *Engine) Facts(_ context.Context, uid string) (Facts, error) {
	now, err := e.lock()
	if err != nil {
		return Facts{}, err
	}
	var f Facts
	p := e.fleet.proxies[uid]
	if p == nil {
		err = ErrUnknownProxy
	} else {
		f = Facts{Active: len(p.leases), Bans: p.bansWithin(now), InheritedBan: p.hasInheritedBan()}
		for _, c := range p.cooldowns {
			f.Cooldowns = append(f.Cooldowns, e.cooldownView(c))
		}
		slices.SortFunc(f.Cooldowns, func(a, b Cooldown) int {
			return cmp.Or(a.Until.Compare(b.Until), strings.Compare(a.Target, b.Target))
		})
	}
	if commitErr := e.finish(); commitErr != nil {
		return Facts{}, commitErr
	}
	return f, err
}

// Counts returns the number of active leases by proxy UID. Proxies without leases are omitted.
func (e *Engine) Counts(_ context.Context) (map[string]int, error) {
	if _, err := e.lock(); err != nil {
		return nil, err
	}
	counts := make(map[string]int, min(len(e.fleet.proxies), e.active))
	for uid, p := range e.fleet.proxies {
		if n := len(p.leases); n > 0 {
			counts[uid] = n
		}
	}
	return counts, e.finish()
}

// Totals returns the number of active leases and of waiting requests.
func (e *Engine) Totals() (active, waiting int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.active, e.queue.waiting
}
