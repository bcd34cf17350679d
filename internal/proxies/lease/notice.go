package lease

import "fmt"

// notices holds the latest Notice of each proxy until Engine.Notices collects it. A Notice reports that a draining
// proxy has no leases left, or that a proxy has reached its limit of bans.
type notices struct {
	byUID map[string]Notice
	ready chan struct{}
}

func newNotices() notices { return notices{map[string]Notice{}, make(chan struct{}, 1)} }

func (n *notices) add(notice Notice) {
	n.byUID[notice.Proxy.UID] = notice
	select {
	case n.ready <- struct{}{}:
	default: // already signaled
	}
}

func (n *notices) forget(uid string) { delete(n.byUID, uid) }

// Noticed returns a channel that receives a value whenever there are new notices to collect with Notices.
func (e *Engine) Noticed() <-chan struct{} { return e.notices.ready }

// Notices returns and clears the pending notices. Only the latest notice of each proxy is returned.
func (e *Engine) Notices() []Notice {
	e.mu.Lock()
	defer e.mu.Unlock()
	all := make([]Notice, 0, len(e.notices.byUID))
	for _, n := range e.notices.byUID {
		all = append(all, n)
	}
	clear(e.notices.byUID)
	return all
}

func (e *Engine) noticeIfDrained(p *proxy) {
	if p.Draining && len(p.leases) == 0 {
		e.notices.add(Notice{Proxy: p.Candidate})
	}
}

func (e *Engine) noticeIfBanned(p *proxy, now instant) {
	if p.Bans.Count > 0 && !p.Draining && (p.bansWithin(now) >= p.Bans.Count || p.hasInheritedBan()) {
		e.notices.add(Notice{Proxy: p.Candidate, Banned: true})
	}
}

// hasInheritedBan implements Facts.InheritedBan.
func (p *proxy) hasInheritedBan() bool {
	for target, c := range p.cooldowns {
		if c.inherited && target != AllTargets && p.banned(target) {
			return p.Managed && p.Bans.Count > 0
		}
	}
	return false
}

// countBan records the time of a ban. It stores only the latest p.Bans.Count times, which are enough to decide
// whether the proxy has reached its limit of bans.
func (e *Engine) countBan(p *proxy, now instant) {
	if p.Bans.Count <= 0 {
		return
	}
	p.bans = append(p.bans, now)
	if n := len(p.bans) - p.Bans.Count; n > 0 {
		p.bans = p.bans[n:]
	}
	e.stageChange(p.bansChange())
	e.noticeIfBanned(p, now)
}

// bansWithin counts the bans of p that are at most p.Bans.Window old.
func (p *proxy) bansWithin(now instant) int {
	if p.Bans.Count <= 0 {
		return 0
	}
	n := 0
	for _, at := range p.bans {
		if now-at <= p.Bans.Window {
			n++
		}
	}
	return n
}

func (p *proxy) bansChange() Change {
	if len(p.bans) == 0 {
		return Change{Kind: kindBans, Key: p.UID}
	}
	b := appendNumber(append(newValue(), p.currentSnapshot().encoded...), int64(len(p.bans)))
	for _, at := range p.bans {
		b = appendNumber(b, int64(at))
	}
	return Change{Kind: kindBans, Key: p.UID, Value: b}
}

// readBans decodes a record that bansChange encoded: a proxy, followed by the times of its bans.
func readBans(d *decoder) (candidate Candidate, bans []instant, err error) {
	candidate = readSnapshot(d).Candidate
	for range d.count() {
		bans = append(bans, d.instant())
	}
	if err := d.end(); err != nil {
		return candidate, nil, fmt.Errorf("bans of %s: %w", candidate.Key, err)
	}
	return candidate, bans, nil
}
