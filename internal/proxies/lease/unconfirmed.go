package lease

import (
	"slices"
	"time"

	"example.com/fairlead/internal/pkg/access"
)

// staleViewGrace is how long a new engine keeps a proxy that it loaded from the journal, if Engine.Sync omits the
// proxy or supplies an older version. Sync gets its proxies from a cache, which may be stale on a replica that has
// just become the leader.
const staleViewGrace = 30 * time.Second

// unconfirmed tracks a proxy that was loaded from the journal, until Sync or Put supplies an up-to-date
// description of the proxy (a Candidate). Meanwhile the proxy gets no new leases, but retains its leases and
// cooldowns.
type unconfirmed struct {
	proxy *proxy
	// view is the latest Candidate received, if any. It was not applied, because its Version is older than the
	// journal's.
	view  *Candidate
	alarm alarm
}

func newUnconfirmed(p *proxy) *unconfirmed {
	u := &unconfirmed{proxy: p}
	u.alarm.handler = u
	return u
}

// storeView saves an outdated Candidate, so that fire can apply it when the grace period ends. The receiver is
// nil for a confirmed proxy, in which case storeView does nothing.
func (u *unconfirmed) storeView(c Candidate) {
	if u != nil {
		u.view = &c
	}
}

func (e *Engine) beginGrace(u *unconfirmed, now instant) {
	if u.alarm.index == 0 {
		e.schedule(&u.alarm, now+staleViewGrace)
	}
}

// fire ends the grace period. By then the cache that feeds Sync and Put should have caught up, so it is trusted
// over the journal. fire applies the stored Candidate, or removes the proxy if none was received.
func (u *unconfirmed) fire(e *Engine, now instant) {
	// The cache cannot catch up with a namespace that it cannot read.
	if e.LostNamespaces != nil && slices.Contains(e.LostNamespaces(), access.NamespaceOf(u.proxy.Key)) {
		e.beginGrace(u, now)

		return
	}

	if u.view == nil {
		e.removeProxy(u.proxy, now)
		return
	}
	u.proxy.Version = 0
	e.put(*u.view, now)
}

// confirm clears the unconfirmed state of p.
func (e *Engine) confirm(p *proxy) {
	if p.unconfirmed != nil {
		e.unschedule(&p.unconfirmed.alarm)
		p.unconfirmed = nil
	}
}
