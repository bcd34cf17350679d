package lease

import (
	"fmt"
	"strings"
)

// JournalState returns the records that the journal should hold for the current state of e.
func (e *Engine) JournalState() map[string]string {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.fireDueAlarms()
	records := map[string]string{}
	add := func(c Change) {
		if c.Value != nil {
			records[string(c.Kind)+" "+strings.ToValidUTF8(c.Key, "?")] = fmt.Sprintf("%q", c.Value)
		}
	}
	for _, r := range e.leases {
		add(r.change())
	}
	for _, s := range e.sessions {
		add(s.change())
	}
	for _, p := range e.fleet.proxies {
		add(p.bansChange())
		for _, c := range p.cooldowns {
			add(c.change())
		}
	}
	for _, s := range e.sites {
		for _, all := range s.usage {
			for _, u := range all.entries {
				add(u.change())
			}
		}
	}
	for _, c := range e.clients {
		for key, k := range c.keys {
			if k.waiting == 0 {
				records["k "+k.client+" "+key] = fmt.Sprintf("%s %s %v %d", k.fingerprint, k.moved, k.forgetAt, len(k.records))
			}
		}
	}
	return records
}

// WithLock runs do with e locked, so that e cannot read its clock meanwhile.
func (e *Engine) WithLock(do func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	do()
}

// Loads returns the number of leases and reserved slots by proxy UID.
func (e *Engine) Loads() map[string]int {
	e.mu.Lock()
	defer e.mu.Unlock()
	loads := map[string]int{}
	for uid, p := range e.fleet.proxies {
		loads[uid] = p.load()
	}
	return loads
}

// Replayed reports whether a retry has received the grant stored under an idempotency key.
func (e *Engine) Replayed(client, key string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	k := e.client(client).keys[key]
	return k != nil && k.replayed
}

// ReleasedBudget returns the record with which releases up to 0.3.0 stored fewer than 64 grants at engine time 0.
func ReleasedBudget(target string, grants byte) Change {
	value := append([]byte{2, 0, 0, 2 * grants}, make([]byte, 60)...)
	return Change{Kind: 'g', Key: target, Value: value}
}

// DetectFreezes makes e treat a long step of its fake clock as it treats one of the real clock.
func (e *Engine) DetectFreezes() {
	e.WithLock(func() { e.detectsFreezes = true })
}
